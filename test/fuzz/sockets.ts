// Fuzzes the etcd, Redis and peer ports of two real processes. `npm run suite -- fuzz-sockets --help` lists the options.
import { readdirSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { compareIds, concatBytes, isQuorateError, SeededRandom } from '../../src/base/util/index.ts'
import { clusterIdOf, memberIdOf } from '../../src/replication/groups/membership/members.ts'
import { encodeHello, encodeWhoAmI } from '../../src/replication/groups/wire/handshake.ts'
import { decodePeerMessage } from '../../src/replication/groups/wire/peer-codec.ts'
import { frameClass, framesOf } from '../../src/replication/groups/wire/peer-frame.ts'
import { type ProcessNode, planServers } from '../processes/harness.ts'
import { GrpcClient } from '../support/grpc-client.ts'
import { bytes } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { program } from '../support/program.ts'
import { type RedisClient, withRedis } from '../support/redis-client.ts'
import { countRun } from '../support/totals.ts'
import { mutateConversation } from './http2-frames.ts'
import { mutate } from './mutate.ts'
import { peerMessageSeeds } from './peer-targets.ts'
import { redisConversations } from './redis-targets.ts'

const help = `npm run suite -- fuzz-sockets [options]

Sends changed conversations to the etcd, Redis and peer ports of two real processes. Meanwhile, a good client must get its answers
in time, find everything that it wrote, and see no change of the leader. No process may end, or keep connections or memory.
Exit code 1: one of these did not hold.

  --minutes N    duration (default 1)
  --seed N       seed of the conversations (default: random, and printed)
  --totals       add the figures to reliability-totals.json`

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    totals: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
})

const token = 'fuzz'
const probeDeadlineMs = 20_000
const stateDeadlineMs = 5_000
/** Number of parallel connections. Each sends one conversation and stays open for `openMs`. */
const batchSize = 16
const openMs = 40
/** Limit for the growth of a process until the end. */
const growthBytesMax = 300 * 1024 * 1024
const quietDeadlineMs = 60_000

interface Place {
  readonly name: string
  readonly client: string
  readonly peer: string
  readonly host: string
  readonly redisPort: number
}

class Fuzzing {
  readonly #random: SeededRandom
  readonly #nodes: readonly ProcessNode[]
  readonly #places: readonly Place[]
  readonly #good: GrpcClient
  readonly #redisSeeds = redisConversations()
  readonly findings: string[] = []
  conversations = 0
  probes = 0

  constructor(seed: number, nodes: readonly ProcessNode[], places: readonly Place[]) {
    this.#random = new SeededRandom(seed)
    this.#nodes = nodes
    this.#places = places
    this.#good = new GrpcClient(nodes[0]?.endpoint ?? '')
  }

  async run(endsAt: number): Promise<void> {
    const recorded = await recordConversation(this.#nodes[0]?.endpoint ?? '')
    // The first connections allocate memory that later ones share.
    await this.#batch(recorded)
    const before = this.#nodes.map((node) => this.#footprint(node))
    const term = await this.#term()
    while (performance.now() < endsAt && this.findings.length === 0) {
      await this.#batch(recorded)
      await this.#probe()
      await this.#probeRedis()
    }
    if (this.findings.length > 0) return
    if ((await this.#term()) !== term) this.findings.push(`the term changed from ${term}`)
    await this.#checkContent()
    for (const [i, node] of this.#nodes.entries()) await this.#checkQuiet(node, before[i])
    this.#good.close()
  }

  async #batch(recorded: Uint8Array): Promise<void> {
    const random = this.#random
    await Promise.all(
      Array.from({ length: batchSize }, () => {
        const place = random.pick(this.#places.slice(0, this.#nodes.length))
        this.conversations++
        if (random.chance(0.25)) return converse(place.peer, this.#drawPeerBytes(place), random)
        if (random.chance(0.4))
          return converse(`${place.host}:${place.redisPort}`, this.#drawRedisBytes(), random)
        return converse(place.client, mutateConversation(random, recorded), random)
      }),
    )
  }

  #drawRedisBytes(): Uint8Array {
    const random = this.#random
    return mutate(random, random.pick(this.#redisSeeds), random.pick(this.#redisSeeds))
  }

  /**
   * Bytes of a faulty third member with a correct hello. All its messages are undecodable, because raft trusts the others.
   */
  #drawPeerBytes(to: Place): Uint8Array {
    const random = this.#random
    const idOf = ({ peer }: Place): bigint => memberIdOf([`http://${peer}`], token)
    const third = this.#places.at(-1) as Place
    const hello = {
      clusterId: clusterIdOf(this.#places.map(idOf).sort(compareIds), token),
      from: idOf(third),
      to: idOf(to),
      directoryId: 77n,
      peerUrls: [`http://${third.peer}`],
    }
    const frame = (payload: Uint8Array): Uint8Array =>
      concatBytes(
        framesOf({ frameClass: random.pick([frameClass.control, frameClass.bulk]), group: 0, payload }),
      )
    if (random.chance(0.3)) {
      const first = random.pick([encodeHello(hello), encodeWhoAmI({ peerUrls: hello.peerUrls })])
      return random.chance(0.5)
        ? frame(mutate(random, first, first))
        : mutate(random, frame(first), frame(first))
    }
    const messages: Uint8Array[] = []
    while (messages.length < 3) {
      const message = mutate(random, random.pick(peerMessageSeeds), random.pick(peerMessageSeeds))
      if (!isReadable(message)) messages.push(frame(message))
    }
    return concatBytes([frame(encodeHello(hello)), ...messages])
  }

  async #probe(): Promise<void> {
    this.probes++
    const fresh = new GrpcClient(this.#nodes[this.probes % this.#nodes.length]?.endpoint ?? '')
    try {
      const written = await this.#good.call('put', goodPut(this.probes), probeDeadlineMs)
      const read = await fresh.call('range', { key: bytes(goodKey(this.probes)) }, probeDeadlineMs)
      if (written.code !== 0)
        await this.#failWithState(`a put of the good client: ${written.code} ${written.text}`)
      if (read.code !== 0) await this.#failWithState(`a read by a new client: ${read.code} ${read.text}`)
      else if (Number(read.message.count) !== 1) this.#fail('an acknowledged key is missing')
    } finally {
      fresh.close()
    }
  }

  /** A write reaches the other member, so the conversations have not stopped replication. */
  async #probeRedis(): Promise<void> {
    const place = this.#places[this.probes % this.#nodes.length] as Place
    const write = async (redis: RedisClient): Promise<void> => {
      await redis.must(`SET good ${this.probes}`)
      const count = await redis.must(`WAIT 1 ${probeDeadlineMs}`)
      if (count !== 1) throw new Error(`${count} other members have its write`)
    }
    await withRedis(place, write).catch((error: unknown) => this.#fail(`a good Redis client: ${error}`))
  }

  /** Reports the problem with the status of each node. */
  async #failWithState(what: string): Promise<void> {
    const states = await Promise.all(
      this.#nodes.map(async ({ name, endpoint }) => {
        const client = new GrpcClient(endpoint)
        const { code, text, message } = await client.call('status', {}, stateDeadlineMs)
        client.close()
        const said =
          code === 0 ? `leader ${message.leader} term ${message.raft_term} index ${message.raft_index}` : text
        return `${name}: ${said}`
      }),
    )
    this.#fail(`${what}; ${states.join('; ')}`)
  }

  #fail(what: string): void {
    const logs = this.#nodes.map((node) => `--- ${node.name}\n${node.lastLogLines(8)}`).join('\n')
    this.findings.push(`${what}, after ${this.conversations} conversations\n${logs}`)
  }

  async #term(): Promise<string> {
    const { message } = await this.#good.call('status', {}, probeDeadlineMs)
    return String(message.raft_term)
  }

  async #checkContent(): Promise<void> {
    const { message } = await this.#good.call(
      'range',
      { key: bytes('good/'), range_end: bytes('good0'), count_only: true },
      probeDeadlineMs,
    )
    if (Number(message.count) !== this.probes) this.#fail(`${message.count} of ${this.probes} keys exist`)
  }

  #footprint(node: ProcessNode): { files: number; resident: number } {
    const files = readdirSync(`/proc/${node.pid}/fd`).length
    return { files, resident: node.residentBytes() }
  }

  /** Checks that open files and memory return to their earlier values. */
  async #checkQuiet(
    node: ProcessNode,
    before: { files: number; resident: number } | undefined,
  ): Promise<void> {
    if (before === undefined) return
    const until = performance.now() + quietDeadlineMs
    let now = this.#footprint(node)
    while (now.files > before.files + 8 && performance.now() < until) {
      await sleep(200)
      now = this.#footprint(node)
    }
    if (now.files > before.files + 8)
      this.#fail(`${node.name} holds ${now.files} files, before ${before.files}`)
    const grown = now.resident - before.resident
    console.log(
      `${node.name}: ${now.files} files (${before.files}), memory ${(grown / 2 ** 20).toFixed(0)} MiB more`,
    )
    if (grown > growthBytesMax) this.#fail(`${node.name} has grown by ${grown >> 20} MiB`)
  }
}

function isReadable(message: Uint8Array): boolean {
  try {
    decodePeerMessage(message, { from: 1n, to: 2n })
    return true
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}

function goodKey(number: number): string {
  return `good/${String(number).padStart(8, '0')}`
}

function goodPut(number: number): { key: Uint8Array; value: Uint8Array } {
  return { key: bytes(goodKey(number)), value: bytes('x'.repeat(100)) }
}

/** Sends the input in two pieces, waits, and closes the connection in one of several ways. */
function converse(endpoint: string, input: Uint8Array, random: SeededRandom): Promise<void> {
  const [host = '', port = ''] = endpoint.split(':')
  return new Promise((resolve) => {
    const socket: Socket = connect({ host, port: Number(port) })
    const ending = random.pick(['end', 'destroy', 'reset'] as const)
    const leave = (): void => {
      if (ending === 'end') socket.end()
      if (ending === 'reset') socket.resetAndDestroy()
      else setTimeout(() => socket.destroy(), openMs)
      resolve()
    }
    socket.on('error', () => undefined)
    socket.on('data', () => undefined)
    socket.on('connect', () => {
      const middle = random.between(0, input.length + 1)
      socket.write(input.subarray(0, middle))
      socket.write(input.subarray(middle))
      setTimeout(leave, openMs)
    })
    socket.on('close', () => resolve())
  })
}

/** Records the bytes that a client sends in a conversation with many kinds of calls. */
async function recordConversation(endpoint: string): Promise<Uint8Array> {
  const [host = '', port = ''] = endpoint.split(':')
  const sent: Uint8Array[] = []
  const proxy = createServer((client) => {
    const server = connect({ host, port: Number(port) })
    client.on('data', (chunk: Uint8Array) => sent.push(chunk))
    for (const socket of [client, server]) socket.on('error', () => undefined)
    client.pipe(server).pipe(client)
  })
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  const address = proxy.address()
  if (typeof address !== 'object' || address === null) throw new Error('the recording proxy has no port')
  const client = new GrpcClient(`127.0.0.1:${address.port}`)
  const key = bytes('recorded')
  await client.must('put', { key, value: bytes('value') })
  await client.must('range', { key, range_end: bytes('z'), limit: 3 })
  const watch = client.openStream('watch')
  watch.send({ create_request: { key, start_revision: 1 } })
  await watch.next(probeDeadlineMs)
  await client.must('txn', {
    compare: [{ key, target: 3, value: bytes('value') }],
    success: [{ request_put: { key, value: bytes('other') } }],
    failure: [{ request_delete_range: { key } }],
  })
  await client.must('leaseGrant', { TTL: 600 })
  await client.must('deleteRange', { key, prev_kv: true })
  watch.close()
  await client.must('status', {})
  client.close()
  await new Promise((resolve) => proxy.close(resolve))
  return concatBytes(sent)
}

async function main(): Promise<void> {
  const seed = Number(values.seed)
  const minutes = Number(values.minutes)
  const ports = await freePorts(9)
  const places: Place[] = ['n1', 'n2', 'n3'].map((name, i) => ({
    name,
    client: `127.0.0.1:${ports[3 * i]}`,
    peer: `127.0.0.1:${ports[3 * i + 1]}`,
    host: '127.0.0.1',
    redisPort: ports[3 * i + 2] ?? 0,
  }))
  const cluster = await planServers(`${process.execPath} ${program}`, {
    label: token,
    size: places.length,
    places: places.map((place) => ({ ...place, launcher: [] })),
    // Long timeouts, so that a busy machine causes no election.
    extraFlags: ['--heartbeat-interval=500', '--election-timeout=5000'],
  })
  const nodes = cluster.nodes.slice(0, 2)
  for (const [i, node] of nodes.entries())
    node.flags = [...node.flags, `--listen-redis-urls=redis://${node.host}:${places[i]?.redisPort}`]
  const startedAt = performance.now()
  try {
    await Promise.all(nodes.map((node) => node.startReady()))
    const fuzzing = new Fuzzing(seed, nodes, places)
    await fuzzing.run(performance.now() + minutes * 60_000)
    for (const finding of fuzzing.findings) console.log(`FOUND ${finding}`)
    const { conversations, probes, findings } = fuzzing
    const seconds = (performance.now() - startedAt) / 1000
    if (values.totals) {
      const figures = { conversations, probes, findings: findings.length, realHours: seconds / 3600 }
      countRun('fuzzing over sockets', figures)
    }
    console.log(
      `${conversations} conversations over sockets in ${seconds.toFixed(0)} s, seed ${seed}: ` +
        `${probes} probes of a good client, ${findings.length} findings`,
    )
    if (findings.length > 0) process.exitCode = 1
  } finally {
    await cluster.stop()
  }
}

if (values.help) console.log(help)
else await main()
