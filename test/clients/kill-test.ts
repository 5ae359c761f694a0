// Real clients write to three nodes while `kill -9` hits a random node, often the leader, every few seconds.
//   npm run suite -- etcd-kill --command bin/quorate --seconds 60
// At the end, kill-check.ts checks the history of each node, and the longest time without an acknowledged write is limited.
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd3 } from 'etcd3'
import { SeededRandom } from '../../src/base/util/index.ts'
import { type ProcessNode, planServers, SupervisedCluster, waitReady } from '../processes/harness.ts'
import { Arguments } from '../support/arguments.ts'
import { GrpcClient } from '../support/grpc-client.ts'
import { bytes, bytesOf, messageOf, messagesOf, numberOf, prefixRange, revisionOf } from '../support/keys.ts'
import {
  type Attempt,
  findViolations,
  type HistoryEvent,
  longestGapMs,
  type NodeHistory,
} from './kill-check.ts'

const usage = `npm run suite -- etcd-kill [--command bin/quorate] [--supervisor "bin/quorate cluster" --endpoints a,b,c]
  --command      started three times with etcd's flags; this script restarts what it killed (default bin/quorate)
  --supervisor   starts three nodes and restarts them itself; nodes are found by the ports of --endpoints
  --seconds 60 --interval 4   how long, and seconds from a node's return to the next kill
  --writers 8    half of them npm etcd3, half the raw client
  --gap-max 10   fail when no write was acknowledged for more seconds than this
  --seed S       of the choice of nodes and moments`

const requestDeadlineMs = 4_000
/** Short, so that the measured gaps come from the servers and not from the timeout of the client. */
const rawRequestDeadlineMs = 500
const returnDeadlineMs = 60_000
const readDeadlineMs = 30_000
const prefix = `/kill-${process.pid}-${Date.now()}/`
const endKey = `${prefix}~end`

/** The nodes of a run. Either this script or a supervisor restarts them. */
type Nodes = {
  endpoints: string[]
  kill(endpoint: string): Promise<void>
  /** Resolves when the node has been started again, before it serves clients. */
  restart(endpoint: string): Promise<void>
  stop(keepData: boolean): Promise<void>
  whereLogsAre: string
}

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const command = options.text('command', 'bin/quorate')
  const supervisor = options.maybe('supervisor')
  const endpoints = options.list('endpoints', '')
  const seconds = options.number('seconds', 60)
  const intervalSeconds = options.number('interval', 4)
  const writers = options.number('writers', 8)
  const gapMaxMs = options.number('gap-max', 10) * 1_000
  const seed = options.number('seed', Date.now() % 1_000_000)
  options.refuseUnknown()
  if (supervisor !== undefined && endpoints.length === 0) options.fail('--supervisor needs --endpoints')
  console.log(`seed ${seed}`)
  const nodes =
    supervisor === undefined ? await ownNodes(command) : await supervisedNodes(supervisor, endpoints)
  let good = false
  try {
    const run = new KillRun(nodes, new SeededRandom(seed))
    good = await run.run({ seconds, intervalSeconds, writers, gapMaxMs })
  } finally {
    if (!good) console.error(`logs and data: ${nodes.whereLogsAre}`)
    await nodes.stop(!good)
  }
  return good ? 0 : 1
}

async function ownNodes(command: string): Promise<Nodes> {
  const cluster = await planServers(command, { label: 'kill-test', size: 3 })
  await cluster.start()
  const nodeAt = (endpoint: string): ProcessNode => {
    const node = cluster.nodes.find((other) => other.endpoint === endpoint)
    if (node === undefined) throw new Error(`no node at ${endpoint}`)
    return node
  }
  return {
    endpoints: cluster.endpoints,
    kill: async (endpoint) => void (await nodeAt(endpoint).end('SIGKILL')),
    restart: async (endpoint) => nodeAt(endpoint).start(),
    stop: (keepData) => cluster.stop(keepData),
    whereLogsAre: cluster.directory,
  }
}

async function supervisedNodes(command: string, endpoints: string[]): Promise<Nodes> {
  const cluster = await SupervisedCluster.start(command, endpoints)
  return {
    endpoints,
    kill: async (endpoint) => cluster.killAt(endpoint),
    restart: async () => undefined,
    stop: (keepData) => cluster.stop(keepData),
    whereLogsAre: cluster.directory,
  }
}

type RunOptions = { seconds: number; intervalSeconds: number; writers: number; gapMaxMs: number }
type Kill = { endpoint: string; wasLeader: boolean; at: number; backAfterMs: number }

class KillRun {
  readonly #nodes: Nodes
  readonly #random: SeededRandom
  readonly #attempts: Attempt[] = []
  readonly #kills: Kill[] = []
  #stopped = false

  constructor(nodes: Nodes, random: SeededRandom) {
    this.#nodes = nodes
    this.#random = random
  }

  async run({ seconds, intervalSeconds, writers, gapMaxMs }: RunOptions): Promise<boolean> {
    const startedAt = performance.now()
    const writing = Array.from({ length: writers }, (_, i) =>
      i % 2 === 0 ? this.#writeRaw(i) : this.#writeEtcd3(i),
    )
    while (performance.now() - startedAt < seconds * 1_000) {
      await sleep(intervalSeconds * 1_000 * (0.5 + this.#random.unit()))
      await this.#killOne()
    }
    const endedAt = performance.now()
    this.#stopped = true
    await Promise.all(writing)
    const end = await writeEnd(this.#nodes.endpoints[0] ?? '')
    const histories = await Promise.all(this.#nodes.endpoints.map((endpoint) => readHistory(endpoint, end)))
    const violations = findViolations(this.#attempts, histories)
    const gapMs = longestGapMs(this.#attempts, startedAt, endedAt)
    if (this.#kills.length === 0) violations.push('no node was killed')
    if (gapMs > gapMaxMs) violations.push(`no write was acknowledged for ${Math.round(gapMs)} ms`)
    this.#report(histories, gapMs)
    for (const violation of violations) console.log(`VIOLATION ${violation}`)
    console.log(
      violations.length === 0
        ? 'every acknowledged write is on every node'
        : `${violations.length} violations`,
    )
    return violations.length === 0
  }

  #report(histories: readonly NodeHistory[], gapMs: number): void {
    const acknowledged = this.#attempts.filter((attempt) => attempt.revision !== undefined)
    const present = new Set(histories[0]?.events.map((event) => event.key))
    const unknown = this.#attempts.filter((attempt) => attempt.revision === undefined)
    const happened = unknown.filter((attempt) => present.has(attempt.key)).length
    const leaders = this.#kills.filter((kill) => kill.wasLeader)
    console.log(
      `${acknowledged.length} writes acknowledged, ${unknown.length} unknown (${happened} of them happened)`,
    )
    console.log(
      `${this.#kills.length} kills, ${leaders.length} of the leader; longest gap ${Math.round(gapMs)} ms`,
    )
    const gaps = leaders.map((kill) => this.#nextWriteMs(kill.at)).sort((a, b) => a - b)
    if (gaps.length > 0) {
      const median = gaps[Math.floor(gaps.length / 2)] ?? 0
      console.log(`leader kill to the next acknowledged write: median ${Math.round(median)} ms`)
    }
    const back = this.#kills.map((kill) => kill.backAfterMs)
    console.log(`restarted nodes served again after at most ${Math.round(Math.max(0, ...back))} ms`)
  }

  /** Time from `at` until the first acknowledgement of a write that began after it. */
  #nextWriteMs(at: number): number {
    let first = Number.POSITIVE_INFINITY
    for (const { startedAt, endedAt, revision } of this.#attempts) {
      if (revision !== undefined && startedAt >= at) first = Math.min(first, endedAt)
    }
    return first - at
  }

  async #killOne(): Promise<void> {
    const leader = await findLeader(this.#nodes.endpoints)
    const endpoint =
      leader !== undefined && this.#random.chance(0.4) ? leader : this.#random.pick(this.#nodes.endpoints)
    const at = performance.now()
    await this.#nodes.kill(endpoint)
    await sleep(this.#random.between(50, 1_500))
    await this.#nodes.restart(endpoint)
    await waitReady(endpoint, returnDeadlineMs)
    const kill = { endpoint, wasLeader: endpoint === leader, at, backAfterMs: performance.now() - at }
    this.#kills.push(kill)
    const written = this.#attempts.length
    console.error(
      `killed ${endpoint}${kill.wasLeader ? ' (leader)' : ''}, back after ${Math.round(kill.backAfterMs)} ms, ${written} writes`,
    )
  }

  async #writeRaw(writer: number): Promise<void> {
    const { endpoints } = this.#nodes
    let turn = writer
    let client = new GrpcClient(endpoints[turn % endpoints.length] ?? '')
    await this.#write(writer, async (key, value) => {
      const answer = await client.call('put', { key: bytes(key), value: bytes(value) }, rawRequestDeadlineMs)
      if (answer.code === 0) return revisionOf(answer.message)
      client.close()
      client = new GrpcClient(endpoints[++turn % endpoints.length] ?? '')
      return undefined
    })
    client.close()
  }

  /**
   * The package etcd3 repeats calls that fail with `unavailable` up to three times, also writes. So this writer does what its
   * users have to do: it writes only if the key does not exist.
   */
  async #writeEtcd3(writer: number): Promise<void> {
    const client = new Etcd3({
      hosts: this.#nodes.endpoints.map((endpoint) => `http://${endpoint}`),
      defaultCallOptions: () => ({ deadline: Date.now() + requestDeadlineMs }),
    })
    await this.#write(writer, async (key, value) => {
      try {
        const put = client.put(key).value(value)
        const { succeeded, header } = await client.if(key, 'Create', '==', 0).then(put).commit()
        return succeeded ? Number(header.revision) : undefined
      } catch {
        return undefined
      }
    })
    client.close()
  }

  /** Each key is written by a single attempt. So if a key has two versions, the server applied a write twice. */
  async #write(
    writer: number,
    put: (key: string, value: string) => Promise<number | undefined>,
  ): Promise<void> {
    for (let number = 0; !this.#stopped; number++) {
      const key = `${prefix}${writer}/${number}`
      const startedAt = performance.now()
      const revision = await put(key, String(number))
      this.#attempts.push({ key, startedAt, endedAt: performance.now(), revision })
      // Wait after a failure, because the next node may be down too.
      if (revision === undefined) await sleep(20)
    }
  }
}

async function findLeader(endpoints: readonly string[]): Promise<string | undefined> {
  for (const endpoint of endpoints) {
    const client = new GrpcClient(endpoint)
    const { code, message } = await client.call('status', {}, 2_000)
    client.close()
    if (code === 0 && messageOf(message.header).member_id === message.leader) return endpoint
  }
  return undefined
}

/** Writes the last key of the run. The history of each node is read up to its revision. */
async function writeEnd(endpoint: string): Promise<number> {
  await waitReady(endpoint, returnDeadlineMs)
  const client = new GrpcClient(endpoint)
  try {
    return revisionOf(await client.must('put', { key: bytes(endKey), value: bytes('end') }, readDeadlineMs))
  } finally {
    client.close()
  }
}

/** Reads the changes of this run's keys up to revision `end` with a watch on one node. */
async function readHistory(endpoint: string, end: number): Promise<NodeHistory> {
  await waitReady(endpoint, returnDeadlineMs)
  const client = new GrpcClient(endpoint)
  try {
    const stream = client.openStream('watch')
    stream.send({ create_request: { ...prefixRange(prefix), start_revision: 1 } })
    const events: HistoryEvent[] = []
    while ((events.at(-1)?.revision ?? 0) < end) {
      const response = await stream.next(readDeadlineMs)
      if (response === undefined || response.canceled === true) {
        throw new Error(
          `${endpoint}: the history ended after ${events.length} events, before revision ${end}`,
        )
      }
      for (const event of messagesOf(response.events)) {
        const kv = messageOf(event.kv)
        const key = Buffer.from(bytesOf(kv.key)).toString()
        events.push({ key, revision: numberOf(kv.mod_revision), version: numberOf(kv.version) })
      }
    }
    const watched = events.filter((event) => event.revision < end)
    // The store of the node must have the same keys as its watch.
    const range = { ...prefixRange(prefix), revision: end, serializable: true, keys_only: true }
    const { kvs } = await client.must('range', range, readDeadlineMs)
    const held = messagesOf(kvs).length - 1
    const keys = new Set(watched.map((event) => event.key)).size
    if (held !== keys) throw new Error(`${endpoint}: the watch has ${keys} keys, the store has ${held}`)
    return { node: endpoint, events: watched }
  } finally {
    client.close()
  }
}

process.exit(await main())
