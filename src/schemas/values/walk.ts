import { QuorateError } from '../../base/util/index.ts'
import { type Schema, schemaLimits } from './contract.ts'
import { WrittenNumber } from './written-number.ts'

const shownLengthMax = 80
/** The limit for `descend`, which is far less than the stack holds. */
const levelsMax = 400

export function invalid(problem: string): QuorateError {
  return new QuorateError('invalid-argument', problem)
}

/** Returns the result of `parse`, and adds the name of the reference to its error. */
export function inImport<Result>(name: string, parse: () => Result): Result {
  try {
    return parse()
  } catch (error) {
    throw error instanceof QuorateError ? invalid(`in the reference ${show(name)}: ${error.message}`) : error
  }
}

export function otherType(reader: Schema, writer: Schema): string {
  return `a schema of the type ${reader.type} cannot read one of the type ${writer.type}`
}

/** A walk through a value or a schema. It knows where it is, and ends when it gets too deep or too long. */
export class Walk {
  readonly #path: (string | number)[] = []
  readonly #stepsMax: number
  #levels = 0
  steps = 0

  constructor(stepsMax: number = schemaLimits.valuesMax) {
    this.#stepsMax = stepsMax
  }

  enter(step: string | number): void {
    this.spend(1)
    if (this.#path.push(step) > schemaLimits.depthMax)
      this.fail(`it is nested more than ${schemaLimits.depthMax} levels deep`)
  }

  leave(): void {
    this.#path.pop()
  }

  /** Like `enter`, for a recursion that stays at the same value. */
  descend(): void {
    this.spend(1)
    if (++this.#levels > levelsMax) this.fail(`it passes through more than ${levelsMax} nested schemas`)
  }

  ascend(): void {
    this.#levels--
  }

  spend(steps: number): void {
    this.steps += steps
    if (this.steps > this.#stepsMax) this.fail(`it takes more than ${this.#stepsMax} steps`)
  }

  /** Returns the problem with the current path, such as "items[2].price: the problem". */
  at(problem: string): string {
    const steps = this.#path.map((step) =>
      typeof step === 'number' ? `[${step}]` : step === '[]' ? step : `.${cut(step)}`,
    )
    if (steps.length > 12) steps.splice(6, steps.length - 12, '...')
    return steps.length === 0 ? problem : `${steps.join('').replace(/^\./, '')}: ${problem}`
  }

  fail(problem: string): never {
    throw invalid(this.at(problem))
  }

  expected(what: string, value: unknown): never {
    this.fail(`expected ${what}, not ${show(value)}`)
  }
}

/** Returns the reasons that `compare` reports. A comparison that exceeds a limit is undecided, which is a reason too. */
export function reasonsOf(compare: (walk: Walk, report: (problem: string) => void) => void): string[] {
  const walk = new Walk(schemaLimits.compareStepsMax)
  const reasons = new Set<string>()
  try {
    compare(walk, (problem) => {
      if (reasons.size < schemaLimits.reasonsMax) reasons.add(walk.at(problem))
    })
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    reasons.add(`cannot decide whether the schemas are compatible: ${error.message}`)
  }
  return [...reasons]
}

/** Describes a value briefly, for an error message. */
export function show(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(cut(value))
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null || value instanceof WrittenNumber) return cut(String(value))
  if (Array.isArray(value)) return 'an array'
  return isPlainObject(value) ? 'an object' : `a ${tagOf(value)}`
}

/** Whether the value is an object with its content in its properties. An instance of a class counts, but no Map or Date. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && Object.prototype.toString.call(value) === '[object Object]'
}

/** Returns the built-in class of a value. Unlike `instanceof`, it works for the values of another realm, such as Jest's. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1)
}

/** Returns an own property, and never a member of Object.prototype. */
export function own(object: Readonly<Record<string, unknown>>, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined
}

/**
 * Returns an own property, or the result of a getter of the object's class. Other members of a class are ignored: they are
 * methods, or the defaults of protobufjs.
 */
export function fieldOf(object: Readonly<Record<string, unknown>>, name: string): unknown {
  if (Object.hasOwn(object, name)) return object[name]
  if (!(name in object) || name === '__proto__') return undefined
  let owner = object
  while (owner !== null && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner)
  return Object.getOwnPropertyDescriptor(owner ?? {}, name)?.get?.call(object)
}

export function setOwn(object: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') object[name] = value
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true })
}

function cut(text: string): string {
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}...` : text
}
