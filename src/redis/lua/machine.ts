import { present, type Steps } from '../../base/util/index.ts'
import { CallStack } from './call-stack.ts'
import { type Frame, framePending, runFrames, type Suspendable, tailCallPending } from './frames.ts'
import { aborted, type Check, costs, Meter } from './meter.ts'
import { formatNumber, parseNumber, power } from './numbers.ts'
import { describe, errorAt, locationOf } from './sites.ts'
import { LuaError, type LuaFunction, none, type Result, Table, typeName, type Value } from './values.ts'

export interface Limits {
  /** The longest string that a script can make, in bytes. */
  readonly stringSizeMax: number
  readonly check: Check
}

type TailCall = readonly [callee: LuaFunction, site: string, values: readonly Value[]]

/** The stack depth of calling a metamethod. */
const methodDepth = 2
/** The most values that a function can return, as in Lua. */
export const unpackedMax = 7_999
/** The most arguments of one call. They take room on the JavaScript stack, too. */
const valueCountMax = 10_000
/** The longest `__index` chain, as in Lua. */
const chainMax = 100
/** V8 hashes a longer string by its length alone, so a table compares it with its other keys of that length. */
const hashedSizeMax = 16_383

/** The runtime of translated scripts: their code calls Lua's operators here. The file `sites` explains the parameter `site`. */
export class Machine {
  readonly meter: Meter
  readonly globals: Table = new Table()
  /** The methods of strings, and the metatable that has them as `__index`. No script may change either. */
  strings: Table = new Table()
  readonly stringMetatable: Table = new Table()
  /** The global `next`, by which `iterate` recognises a loop over a table. */
  next: Value
  /** Converts an error for `pcall`. The host can replace it. */
  showCaught: (error: Value) => Value = (error) => error
  readonly none: readonly Value[] = none
  readonly pending: readonly Value[] = framePending
  /** The stack of the running coroutine. */
  stack: CallStack = new CallStack()
  /** Whether the running script has resumable functions, so that the code that it loads must have them, too. */
  isResumable = false
  /** Whether the script has caught a stack overflow, which Redis may not have had. */
  hasOverflowed = false
  readonly #stringSizeMax: number
  #tailCall: TailCall | undefined
  #frame: Frame | undefined
  /** The fake addresses of `tostring`. Real ones would leak the memory layout of the process. */
  #addresses: Map<Value, number> | undefined
  #longKeyBytes = 0

  constructor({ stringSizeMax, check }: Limits) {
    this.#stringSizeMax = stringSizeMax
    this.meter = new Meter(check)
  }

  /** Runs a whole script, or a function of one, without a pause. */
  run(script: LuaFunction, values: readonly Value[] = none): Result {
    return this.call(script, '', values)
  }

  /** Like `run`, with a step for each pause that the check asks for, as far as the script is resumable. */
  *runInSteps(script: LuaFunction, values: readonly Value[] = none): Steps<Result> {
    const call = this.callSuspendable(script, values, false)
    for (let step = call.next(); ; step = call.next()) {
      if (step.done === true) return step.value
      this.meter.isPauseDue = false
      yield
    }
  }

  /** Resets the machine after a script's result or error has been read. Returns the result of `Meter.reset`. */
  reset(): number {
    if (!this.stack.isUnused) this.stack = new CallStack()
    this.#addresses = undefined
    this.isResumable = false
    this.hasOverflowed = false
    this.#longKeyBytes = 0
    this.#tailCall = undefined
    this.#frame = undefined
    return this.meter.reset()
  }

  /** An error at the innermost call. */
  error(text: string): LuaError {
    return errorAt(this.stack.siteAt(1), text)
  }

  /** The location of the innermost call that the script itself has made. */
  get location(): string {
    const { sites, count } = this.stack
    let at = count - 1
    while (sites[at] === '') at--
    return locationOf(sites[at] ?? '')
  }

  call(callee: Value, site: string, values: readonly Value[]): Result {
    return this.leave(this.begin(callee, site, values))
  }

  /** The first half of `call`. */
  begin(callee: Value, site: string, values: readonly Value[]): Result {
    this.#enterWith(site, values, 1)
    return this.callable(callee)(...values)
  }

  call2(callee: Value, site: string, a: Value, b: Value): Result {
    return this.leave(this.callable(callee)(a, this.enter(site, b)))
  }

  /**
   * Returns a callee as a JavaScript function. Generated code calls that itself, as `call2` does, with any number of values. So
   * each Lua call is its own JavaScript call site, where V8 can inline the callee.
   */
  callable(callee: Value): LuaFunction {
    return typeof callee === 'function' ? callee : this.#viaMetamethod(callee)
  }

  /** Begins a call once its arguments are evaluated. Returns the last of them. */
  enter(site: string, last: Value): Value {
    this.stack.push(site, 1)
    this.meter.spend(costs.call)
    return last
  }

  /** Ends a call. If its frame is still pending, that runs here, and cannot pause. */
  leave(begun: Result): Result {
    const result = this.leaveTail(begun)
    return result === tailCallPending ? this.#makeTailCalls() : result
  }

  /** `callable` for `return f()`. Deep in the stack it defers the call to the caller, so tail calls need constant space. */
  tailCallable(callee: Value): LuaFunction {
    return this.stack.isHalfFull && typeof callee === 'function'
      ? this.#deferred(callee)
      : this.callable(callee)
  }

  /** `leave` for `return f()`. */
  leaveTail(begun: Result): Result {
    const result = begun === framePending ? this.#finishFrame() : begun
    this.stack.pop()
    return result
  }

  /** `begin` for `return f()`. */
  beginTail(callee: Value, site: string, values: readonly Value[]): Result {
    const callable = this.tailCallable(callee)
    this.#enterWith(site, values, 1)
    return callable(...values)
  }

  resumable(body: (...values: Value[]) => Frame): LuaFunction {
    return (...values) => {
      this.isResumable = true
      return this.defer(body(...values))
    }
  }

  /** Registers a frame. A function returns the result of this to make its caller run that frame. */
  defer(frame: Frame): Result {
    this.#frame = frame
    return framePending
  }

  takeFrame(): Frame {
    const frame = present(this.#frame, 'a frame is pending')
    this.#frame = undefined
    return frame
  }

  /** Like `call`, for the host, but it can pause. `mayYield`: the callee is the body of a coroutine. */
  *callSuspendable(callee: Value, values: readonly Value[], mayYield: boolean): Suspendable {
    const begun = this.begin(callee, '', values)
    return this.leave(begun === framePending ? yield* runFrames(this, this.takeFrame(), mayYield) : begun)
  }

  /** Begins the pending tail call in the place of the innermost call. */
  replaceCall(): Result {
    this.stack.pop()
    return this.#beginTailCall()
  }

  /**
   * Runs the pending frame to its end without pausing.
   * A pause that was asked for stays due, for the first caller that can make it.
   */
  #finishFrame(): Result {
    const { meter } = this
    const frames = runFrames(this, this.takeFrame(), false)
    for (let wasDue = false; ; wasDue = true) {
      const step = frames.next()
      meter.isPauseDue = step.done === true && (wasDue || meter.isPauseDue)
      if (step.done === true) return step.value
    }
  }

  /** Returns a function that calls a value that is no function through its metamethod `__call`. */
  #viaMetamethod(callee: Value): LuaFunction {
    return (...values) => {
      const [method, site] = [this.metamethod(callee, '__call'), this.stack.siteAt(1)]
      if (typeof method !== 'function') throw errorAt(site, `attempt to call ${describe(callee, site, 1)}`)
      this.stack.depth += methodDepth
      return method(callee, ...values)
    }
  }

  #deferred(callee: LuaFunction): LuaFunction {
    return (...values) => {
      this.#tailCall = [callee, this.stack.siteAt(1), values]
      return tailCallPending
    }
  }

  #enterWith(site: string, { length }: readonly Value[], weight: number): void {
    if (length > valueCountMax) throw aborted('a call has more than 10,000 arguments')
    this.stack.push(site, weight + (length >> 5))
    this.meter.spend(costs.call + 2 * length)
  }

  #makeTailCalls(): Result {
    for (;;) {
      const result = this.leaveTail(this.#beginTailCall())
      if (result !== tailCallPending) return result
    }
  }

  #beginTailCall(): Result {
    const [callee, site, values] = present(this.#tailCall, 'a tail call is pending')
    this.#tailCall = undefined
    this.#enterWith(site, values, 2)
    return callee(...values)
  }

  first(result: Result): Value {
    return isList(result) ? result[0] : result
  }

  all(result: Result): readonly Value[] {
    if (!isList(result)) return [result]
    this.meter.spend(2 * result.length)
    return result
  }

  is(value: Value): boolean {
    return value !== undefined && value !== false
  }

  index(object: Value, key: Value, site: string): Value {
    this.meter.spend(costs.field)
    if (object instanceof Table) {
      const value = object.get(key)
      if (value !== undefined || object.metatable === undefined) return value
    } else if (typeof object === 'string') return this.strings.get(key)
    return this.#indexOther(object, key, site)
  }

  #indexOther(first: Value, key: Value, site: string): Value {
    let object = first
    for (let count = 0; count < chainMax; count++) {
      const value = object instanceof Table ? object.get(key) : undefined
      if (value !== undefined) return value
      this.meter.spend(costs.field)
      const method = this.metamethod(object, '__index')
      if (typeof method === 'function') return this.#callMethod(method, site, object, key)
      if (method === undefined) {
        if (object instanceof Table) return undefined
        throw errorAt(site, `attempt to index ${describe(object, site, count === 0 ? 1 : -1)}`)
      }
      object = method
    }
    throw errorAt(site, 'loop in gettable')
  }

  setIndex(object: Value, key: Value, value: Value, site: string): void {
    if (object instanceof Table && object.metatable === undefined) this.setRaw(object, key, value, site)
    else this.#setIndexOther(object, key, value, site)
  }

  #setIndexOther(first: Value, key: Value, value: Value, site: string): void {
    let object = first
    for (let count = 0; count < chainMax; count++) {
      if (!(object instanceof Table))
        throw errorAt(site, `attempt to index ${describe(object, site, count === 0 ? 1 : -1)}`)
      const { metatable } = object
      const method =
        metatable === undefined || object.get(key) !== undefined ? undefined : metatable.get('__newindex')
      if (method === undefined) {
        this.setRaw(object, key, value, site)
        return
      }
      this.meter.spend(costs.field)
      if (typeof method === 'function') {
        this.call(method, site, [object, key, value])
        return
      }
      object = method
    }
    throw errorAt(site, 'loop in settable')
  }

  /** Sets a field without metamethods. Library functions pass no `site`, because they have none of their own. */
  setRaw(table: Table, key: Value, value: Value, site?: string): void {
    if (table.isReadonly || key === undefined || Number.isNaN(key)) throw this.#refusal(table, key, site)
    this.meter.spend(2 * costs.field)
    if (typeof key === 'string' && key.length > hashedSizeMax) this.#expectLongKey(key)
    table.set(key, value)
  }

  #refusal({ isReadonly }: Table, key: Value, site: string | undefined): LuaError {
    const problem = isReadonly
      ? 'Attempt to modify a readonly table'
      : `table index is ${key === undefined ? 'nil' : 'NaN'}`
    return site === undefined ? new LuaError(problem, this.location) : errorAt(site, problem)
  }

  #expectLongKey(key: string): void {
    this.#longKeyBytes += key.length
    this.meter.expect(this.#longKeyBytes)
  }

  add(a: Value, b: Value, site: string): Value {
    return typeof a === 'number' && typeof b === 'number' ? a + b : this.#arithmetic('__add', a, b, site)
  }

  subtract(a: Value, b: Value, site: string): Value {
    return typeof a === 'number' && typeof b === 'number' ? a - b : this.#arithmetic('__sub', a, b, site)
  }

  multiply(a: Value, b: Value, site: string): Value {
    return typeof a === 'number' && typeof b === 'number' ? a * b : this.#arithmetic('__mul', a, b, site)
  }

  divide(a: Value, b: Value, site: string): Value {
    return typeof a === 'number' && typeof b === 'number' ? a / b : this.#arithmetic('__div', a, b, site)
  }

  modulo(a: Value, b: Value, site: string): Value {
    this.meter.spend(4)
    return typeof a === 'number' && typeof b === 'number'
      ? operations.__mod(a, b)
      : this.#arithmetic('__mod', a, b, site)
  }

  power(a: Value, b: Value, site: string): Value {
    return this.#arithmetic('__pow', a, b, site)
  }

  negate(a: Value, site: string): Value {
    return typeof a === 'number' ? -a : this.#arithmetic('__unm', a, a, site)
  }

  #arithmetic(name: keyof typeof operations, a: Value, b: Value, site: string): Value {
    this.meter.spend(name === '__pow' ? costs.allocation : costs.conversion)
    const [left, right] = [asNumber(a), asNumber(b)]
    if (left !== undefined && right !== undefined) return operations[name](left, right)
    const method = this.metamethod(a, name) ?? this.metamethod(b, name)
    if (method !== undefined) return this.#callMethod(method, site, a, b)
    const shown = left === undefined ? describe(a, site, 1) : describe(b, site, 2)
    throw errorAt(site, `attempt to perform arithmetic on ${shown}`)
  }

  concatenate(a: Value, b: Value, site: string): Value {
    const left = typeof a === 'string' ? a : this.stringOf(a)
    const right = typeof b === 'string' ? b : this.stringOf(b)
    if (left === undefined || right === undefined) {
      const method = this.metamethod(a, '__concat') ?? this.metamethod(b, '__concat')
      if (method !== undefined) return this.#callMethod(method, site, a, b)
      const shown = left === undefined ? describe(a, site, 1) : describe(b, site, 2)
      throw errorAt(site, `attempt to concatenate ${shown}`)
    }
    // No copying is charged, because V8 joins strings lazily.
    this.checkSize(left.length + right.length, 0)
    this.meter.spend(costs.concatenation)
    return left + right
  }

  /** Returns a string, or a number as a string. Undefined for any other value. */
  stringOf(value: Value): string | undefined {
    if (typeof value === 'number') this.meter.spend(value % 1 === 0 ? costs.allocation : 6 * costs.conversion)
    return asString(value)
  }

  /** Call it before making a string of this size. `added` is the number of bytes to copy. Errors: `LimitError`. */
  checkSize(size: number, added: number = size): void {
    if (!(size <= this.#stringSizeMax)) throw aborted('a string is too long')
    this.meter.expect(size)
    if (added > 0) this.meter.copy(added)
  }

  size(value: Value, site: string): Value {
    if (typeof value === 'string') return value.length
    if (value instanceof Table) return value.list.length
    throw errorAt(site, `attempt to get length of ${describe(value, site, 1)}`)
  }

  equals(a: Value, b: Value, site: string): boolean {
    if (typeof a === 'string' && typeof b === 'string') this.#chargeComparison(a, b)
    if (a === b) return true
    if (!(a instanceof Table && b instanceof Table)) return false
    const method = this.metamethod(a, '__eq')
    if (method === undefined || method !== this.metamethod(b, '__eq')) return false
    return this.is(this.#callMethod(method, site, a, b))
  }

  isLess(a: Value, b: Value, site: string): boolean {
    if (typeof a === 'number' && typeof b === 'number') return a < b
    if (typeof a !== 'string' || typeof b !== 'string')
      return this.#compare('__lt', a, b, site) ?? refuseOrder(a, b, site)
    this.#chargeComparison(a, b)
    return a < b
  }

  isAtMost(a: Value, b: Value, site: string): boolean {
    if (typeof a === 'number' && typeof b === 'number') return a <= b
    if (typeof a !== 'string' || typeof b !== 'string')
      return (
        this.#compare('__le', a, b, site) ?? !(this.#compare('__lt', b, a, site) ?? refuseOrder(a, b, site))
      )
    this.#chargeComparison(a, b)
    return a <= b
  }

  /** Charges for at most 1,024 bytes, because most strings differ early. `Meter.expect` covers the others. */
  #chargeComparison(a: string, b: string): void {
    this.meter.spend(costs.field + Math.min(a.length, b.length, 1_024))
  }

  isMore(a: Value, b: Value, site: string): boolean {
    return this.isLess(b, a, site)
  }

  isAtLeast(a: Value, b: Value, site: string): boolean {
    return this.isAtMost(b, a, site)
  }

  /**
   * Runs a table constructor. `layout` has a letter for each field: v for a value, k for a key with its value. Any further
   * `values` are positional.
   */
  table(values: Value[], layout = '', site = ''): Table {
    this.meter.spend(costs.allocation + 2 * values.length)
    if (layout === '') return Table.constructed(values)
    return values.length === 2 * layout.length && !layout.includes('v')
      ? this.#record(values, site)
      : this.#mixed(values, layout, site)
  }

  /** Makes a table of `pairs`, in which each key precedes its value. */
  #record(pairs: readonly Value[], site: string): Table {
    const table = new Table()
    for (let i = 0; i < pairs.length; i += 2) this.setRaw(table, pairs[i], pairs[i + 1], site)
    return table
  }

  #mixed(values: readonly Value[], layout: string, site: string): Table {
    const list: Value[] = []
    const pairs: Value[] = []
    let at = 0
    for (const letter of layout) {
      if (letter === 'k') pairs.push(values[at++])
      const into = letter === 'k' ? pairs : list
      into.push(values[at++])
    }
    for (; at < values.length; at++) list.push(values[at])
    const count = list.length
    const table = Table.constructed(list)
    for (let i = 0; i < pairs.length; i += 2) {
      const key = pairs[i]
      // A positional value wins over one with the same explicit index.
      const isTaken = typeof key === 'number' && key >= 1 && key <= count && key % 1 === 0
      if (!isTaken) this.setRaw(table, key, pairs[i + 1], site)
    }
    return table
  }

  /** Compares two values with a metamethod. Undefined if they do not both have the same one. */
  #compare(name: string, a: Value, b: Value, site: string): boolean | undefined {
    const method = this.metamethod(a, name)
    if (method === undefined || method !== this.metamethod(b, name)) return undefined
    return this.is(this.#callMethod(method, site, a, b))
  }

  /** A bound or the step of a numeric `for`. */
  bound(value: Value, name: string, site: string): number {
    if (typeof value === 'number') return value
    this.meter.spend(costs.conversion)
    const number = asNumber(value)
    if (number === undefined) throw errorAt(site, `'for' ${name} must be a number`)
    return number
  }

  /** The iterator of a generic `for`. It is done when its first value is nil. */
  iterate(values: readonly Value[], site: string): () => readonly Value[] {
    const [callee, object] = values
    let control = values[2]
    // The fast path for `pairs`, which need not look up the last key each time.
    if (callee === this.next && object instanceof Table && control === undefined)
      return object.entries(this.meter)
    return () => {
      // The frames between the loop and its iterator take as much of the stack as those of a metamethod.
      this.stack.depth += methodDepth
      const found = this.all(this.call2(callee, site, object, control))
      this.stack.depth -= methodDepth
      control = found[0]
      return found
    }
  }

  #callMethod(method: Value, site: string, a: Value, b: Value): Value {
    const { stack } = this
    const { depth } = stack
    stack.depth += methodDepth
    const result = this.first(this.call2(method, locationOf(site), a, b))
    stack.depth = depth
    return result
  }

  metatableOf(value: Value): Table | undefined {
    if (typeof value === 'string') return this.stringMetatable
    return value instanceof Table ? value.metatable : undefined
  }

  metamethod(value: Value, name: string): Value {
    return this.metatableOf(value)?.get(name)
  }

  /** As `tostring`, without `__tostring`. */
  show(value: Value): string {
    const text = this.stringOf(value)
    if (text !== undefined) return text
    if (value === undefined) return 'nil'
    if (typeof value === 'boolean') return `${value}`
    if (typeName(value) === 'userdata') return 'userdata: (nil)'
    this.meter.spend(costs.conversion)
    this.#addresses ??= new Map()
    const address = this.#addresses.get(value) ?? this.#addresses.size + 1
    this.#addresses.set(value, address)
    return `${typeName(value)}: 0x${(address * 16).toString(16).padStart(12, '0')}`
  }
}

const operations = {
  __add: (a: number, b: number) => a + b,
  __sub: (a: number, b: number) => a - b,
  __mul: (a: number, b: number) => a * b,
  __div: (a: number, b: number) => a / b,
  __mod: (a: number, b: number) => a - Math.floor(a / b) * b,
  __pow: power,
  __unm: (a: number) => -a,
} as const

export function isList(result: Result): result is readonly Value[] {
  return Array.isArray(result)
}

export function asNumber(value: Value): number | undefined {
  if (typeof value === 'number') return value
  return typeof value === 'string' ? parseNumber(value) : undefined
}

export function asString(value: Value): string | undefined {
  if (typeof value === 'string') return value
  return typeof value === 'number' ? formatNumber(value) : undefined
}

function refuseOrder(a: Value, b: Value, site: string): never {
  const [left, right] = [typeName(a), typeName(b)]
  // Like Lua, this tells the names of types apart by their third letter.
  throw errorAt(
    site,
    `attempt to compare ${left[2] === right[2] ? `two ${left} values` : `${left} with ${right}`}`,
  )
}
