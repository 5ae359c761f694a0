// A `LeaderlessCluster` with clients, for tests with sharded data.
import { present, SeededRandom } from '../../src/base/util/index.ts'
import { type Reply, writeReply } from '../../src/redis/codec/index.ts'
import { slotOf } from '../../src/redis/crdt/index.ts'
import type { RedisCopies } from '../../src/redis-leaderless/service/index.ts'
import { Scheduler } from '../../src/testing/simulator/index.ts'
import { LeaderlessCluster, type SimulatedMember } from './leaderless-cluster.ts'

export interface ShardedCluster {
  readonly scheduler: Scheduler
  readonly cluster: LeaderlessCluster
  /** The replicas of a key, in the order in which they are asked, and the others. */
  placeOf(key: string): {
    readonly replicas: readonly SimulatedMember[]
    readonly others: readonly SimulatedMember[]
  }
  /** A new client. It takes requests as lines or arguments, and shows each reply in one line. */
  clientAt(
    member: SimulatedMember | undefined,
  ): Promise<(request: string | readonly string[]) => Promise<string>>
}

/** Resolves when each key has its replicas: three, unless `copies` says otherwise. */
export async function startSharded(
  count: number,
  copies: Partial<RedisCopies> = {},
  seed = 1,
): Promise<ShardedCluster> {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(seed), count, { kept: 3, ...copies })
  await cluster.startAll()
  return {
    scheduler,
    cluster,
    placeOf: (key) => {
      const { serving } = cluster.replicas.of(slotOf(key))
      return {
        replicas: serving.flatMap((id) => cluster.members.filter((member) => member.id === id)),
        others: cluster.members.filter(({ id }) => !serving.includes(id)),
      }
    },
    clientAt: async (member) => {
      const client = await cluster.connect(present(member, 'there is such a member'))
      return async (request) =>
        lineOf(
          await scheduler.complete(
            client.call(...(typeof request === 'string' ? request.split(' ') : request)),
          ),
        )
    },
  }
}

export function lineOf(reply: Reply): string {
  return writeReply(reply, 2)
    .replace(/\$\d+\r\n/g, '')
    .trimEnd()
    .replaceAll('\r\n', ' ')
}

/** How many keys a member has itself. */
export function keyCountAt({ running }: SimulatedMember): number {
  return Number(present(running, 'the member runs').store.execute(['DBSIZE']))
}
