// The keys of whole nodes for a simulated program. Its calls go to any running node, as those of an embedded program would.
import { randomU32, sleep } from '../../../src/base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../src/base/util/index.ts'
import { askAboutLeases } from '../../../src/etcd/server/index.ts'
import type {
  KeyStore,
  RecordInput,
  RecordTransactionInput,
  TransactionInput,
} from '../../../src/sdk/api/index.ts'
import type { Calls } from '../../../src/sdk/embedded/calls.ts'
import { copyEvent, copyPair, copyTransactionResult } from '../../../src/sdk/embedded/copies.ts'
import { HeldLease } from '../../../src/sdk/embedded/leases.ts'
import { isReadOnly, transactionOperation } from '../../../src/sdk/embedded/operations.ts'
import { Requests } from '../../../src/sdk/embedded/requests.ts'
import type { Settings } from '../../../src/sdk/embedded/settings.ts'
import {
  type Reading,
  readCount,
  readGet,
  readList,
  readWatch,
} from '../../../src/sdk/embedded/store-arguments.ts'
import { openWatch } from '../../../src/sdk/embedded/watch.ts'
import type { JobKeys } from '../../../src/sdk/jobs/index.ts'
import { type Coordination, createCoordination } from '../../../src/sdk/recipes/index.ts'
import type { KafkaLink } from '../../../src/sdk/topics/index.ts'
import type { Server } from '../../../src/server/main/index.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import { configOf, type WiredCluster } from '../wired-cluster.ts'

export interface KeysOfProgram extends Coordination, Omit<JobKeys, keyof Coordination> {
  /** While it is set, each call fails with it. */
  refusal: QuorateError | undefined
  /** The share of writes that happen, but whose response is lost. */
  lossRate: number
  /** Its requests that read or write in a transaction. */
  transactionCount: number
  /** The records of its transactions that are known to have committed. */
  readonly appended: RecordInput[]
}

const wait = { signal: undefined, timeoutMs: 5_000 }
/** Real ones would keep this process alive. */
const calls = {
  track: (work: unknown) => work,
  run: (_: unknown, work: () => unknown) => work(),
} as unknown as Calls

export function keysOf(
  cluster: WiredCluster,
  { time, entropy }: Pick<KafkaLink, 'time' | 'entropy'>,
): KeysOfProgram {
  const chance = (share: number): boolean => randomU32(entropy) / 2 ** 32 < share
  const isRunning = (wired: WiredNode): boolean => cluster.nodes.some((node) => node.wired === wired)

  /** The timers of the program carry each message, so one that is paused or killed does nothing. */
  async function call<Result>(
    work: (requests: Requests, wired: WiredNode) => Promise<Result>,
  ): Promise<Result> {
    await sleep(time, 1)
    if (keys.refusal !== undefined) throw keys.refusal
    const node = cluster.node(randomU32(entropy) % cluster.nodes.length)
    const { wired } = node
    if (wired === undefined) throw new QuorateError('connect-failed', `${node.name} is down`)
    const server = {
      node: wired.node,
      core: wired.core,
      transact: wired.transact,
      reserveSpace: () => undefined,
    }
    const requests = new Requests(
      { config: configOf(node) } as Settings,
      time,
      server as unknown as Server,
      calls,
    )
    const { promise, resolve, reject } = Promise.withResolvers<Result>()
    const timer = time.startTimer(7_000, () => reject(new QuorateError('outcome-unknown', 'no response')))
    work(requests, wired).then(resolve, (error) =>
      reject(isQuorateError(error, 'stopped') ? new QuorateError('outcome-unknown', error.message) : error),
    )
    try {
      return await promise
    } finally {
      timer.cancel()
      await sleep(time, 1)
    }
  }

  const range = ({ range: operation }: Reading) =>
    call(async (requests, { core }) => {
      const { result, revision } = await requests.read(wait, false, () => core.range(operation))
      const { count, more } = result
      return Object.assign(result.pairs.map(copyPair), {
        count,
        more,
        revision: operation.revision || revision,
      })
    })

  const store: Pick<
    KeyStore,
    'get' | 'list' | 'count' | 'transaction' | 'grantLease' | 'holdLease' | 'watch'
  > = {
    get: async (key, options) => (await range(readGet(key, options)))[0],
    list: (prefix, options) => range(readList(prefix, options)),
    count: async (prefix, options) => (await range(readCount(prefix, options))).count,
    transaction: (given: TransactionInput) =>
      call(async (requests, { core }) => {
        keys.transactionCount++
        const { transaction, records } = transactionOperation(given)
        if (records.length === 0 && isReadOnly(transaction))
          return copyTransactionResult(
            (await requests.read(wait, false, () => core.readTransaction(transaction))).result,
          )
        const { result } = await (records.length > 0
          ? requests.transact(wait, transaction, records)
          : requests.write(wait, transaction, 'transaction'))
        if (result.succeeded)
          keys.appended.push(...((given as Partial<RecordTransactionInput>).records ?? []))
        if (chance(keys.lossRate)) throw new QuorateError('outcome-unknown', 'the response was lost')
        return copyTransactionResult(result)
      }),
    grantLease: (ttlSeconds) =>
      call(async (requests) => {
        const id = BigInt(randomU32(entropy)) + 1n
        await requests.write(wait, { kind: 'leaseGrant', id, ttlSeconds }, 'leaseGrant')
        return id
      }),
    async holdLease(ttlSeconds) {
      const requestedMs = time.monotonicMs()
      const id = await store.grantLease(ttlSeconds)
      const renew = async (timeoutMs: number): Promise<void> => {
        // The deadline of a lease is on the clock of its node.
        const [seconds] = await call((_, { node, core, platform }) =>
          askAboutLeases({ group: node.group, core, time: platform.time }, 'renew', [id], { timeoutMs }),
        )
        if (seconds === undefined) throw new QuorateError('lease-not-found', 'the lease has ended')
      }
      const revoke = async (): Promise<void> => {
        await call((requests) => requests.write(wait, { kind: 'leaseRevoke', id, expired: false }, 'done'))
      }
      return new HeldLease({ id, ttlSeconds, time, requestedMs, renew, revoke, ended: () => undefined })
    },
    async *watch(key, options) {
      const { interval, fromRevision: startRevision, signal } = readWatch(key, options)
      const wired = await call(async (_, chosen) => chosen)
      const kinds = { noPut: false, noDelete: false, progressNotify: false, fragment: false, previous: false }
      const watch = openWatch(
        wired.core,
        { ...interval, ...kinds, startRevision, watchId: 0 },
        calls,
        () => undefined,
      )
      const check = (): void => {
        if (signal?.aborted === true) watch.end()
        else if (!isRunning(wired)) watch.end(new QuorateError('connection-lost', 'its node is down'))
        else time.startTimer(500, check)
      }
      check()
      for (let next = await watch.next(); next.done !== true; next = await watch.next()) {
        await sleep(time, 1)
        yield copyEvent(next.value)
      }
      return undefined
    },
  }
  const closing = new AbortController().signal
  const recipes = createCoordination({
    store: store as KeyStore,
    time,
    backgroundTime: time,
    entropy,
    closing,
  })
  const keys: KeysOfProgram = Object.assign(store, recipes, {
    refusal: undefined,
    lossRate: 0,
    transactionCount: 0,
    appended: [],
  })
  return keys
}
