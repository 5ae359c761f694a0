// The keys and jobs of whole nodes for a simulated program.
import { randomU32 } from '../../../src/base/io/index.ts'
import { QuorateError } from '../../../src/base/util/index.ts'
import { askAboutLeases } from '../../../src/etcd/server/index.ts'
import type { KeyStore, TransactionInput } from '../../../src/sdk/api/index.ts'
import type { Calls } from '../../../src/sdk/embedded/calls.ts'
import { copyPair, copyTransactionResult } from '../../../src/sdk/embedded/copies.ts'
import { HeldLease } from '../../../src/sdk/embedded/leases.ts'
import { isReadOnly, transactionOperation } from '../../../src/sdk/embedded/operations.ts'
import { Requests } from '../../../src/sdk/embedded/requests.ts'
import type { Settings } from '../../../src/sdk/embedded/settings.ts'
import { readGet } from '../../../src/sdk/embedded/store-arguments.ts'
import { JobClient, type JobKeys, type JobPort } from '../../../src/sdk/jobs/index.ts'
import { type Coordination, createCoordination } from '../../../src/sdk/recipes/index.ts'
import type { KafkaLink } from '../../../src/sdk/topics/index.ts'
import type { Server } from '../../../src/server/main/index.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import { configOf } from '../wired-cluster.ts'
import type { ProgramLine } from './program-line.ts'

export type KeysOfProgram = JobKeys & Pick<Coordination, 'getJson' | 'getText' | 'runTransaction'>

const wait = { signal: undefined, timeoutMs: 5_000 }
/** Real ones would keep this process alive. */
const calls = {
  track: (work: unknown) => work,
  run: (_: unknown, work: () => unknown) => work(),
} as unknown as Calls
const settings = { config: configOf({ name: 'n1', memberFlags: [], flags: [] }) } as Settings

/** Returns what the queues of a program share. The keys become the owner of `link`. */
export function connectJobs(link: KafkaLink, line: ProgramLine): { client: JobClient; keys: KeysOfProgram } {
  const keys = keysOf(link, line)
  Object.assign(link, { keys })
  return { client: new JobClient(link, portOf(line), keys), keys }
}

function portOf(line: ProgramLine): JobPort {
  return {
    write: (operations, { id, request }) =>
      line.call(({ jobs }) =>
        jobs.write(wait, operations, { session: { session: id, request, answeredBelow: request } }),
      ),
    transact: (operations, input) =>
      line.call(({ jobs }) => jobs.write(wait, operations, transactionOperation(input))),
    read: (name, request) => line.call(({ jobs }) => jobs[name](wait, request as never) as never),
    work: (request, handlers) => line.stream(handlers, ({ jobs }, sink) => jobs.work(wait, request, sink)),
    watch(handlers) {
      const { send, close } = line.stream(handlers, ({ jobs }, sink) => jobs.watch(wait, sink))
      return { send: (request) => send((feed) => void feed.change(request)), close }
    },
  }
}

function keysOf({ time, entropy }: KafkaLink, line: ProgramLine): KeysOfProgram {
  const call = <Result>(work: (requests: Requests, wired: WiredNode) => Promise<Result>): Promise<Result> =>
    line.call((wired) => {
      const { node, core, transact, platform } = wired
      const server = { node, core, transact, reserveSpace: () => undefined }
      return work(new Requests(settings, platform.time, server as unknown as Server, calls), wired)
    })

  const store: Pick<KeyStore, 'get' | 'transaction' | 'holdLease'> = {
    get: (key, options) =>
      call(async (requests, { core }) => {
        const { result } = await requests.read(wait, false, () => core.range(readGet(key, options).range))
        return result.pairs.map(copyPair)[0]
      }),
    transaction: (given: TransactionInput) =>
      call(async (requests, { core }) => {
        const { transaction, records } = transactionOperation(given)
        const { result } = await (records.length > 0
          ? requests.transact(wait, transaction, records)
          : isReadOnly(transaction)
            ? requests.read(wait, false, () => core.readTransaction(transaction))
            : requests.write(wait, transaction, 'transaction'))
        return copyTransactionResult(result)
      }),
    async holdLease(ttlSeconds) {
      const requestedMs = time.monotonicMs()
      const id = (BigInt(randomU32(entropy)) << 16n) + 1n
      await call((requests) => requests.write(wait, { kind: 'leaseGrant', id, ttlSeconds }, 'leaseGrant'))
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
  }
  const closing = new AbortController().signal
  return Object.assign(
    store,
    createCoordination({ store: store as KeyStore, time, backgroundTime: time, entropy, closing }),
  )
}
