// The limits of a pipeline, and the error that ends one.
import { ErrorWithoutStack } from '../../base/util/index.ts'
import type { Limits, Refusal } from './contract.ts'

export const stepCountMax = 256
/** The most arguments of all steps of a pipeline. It also bounds the number of properties. */
export const argumentCountMax = 8_192
export const nameBytesMax = 4_096
/** The most bytes of all expressions of a pipeline. They are compiled without a pause. */
export const expressionBytesMax: number = 64 * 1024
/** The most levels of parentheses, calls, prefix operators and powers. A chain such as `a || b || c` is one level. */
export const depthMax = 128
/** The most bytes of a string that a function makes. */
export const stringBytesMax: number = 4 * 1024 * 1024

const defaultLimits: Limits = {
  rowCountMax: 5_000_000,
  groupCountMax: 2_000_000,
  memoryBytesMax: 512 * 1024 * 1024,
  workUnitsMax: 2_000_000_000,
}

/** A unit of work is about the visit of one value, or the copying of this many bytes. */
export const bytesPerUnit = 64
const unitsPerPause = 2_048
/** The most work of an operation that cannot pause, such as one expression for one row. */
const unbrokenUnitsMax = 100_000
const shownBytesMax = 64

/** Ends a pipeline. Its message becomes the reply, and it never leaves this module. */
export class Refused extends ErrorWithoutStack {}

/** Returns the refusal that a caught error stands for, and throws any other error again. */
export function refusalOf(error: unknown): Refusal {
  if (error instanceof Refused) return { error: error.message }
  throw error
}

export function refused(reason: string): Refused {
  return new Refused(`ERR ${reason}`)
}

/** Returns the start of a client's text, for an error. */
export function shown(text: string): string {
  return text.length > shownBytesMax ? `${text.slice(0, shownBytesMax)}...` : text
}

/** Counts the work and the memory of one pipeline. Its methods throw `Refused` at a limit. */
export class Budget {
  readonly limits: Limits
  #unitsSincePause = 0
  #unbrokenUnits = 0
  #units = 0
  #heldBytes = 0

  constructor(limits: Partial<Limits> = {}) {
    this.limits = { ...defaultLimits, ...limits }
  }

  /** Counts work whose size another limit bounds. */
  pace(units: number): void {
    this.#unitsSincePause += units
  }

  /** Counts work that grows with a value, and that cannot pause. Call it before the work. */
  spend(units: number): void {
    this.#unitsSincePause += units
    this.#unbrokenUnits += units
    if (this.#unbrokenUnits > unbrokenUnitsMax)
      throw refused('A step can process at most 6 MB of strings or 100,000 items for one row')
  }

  /** Ends an operation that cannot pause, and returns whether the caller should yield now. */
  takePause(): boolean {
    this.#unbrokenUnits = 0
    if (this.#unitsSincePause < unitsPerPause) return false
    this.#units += this.#unitsSincePause
    this.#unitsSincePause = 0
    if (this.#units > this.limits.workUnitsMax)
      throw refused(`An aggregation can take at most ${this.limits.workUnitsMax} units of work`)
    return true
  }

  /** Counts memory that the pipeline keeps. A negative size releases it. */
  hold(bytes: number): void {
    this.#heldBytes += bytes
    if (this.#heldBytes > this.limits.memoryBytesMax)
      throw refused(`An aggregation can use at most ${this.limits.memoryBytesMax} bytes of memory`)
  }

  heldBytes(): number {
    return this.#heldBytes
  }

  checkRowCount(count: number): void {
    if (count > this.limits.rowCountMax)
      throw refused(`An aggregation can hold at most ${this.limits.rowCountMax} rows`)
  }
}
