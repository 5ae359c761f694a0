import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Position } from './record-reader.ts'

interface Mark {
  readonly topic: string
  readonly partition: number
  /** The caller has finished all records before this offset. */
  offset: number
  /** The offset that needs no further commit, normally because it was committed last. Undefined if there is none. */
  committed: number | undefined
}

/** Stores positions for the group. Error `session-expired`: the generation is over. */
type Commit = (positions: readonly Position[]) => Promise<void>

/** How far a consumer has come in one assignment. One commit runs at a time, so that none overtakes a later one. */
export class Progress {
  readonly #marks: readonly Mark[]
  readonly #byTopic = new Map<string, Mark[]>()
  #queue: Promise<unknown> = Promise.resolve()
  #expiry: QuorateError | undefined

  /** The group already has the offsets of `committed`, but not those of `fresh`. */
  constructor(committed: readonly Position[], fresh: readonly Position[]) {
    this.#marks = [...committed, ...fresh].map(({ topic, partition, offset }, i) => ({
      topic,
      partition,
      offset,
      committed: i < committed.length ? offset : undefined,
    }))
    for (const mark of this.#marks) {
      const marks = this.#byTopic.get(mark.topic) ?? []
      marks[mark.partition] = mark
      this.#byTopic.set(mark.topic, marks)
    }
  }

  get positions(): readonly Position[] {
    return this.#marks.map(positionOf)
  }

  /** Whether the group has refused a commit because the generation is over. No further commit is then sent. */
  get isExpired(): boolean {
    return this.#expiry !== undefined
  }

  finish(position: Position): void {
    this.#markOf(position).offset = position.offset
  }

  /** Commits what was finished since the last commit. */
  commit(commit: Commit): Promise<void> {
    return this.#inTurn(async () => {
      const positions = this.#marks.filter(({ offset, committed }) => offset !== committed).map(positionOf)
      if (positions.length > 0) await commit(positions)
      for (const position of positions) this.#markOf(position).committed = position.offset
    })
  }

  /** Commits `positions`, and what was finished in the other partitions. They count as finished if it succeeds. */
  commitUpTo(positions: readonly Position[], commit: Commit): Promise<void> {
    return this.#inTurn(async () => {
      const named = positions.map((position) => this.#markOf(position))
      const others = this.#marks.filter((mark) => mark.offset !== mark.committed && !named.includes(mark))
      const all = [...positions, ...others.map(positionOf)]
      // These partitions count as committed in advance. A commit that fails may still have happened, and to commit the older
      // offsets afterwards would repeat its records.
      for (const mark of named) mark.committed = mark.offset
      await commit(all)
      for (const position of all) {
        const mark = this.#markOf(position)
        mark.committed = position.offset
        mark.offset = Math.max(mark.offset, position.offset)
      }
    })
  }

  #markOf({ topic, partition }: Position): Mark {
    const mark = this.#byTopic.get(topic)?.[partition]
    if (mark !== undefined) return mark
    throw new QuorateError('invalid-argument', `partition ${partition} of ${topic} is not assigned`)
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(() => (this.#expiry === undefined ? work() : Promise.reject(this.#expiry)))
    this.#queue = done.catch((error: unknown) => {
      if (isQuorateError(error, 'session-expired')) this.#expiry = error
    })
    return done
  }
}

function positionOf({ topic, partition, offset }: Position): Position {
  return { topic, partition, offset }
}
