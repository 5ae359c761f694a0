/** This many variables and temporaries of a frame make one unit of `CallStack.depth`. */
const registersPerUnit = 32

export interface Variable {
  /** Its name in JavaScript. */
  readonly code: string
  readonly kind: 'local' | 'upvalue'
}

/** The state of a function during its translation. */
export class FunctionScope {
  /** The line where it begins, or 0 for the main chunk. */
  readonly line: number
  hasVarargs = false
  /** Whether `...` is in its body, and whether its variable `arg` is. */
  usesVarargs = false
  namesArg = false
  /** Whether the function has a call or a loop. Any other function is short, and needs no generator to be resumable. */
  canBeLong = false
  /** The number of locals that are in scope. */
  localCount = 0
  loopCount = 0
  /** How many variables the function has in all its blocks. Each takes room in every frame. */
  variableCount = 0
  #waiting = 0
  #waitingMost = 0

  constructor(line: number) {
    this.line = line
  }

  /** Counts temporaries: values that are live across a call. */
  addWaiting(count: number): void {
    this.#waiting += count
    this.#waitingMost = Math.max(this.#waitingMost, this.#waiting)
  }

  /** The stack depth of a frame, in addition to the unit of each call. */
  get weight(): number {
    return Math.floor((this.variableCount + this.#waitingMost) / registersPerUnit)
  }
}

interface Declared {
  readonly name: string
  readonly code: string
  readonly owner: FunctionScope
}

/** The variables in scope at the current position of the source. */
export class Scopes {
  /** The variables in the order of their declarations, and by their names. */
  readonly #variables: Declared[] = []
  readonly #byName = new Map<string, Declared[]>()
  readonly #functions: FunctionScope[] = []
  #lastNumber = 0

  constructor() {
    this.beginFunction(0)
    this.function.hasVarargs = true
  }

  get function(): FunctionScope {
    return this.#functions.at(-1) as FunctionScope
  }

  beginFunction(line: number): void {
    this.#functions.push(new FunctionScope(line))
  }

  endFunction(): void {
    this.release(this.#variables.length - this.function.localCount)
    this.#functions.pop()
  }

  /** Declares a local variable, and returns its name in JavaScript. */
  declare(name: string): string {
    const code = `${name}${this.unique()}`
    const declared = { name, code, owner: this.function }
    this.#variables.push(declared)
    const others = this.#byName.get(name)
    if (others === undefined) this.#byName.set(name, [declared])
    else others.push(declared)
    this.function.localCount++
    return code
  }

  /** A fresh JavaScript name. */
  unique(): string {
    this.function.variableCount++
    return `$${++this.#lastNumber}`
  }

  find(name: string): Variable | undefined {
    const found = this.#byName.get(name)?.at(-1)
    if (found === undefined) return undefined
    if (name === 'arg') found.owner.namesArg = true
    return { code: found.code, kind: found.owner === this.function ? 'local' : 'upvalue' }
  }

  /** Returns a mark for `release`, which ends the scope of the variables that are declared after it. */
  mark(): number {
    return this.#variables.length
  }

  release(mark: number): void {
    const released = this.#variables.splice(mark)
    for (const { name } of released) this.#byName.get(name)?.pop()
    this.function.localCount -= released.length
  }
}
