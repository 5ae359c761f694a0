import { assert } from '../../base/util/index.ts'

/**
 * What a script has got from outside: replies, random numbers and times. With these, a second run computes the same as the first,
 * and executes no command again.
 */
export class History {
  /** The request of each result, or the name of another source. */
  readonly #requests: (readonly string[])[] = []
  readonly #results: unknown[] = []
  /** Of the next result of the second run. Undefined during the first. */
  #position: number | undefined

  /** The second run has not caught up with the first. */
  get isReplaying(): boolean {
    return this.#position !== undefined && this.#position < this.#results.length
  }

  /** Only the first run is recorded. */
  add(request: readonly string[], result: unknown): void {
    if (this.#position !== undefined) return
    this.#requests.push(request)
    this.#results.push(result)
  }

  rewind(): void {
    this.#position = 0
  }

  take<Result>(request: readonly string[]): Result {
    const at = this.#position ?? 0
    assertRepeated(this.#requests[at] ?? [], request)
    this.#position = at + 1
    return this.#results[at] as Result
  }
}

export function assertRepeated(first: readonly string[], second: readonly string[]): void {
  const isSame = first.length === second.length && first.every((arg, at) => arg === second[at])
  assert(isSame, 'the second run of a script makes the calls of the first')
}
