import type { Actor, Timestamp } from '../../redis/clocks/index.ts'
import type { WriterIdentity } from '../cas/index.ts'

/** The actor ids with which this node writes, and the last known write of every actor. */
export class Writer implements WriterIdentity {
  /** The actor id on the disk. */
  actor: Actor
  startedAt: Timestamp = 0
  /**
   * True if the next write is hinted: this node does not serve its slot. The write then uses a separate actor, because the node
   * may have dropped its own increments in that slot, and new ones of the same actor would replace them.
   */
  isHinted = false
  #own: Actor
  #hintActor: Actor | undefined
  readonly #unused: () => Actor
  readonly #latest = new Map<Actor, Timestamp>()

  /** `unused` returns an actor id that was never used. */
  constructor(actor: Actor, unused: () => Actor) {
    this.actor = actor
    this.#own = unused()
    this.#unused = unused
  }

  /** The actor of the next write. */
  get current(): Actor {
    if (!this.isHinted) return this.#own
    this.#hintActor ??= this.#unused()
    return this.#hintActor
  }

  /** Call it when hinted writes were dropped. The next one then gets a new actor id. */
  dropHintActor(): void {
    this.#hintActor = undefined
  }

  learn(seen: readonly { readonly actor: Actor; readonly through: Timestamp }[]): void {
    for (const { actor, through } of seen) {
      if (through > this.latestOf(actor)) this.#latest.set(actor, through)
    }
  }

  latestOf(actor: Actor): Timestamp {
    return this.#latest.get(actor) ?? 0
  }

  confirm(): void {
    this.#own = this.actor
  }

  replace(): void {
    this.actor = this.#own
  }
}
