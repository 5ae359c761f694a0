import { SeededRandom } from '../../src/base/util/index.ts'
import { type Reply, writeReply } from '../../src/redis/codec/index.ts'
import { CrdtKeyspace, execute } from '../../src/redis/commands/index.ts'
import { CrdtMap, type Update } from '../../src/redis/crdt/index.ts'

/** The data of one member in memory. The test moves its clock and carries its updates to others. */
export class Member {
  nowMs: number = 1_000_000
  isOnlyWriter: boolean = true
  readonly kept: Update[] = []
  readonly data: CrdtMap = new CrdtMap()
  readonly keyspace: CrdtKeyspace
  #timestamp = 0

  constructor(actor = 1) {
    const random = new SeededRandom(actor)
    const [now, isOnlyWriter] = [() => this.nowMs, () => this.isOnlyWriter]
    this.keyspace = new CrdtKeyspace(this.data, {
      get nowMs() {
        return now()
      },
      get isOnlyWriter() {
        return isOnlyWriter()
      },
      stringSizeMax: 512 * 1024 * 1024,
      random: () => random.unit(),
      nextWrite: () => ({ actor, timestamp: ++this.#timestamp }),
      keep: (update) => this.kept.push(update),
    })
  }

  reply(...args: readonly string[]): Reply {
    return execute(this.keyspace, args)
  }

  /** The reply in one line. */
  run(...args: readonly string[]): string {
    return writeReply(this.reply(...args), 2)
      .trimEnd()
      .replaceAll('\r\n', ' ')
  }
}

/** Everybody gets everything, as after the end of a cut. */
export function heal(...members: readonly Member[]): void {
  const updates = members.flatMap(({ kept }) => kept)
  for (const { data } of members) for (const update of updates) data.merge(update)
}
