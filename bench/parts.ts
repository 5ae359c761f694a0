// The basic parts of the benchmark. Each function measures one server once; etcd.ts alternates between the two servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../src/base/util/index.ts'
import {
  type ProcessCluster,
  type ProcessNode,
  planServers,
  startCluster,
  waitReady,
} from '../test/processes/harness.ts'
import { methods } from '../test/support/etcd-messages.ts'
import { GrpcClient } from '../test/support/grpc-client.ts'
import { allKeys, bytes, messageOf, numberOf, revisionOf } from '../test/support/keys.ts'
import { processorMs } from '../test/support/processes.ts'
import { encode, type Message } from '../test/support/protobuf.ts'
import { Generator, targetOf } from './generator.ts'
import { grpcFrame, type Load, type LoadResult, runLoad } from './h2load.ts'
import { type KeyOperationName, loadKey, transactionOf } from './load/requests.ts'
import type { LoadReport } from './load/run.ts'
import type { Sample } from './rounds.ts'

const keySizeBytes = 8
const valueSizeBytes = 256
const idleSettleMs = 5_000
const probeDeadlineMs = 250
const restartDeadlineMs = 300_000
const warmUpMs = 1_000

export type LoadName = '1x1' | '100x1' | '100x10'
export type OperationName = 'put' | 'range linearizable' | 'range serializable' | 'transaction'

export const loads: Readonly<Record<LoadName, Load>> = {
  '1x1': { connections: 1, streams: 1, requests: 4_000 },
  '100x1': { connections: 100, streams: 1, requests: 60_000 },
  '100x10': { connections: 100, streams: 10, requests: 150_000 },
}

const theKey = Buffer.alloc(keySizeBytes, 'k')

export const operations: Readonly<Record<OperationName, Message>> = {
  put: { key: theKey, value: Buffer.alloc(valueSizeBytes, 'v') },
  'range linearizable': { key: theKey },
  'range serializable': { key: theKey, serializable: true },
  transaction: transactionOf({ key: theKey, value: Buffer.alloc(valueSizeBytes, 'v') }),
}

const methodOf: Readonly<Record<OperationName, 'put' | 'range' | 'txn'>> = {
  put: 'put',
  'range linearizable': 'range',
  'range serializable': 'range',
  transaction: 'txn',
}

/** What is measured on servers that run all the time. */
export type Measurement = {
  readonly name: string
  /** A metric with a row in the table of the documentation, and how many times as good as etcd it should be. */
  readonly shown?: { readonly metric: string; readonly ratio: number }
  readonly warmUp?: (cluster: ProcessCluster) => Promise<unknown>
  readonly measure: (cluster: ProcessCluster) => Promise<Sample>
}

/** Runs the load on the leader and checks by the revisions, or by the size of the ranges, that every request was done. */
export async function measureLoad(
  cluster: ProcessCluster,
  operation: OperationName,
  load: Load,
): Promise<LoadResult> {
  const endpoint = (await leaderOf(cluster)).endpoint
  const client = new GrpcClient(endpoint)
  try {
    const before = await client.must('put', operations.put)
    const method = methodOf[operation]
    const responseBytes =
      method === 'range'
        ? grpcFrame(encode(await client.must('range', { key: theKey }), methods.range.response)).length
        : undefined
    const result = await runLoad(endpoint, method, operations[operation], load, responseBytes)
    const after = await client.must('range', { key: theKey })
    const written = revisionOf(after) - revisionOf(before)
    const expected = method === 'range' ? 0 : load.requests
    if (written !== expected) throw new Error(`${operation}: ${written} revisions, ${expected} expected`)
    if (numberOf(after.count) !== 1) throw new Error('the key is not there')
    return result
  } finally {
    client.close()
  }
}

export type RandomLoadResult = LoadResult & { p999Ms: number; generatorBusy: number }

export type RandomLoad = { connections: number; streams: number; keyCount: number; countedMs: number }

/** Runs the load generator on the leader of a filled cluster and checks by the revisions that every put was done. */
export async function runRandomLoad(
  cluster: ProcessCluster,
  operation: KeyOperationName,
  load: RandomLoad,
): Promise<LoadReport> {
  const leader = await leaderOf(cluster)
  const client = new GrpcClient(leader.endpoint)
  try {
    const before = revisionOf(await client.must('range', { key: loadKey(0) }))
    const plan = { ...targetOf(leader), operation, ...load, valueBytes: valueSizeBytes, warmUpMs, seed: 1 }
    const report = await new Generator('load', plan).report()
    const written = revisionOf(await client.must('range', { key: loadKey(0) })) - before
    const { 0: answered = 0, ...others } = report.statuses
    if (Object.keys(others).length > 0) throw new Error(`${operation}: ${JSON.stringify(report.statuses)}`)
    const expected = operation === 'put' || operation === 'txn' ? answered : 0
    if (written !== expected) throw new Error(`${operation}: ${written} revisions, ${expected} expected`)
    return report
  } finally {
    client.close()
  }
}

export async function measureRandomLoad(
  cluster: ProcessCluster,
  operation: KeyOperationName,
  load: RandomLoad,
): Promise<RandomLoadResult> {
  const report = await runRandomLoad(cluster, operation, load)
  const { requestsPerSecond, p50Ms, p99Ms, p999Ms, generatorBusy } = report
  return { requestsPerSecond, p50Ms, p99Ms, p999Ms, generatorBusy }
}

/** Milliseconds from the start of the process, on an empty directory, to the first acknowledged write. */
export async function measureFirstWrite(command: string): Promise<number> {
  const cluster = await planServers(command, { label: 'bench-first', size: 1 })
  const start = performance.now()
  cluster.launch()
  try {
    await firstWrite(cluster.endpoints, start + restartDeadlineMs)
    return performance.now() - start
  } finally {
    await cluster.stop()
  }
}

/** Resident bytes of an idle node. */
export async function measureIdle(command: string): Promise<number> {
  const cluster = await startCluster(command, { label: 'bench-idle', size: 1 })
  try {
    await sleep(idleSettleMs)
    return onlyNode(cluster).residentBytes()
  } finally {
    await cluster.stop()
  }
}

export type LoadedResult = {
  loadSeconds: number
  residentBytes: number
  restartMs: number
  restartProcessorMs: number
  residentAfterRestartBytes: number
  restartAfterKillMs: number
  restartAfterKillProcessorMs: number
}

/** Memory with `keyCount` keys of 256 bytes, put in random order, and the restart after a stop and after a kill. */
export async function measureLoaded(command: string, keyCount: number): Promise<LoadedResult> {
  const cluster = await startCluster(command, { label: 'bench-loaded', size: 1 })
  try {
    const node = onlyNode(cluster)
    const start = performance.now()
    await fill(node.endpoint, keyCount, valueSizeBytes, randomOrder(keyCount))
    const loadSeconds = (performance.now() - start) / 1_000
    await sleep(idleSettleMs)
    const residentBytes = node.residentBytes()
    const stopped = await restart(node, 'SIGTERM', keyCount)
    await sleep(idleSettleMs)
    const residentAfterRestartBytes = node.residentBytes()
    const killed = await restart(node, 'SIGKILL', keyCount)
    return {
      loadSeconds,
      residentBytes,
      restartMs: stopped.ms,
      restartProcessorMs: stopped.processorMs,
      residentAfterRestartBytes,
      restartAfterKillMs: killed.ms,
      restartAfterKillProcessorMs: killed.processorMs,
    }
  } finally {
    await cluster.stop()
  }
}

/** Time from the start of the process to its first linearizable answer. */
async function restart(
  node: ProcessNode,
  signal: 'SIGTERM' | 'SIGKILL',
  keyCount: number,
): Promise<{ ms: number; processorMs: number }> {
  await node.end(signal)
  const start = performance.now()
  node.start()
  await waitReady(node.endpoint, restartDeadlineMs, node)
  const ms = performance.now() - start
  const spent = processorMs(node.servingPid())
  await requireCount(node.endpoint, keyCount)
  return { ms, processorMs: spent }
}

export function randomOrder(count: number): Uint32Array {
  const random = new SeededRandom(1)
  const order = Uint32Array.from({ length: count }, (_, i) => i)
  for (let i = count - 1; i > 0; i--) {
    const other = random.between(0, i + 1)
    const swapped = order[i] as number
    order[i] = order[other] as number
    order[other] = swapped
  }
  return order
}

/** Milliseconds from `kill -9` of the leader of three nodes to the next acknowledged write. */
export async function measureLeaderKill(command: string): Promise<number> {
  const cluster = await startCluster(command, { label: 'bench-leader', size: 3 })
  try {
    const leader = await leaderOf(cluster)
    const survivors = cluster.endpoints.filter((endpoint) => endpoint !== leader.endpoint)
    await firstWrite(survivors, performance.now() + 10_000)
    const start = performance.now()
    await leader.end('SIGKILL')
    await firstWrite(survivors, start + 60_000)
    return performance.now() - start
  } finally {
    await cluster.stop()
  }
}

/** The version that the server reports in its status. */
export async function versionOf(command: string): Promise<string> {
  const cluster = await startCluster(command, { label: 'bench-version', size: 1 })
  try {
    const client = new GrpcClient(cluster.endpoints[0] ?? '')
    const { version } = await client.must('status', {})
    client.close()
    return String(version)
  } finally {
    await cluster.stop()
  }
}

export async function leaderOf(cluster: ProcessCluster): Promise<ProcessNode> {
  for (const node of cluster.nodes) {
    const client = new GrpcClient(node.endpoint)
    const { header, leader } = await client.must('status', {})
    client.close()
    if (messageOf(header).member_id === leader) return node
  }
  throw new Error('there is no leader')
}

/** Retries on all endpoints at once until one of them acknowledges a put. */
async function firstWrite(endpoints: readonly string[], until: number): Promise<void> {
  let clients = endpoints.map((endpoint) => new GrpcClient(endpoint))
  try {
    while (performance.now() < until) {
      const answers = await Promise.all(
        clients.map((client) =>
          client.call('put', { key: bytes('first'), value: bytes('1') }, probeDeadlineMs),
        ),
      )
      if (answers.some((answer) => answer.code === 0)) return
      await sleep(2)
      clients = clients.map((client) => (client.usable ? client : new GrpcClient(client.endpoint)))
    }
  } finally {
    for (const client of clients) client.close()
  }
  throw new Error('no write was acknowledged in time')
}

/** Puts the keys of `loadKey` with the indexes 0 to `keyCount` - 1, in this order or in `order`. */
export async function fill(
  endpoint: string,
  keyCount: number,
  valueBytes: number = valueSizeBytes,
  order?: Uint32Array,
): Promise<void> {
  const putsPerTransaction = 100
  const inFlight = 8
  const client = new GrpcClient(endpoint)
  const value = Buffer.alloc(valueBytes, 'v')
  let next = 0
  const work = async (): Promise<void> => {
    while (next < keyCount) {
      const first = next
      next += putsPerTransaction
      const count = Math.min(putsPerTransaction, keyCount - first)
      const success = Array.from({ length: count }, (_, i) => ({
        request_put: { key: loadKey(order?.[first + i] ?? first + i), value },
      }))
      await client.must('txn', { success }, 60_000)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
  client.close()
  await requireCount(endpoint, keyCount)
}

async function requireCount(endpoint: string, keyCount: number): Promise<void> {
  const client = new GrpcClient(endpoint)
  const { count } = await client.must('range', { ...allKeys, count_only: true }, 60_000)
  client.close()
  if (numberOf(count) !== keyCount) throw new Error(`${numberOf(count)} keys, ${keyCount} expected`)
}

export function onlyNode(cluster: ProcessCluster): ProcessNode {
  const [node] = cluster.nodes
  if (node === undefined || cluster.nodes.length !== 1) throw new Error('expected one node')
  return node
}
