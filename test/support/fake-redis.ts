/**
 * Servers with data for Redis clients that test the simulator itself. All members share one copy, so there is nothing to merge.
 * The simulator must accept it, and must find the fault when it runs with one of `defects`.
 */
import { SeededRandom, stepsOf } from '../../src/base/util/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { CrdtKeyspace, execute } from '../../src/redis/commands/index.ts'
import { CrdtMap } from '../../src/redis/crdt/index.ts'
import { type Backend, RedisServer } from '../../src/redis/server/index.ts'
import { RedisServers, redisPort, type StartServer } from '../../src/testing/simulator/index.ts'
import { startFakeServer } from './fake-server.ts'
import { noPeers } from './local-store.ts'
import { sha1 } from './scripts.ts'

type Arguments = readonly string[]
/** Runs a request on server `host`. `run` does it without a fault. */
type Defect = (args: Arguments, run: (args: Arguments) => Reply, host: string) => Reply

const ok: Reply = { status: 'OK' }

const isOn = ([name, key = '']: Arguments, wanted: string, prefix: string): boolean =>
  name === wanted && key.startsWith(prefix)

/** The faults that the servers can have on purpose. */
export type RedisDefect =
  | 'none'
  | 'losesTexts'
  | 'keepsRemovedTexts'
  | 'repeatsIncrements'
  | 'losesIncrements'
  | 'losesItems'
  | 'keepsRemovedItems'
  | 'endsNoKeys'
  | 'endsKeysEarly'
  | 'sharesLocks'
  | 'repeatsNumbers'
  | 'differs'

const defects: Record<RedisDefect, Defect> = {
  none: (args, run) => run(args),
  losesTexts: (args, run) => (isOn(args, 'SET', 'text:') ? ok : run(args)),
  keepsRemovedTexts: (args, run) => (isOn(args, 'DEL', 'text:') ? 1 : run(args)),
  repeatsIncrements: (args, run) => {
    if (isOn(args, 'INCRBY', 'count:')) run(args)
    return run(args)
  },
  losesIncrements: (args, run) => (isOn(args, 'INCRBY', 'count:') ? 1_000_000_000 : run(args)),
  losesItems: (args, run) => (isOn(args, 'SADD', 'set') && args[2]?.endsWith('1') ? 1 : run(args)),
  keepsRemovedItems: (args, run) => (isOn(args, 'SREM', 'set') ? 1 : run(args)),
  endsNoKeys: (args, run) => run(isOn(args, 'SET', 'session:') ? args.slice(0, 3) : args),
  endsKeysEarly: (args, run) => run(isOn(args, 'SET', 'session:') ? [...args.slice(0, 4), '1'] : args),
  sharesLocks: (args, run) => {
    if (!isOn(args, 'SET', 'lock:')) return run(args)
    run(args.slice(0, 3))
    return null
  },
  repeatsNumbers: (args, run) => (isOn(args, 'INCR', 'number') ? 1 : run(args)),
  differs: (args, run, host) => (isOn(args, 'GET', 'count:') && host === 'n1' ? '7' : run(args)),
}

/** For one run. */
export function startFakeRedis(defect: RedisDefect): StartServer {
  const start = startFakeServer('none')
  const data = new CrdtMap()
  const random = new SeededRandom(1)
  let timestamp = 0
  return async (setup) => {
    const server = await start(setup)
    const { shared, self, world } = setup
    if (!(shared instanceof RedisServers)) return server
    shared.areUsed = true
    const keyspace = new CrdtKeyspace(data, {
      get nowMs() {
        return world.time.wallMs()
      },
      stringSizeMax: 1_000,
      isOnlyWriter: true,
      random: () => random.unit(),
      nextWrite: () => ({ actor: 1, timestamp: ++timestamp }),
      keep: () => undefined,
    })
    const run = (args: Arguments): Reply => execute(keyspace, args)
    const storage: Backend['storage'] = {
      isDurable: true,
      isDiskBehind: false,
      isStalled: false,
      whenDurable: () => undefined,
      followStalls: () => undefined,
      followKeys: () => undefined,
      prefetch: () => undefined,
      hold: () => () => undefined,
      watch: () => ({
        isBroken: false,
        heldBytes: 0,
        add: () => undefined,
        keys: () => [],
        end: () => stepsOf(undefined),
      }),
    }
    const database: Backend['database'] = {
      start: ({ args }) => defects[defect](args, run, self.host),
      atOnce: (together) => together(),
    }
    const redis = new RedisServer({ ...world, sha1 })
    redis.open({ database, storage, peers: noPeers })
    await redis.listen({ host: self.host, port: redisPort })
    return server
  }
}
