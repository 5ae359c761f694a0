import type { Actor, Timestamp } from '../../redis/clocks/index.ts'
import type { WriterIdentity } from '../cas/index.ts'

/** Who writes on this member, and the last write of everybody that it knows. */
export class Writer implements WriterIdentity {
  /** The durable one. */
  actor: Actor
  startedAt: Timestamp = 0
  /**
   * The next write is in a slot that this member does not serve. It may have dropped its own increments there, and new ones of
   * the same actor would replace them.
   */
  isHinted = false
  #own: Actor
  #hintActor: Actor | undefined
  readonly #unused: () => Actor
  readonly #latest = new Map<Actor, Timestamp>()

  /** `unused` returns an actor that nobody has ever been. */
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

  /** Writes of the guest are gone from here, so the next one is another. */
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
