// A linearizable read on several nodes needs a round trip to a majority, because another node may have become the leader.
import type { Socket } from 'node:net'

/** No request of a load tool begins with this byte. A follower sends it back, and writes nothing. */
export const question: Uint8Array = Uint8Array.of(0x3f)

/** One round is in flight, and all reads that arrive meanwhile share the next. */
export class Leadership {
  readonly #followers: readonly Socket[]
  #waiting: (() => void)[] = []
  #inFlight: (() => void)[] = []
  #roundCount = 0

  constructor(followers: readonly Socket[]) {
    this.#followers = followers
    for (const follower of followers) {
      let answerCount = 0
      follower.on('data', (answers: Buffer) => {
        answerCount += answers.length
        if (answerCount === this.#roundCount) this.#endRound()
      })
    }
  }

  confirm(confirmed: () => void): void {
    if (this.#waiting.push(confirmed) === 1) setImmediate(() => this.#startRound())
  }

  #startRound(): void {
    if (this.#inFlight.length > 0 || this.#waiting.length === 0) return
    this.#inFlight = this.#waiting
    this.#waiting = []
    this.#roundCount++
    for (const follower of this.#followers) follower.write(question)
  }

  #endRound(): void {
    for (const confirmed of this.#inFlight.splice(0)) confirmed()
    if (this.#waiting.length > 0) setImmediate(() => this.#startRound())
  }
}
