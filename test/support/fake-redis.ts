/**
 * Servers with data for Redis clients that test the simulator itself. All members share one copy, so there is nothing to merge.
 * The simulator must accept it, and must find the fault when it runs with one of `defects`.
 */
import { SeededRandom, stepsOf } from '../../src/base/util/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { execute, Keyspace } from '../../src/redis/commands/index.ts'
import { SharedData } from '../../src/redis/crdt/index.ts'
import { RedisServer } from '../../src/redis/server/index.ts'
import { redisPort, SharedServers, type StartServer } from '../../src/testing/simulator/index.ts'
import { startFakeServer } from './fake-server.ts'

type Words = readonly string[]
/** Runs a request on server `host`. `run` does it without a fault. */
type Defect = (words: Words, run: (words: Words) => Reply, host: string) => Reply

const ok: Reply = { status: 'OK' }

const isOn = ([name, key = '']: Words, wanted: string, prefix: string): boolean =>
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
  none: (words, run) => run(words),
  losesTexts: (words, run) => (isOn(words, 'SET', 'text:') ? ok : run(words)),
  keepsRemovedTexts: (words, run) => (isOn(words, 'DEL', 'text:') ? 1 : run(words)),
  repeatsIncrements: (words, run) => {
    if (isOn(words, 'INCRBY', 'count:')) run(words)
    return run(words)
  },
  losesIncrements: (words, run) => (isOn(words, 'INCRBY', 'count:') ? 1_000_000_000 : run(words)),
  losesItems: (words, run) => (isOn(words, 'SADD', 'set') && words[2]?.endsWith('1') ? 1 : run(words)),
  keepsRemovedItems: (words, run) => (isOn(words, 'SREM', 'set') ? 1 : run(words)),
  endsNoKeys: (words, run) => run(isOn(words, 'SET', 'session:') ? words.slice(0, 3) : words),
  endsKeysEarly: (words, run) => run(isOn(words, 'SET', 'session:') ? [...words.slice(0, 4), '1'] : words),
  sharesLocks: (words, run) => {
    if (!isOn(words, 'SET', 'lock:')) return run(words)
    run(words.slice(0, 3))
    return null
  },
  repeatsNumbers: (words, run) => (isOn(words, 'INCR', 'number') ? 1 : run(words)),
  differs: (words, run, host) => (isOn(words, 'GET', 'count:') && host === 'n1' ? '7' : run(words)),
}

/** For one run. */
export function startFakeRedis(defect: RedisDefect): StartServer {
  const start = startFakeServer('none')
  const data = new SharedData()
  const random = new SeededRandom(1)
  let stamp = 0
  return async (setup) => {
    const server = await start(setup)
    const { shared, self, world } = setup
    if (!(shared instanceof SharedServers)) return server
    shared.areUsed = true
    const keyspace = new Keyspace(data, {
      get nowMs() {
        return world.time.wallMs()
      },
      textSizeMax: 1_000,
      isOnlyWriter: true,
      random: () => random.unit(),
      nextWrite: () => ({ actor: 1, stamp: ++stamp }),
      keep: () => undefined,
    })
    const run = (words: Words): Reply => execute(keyspace, words)
    const store = {
      execute: (words: Words) => defects[defect](words, run, self.host),
      isDurable: true,
      isDiskBehind: false,
      whenDurable: () => undefined,
      watch: () => ({ isBroken: false, heldBytes: 0, add: () => undefined, end: () => stepsOf(undefined) }),
      followKeys: () => undefined,
      atOnce: <Result>(together: () => Result) => together(),
    }
    await new RedisServer({ ...world, store }).listen({ host: self.host, port: redisPort })
    return server
  }
}
