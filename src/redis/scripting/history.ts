import { assert } from '../../base/util/index.ts'

/**
 * A record of what a script has got from outside: replies, random numbers and times. With it, a second run computes the same as
 * the first, and executes no command again.
 */
export class History {
  /** The request of each result, or the name of another source. */
  readonly #requests: (readonly string[])[] = []
  readonly #results: unknown[] = []
  /** The index of the next result in the second run. Undefined during the first. */
  #position: number | undefined

  /** Whether this is the second run, and it has not caught up with the first. */
  get isReplaying(): boolean {
    return this.#position !== undefined && this.#position < this.#results.length
  }

  /** Records a result of the first run. In the second run, it does nothing. */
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
