// A cluster of real nodes on simulated machines. Directed tests inject faults and make calls step by step.
import assert from 'node:assert/strict'
import type { MaybePlace } from '../../../src/base/io/index.ts'
import { present, SeededRandom } from '../../../src/base/util/index.ts'
import { CheckedBackend, storedValue } from '../../../src/replication/tables/index.ts'
import type { ModelRequest } from '../../../src/testing/simulator/checkers/kv-model.ts'
import { type CallResult, ClientPaths } from '../../../src/testing/simulator/cluster/client-paths.ts'
import { SimulatedCluster } from '../../../src/testing/simulator/cluster/cluster.ts'
import type { ClusterNode } from '../../../src/testing/simulator/cluster/cluster-node.ts'
import { drawOptions } from '../../../src/testing/simulator/cluster/options.ts'
import type {
  ListedMember,
  RequestStamp,
  ServerRequest,
  ServerTuning,
} from '../../../src/testing/simulator/cluster/server-interface.ts'
import { Scheduler } from '../../../src/testing/simulator/environment/scheduler.ts'
import { storeOf } from '../../../src/testing/simulator/quorate/machine-store.ts'
import { startQuorate } from '../../../src/testing/simulator/quorate/quorate-server.ts'
import { keyValue } from './requests.ts'

export const electionMs = 500
/** Length of the data behind the value in a row of table `revisions`. */
const predecessorBytes = 12

export class Story {
  readonly scheduler: Scheduler = new Scheduler()
  readonly cluster: SimulatedCluster
  readonly paths: ClientPaths
  /** The data directory of each node at its last start. */
  readonly #data = new Map<string, object>()
  #batches = 0

  /** Starts three nodes with log files and snapshots of a few kilobytes. `change` overrides the defaults. */
  constructor(
    seed: number,
    change: {
      nodes?: number
      members?: boolean
      groups?: number
      healsMajority?: boolean
      maybe?: readonly MaybePlace[]
      tuning?: Partial<ServerTuning>
    } = {},
  ) {
    const random = new SeededRandom(seed)
    const drawn = drawOptions(seed)
    const tuning = {
      heartbeatMs: 50,
      electionMs,
      segmentBytesMax: 4_096,
      snapshotEntries: 5,
      appendBytesMax: 65_536,
      inflightMax: 64,
      windowBytesMax: 256,
      flushOperations: 4_000,
      flushIntervalMs: 50,
      queueMax: 16_384,
      uncommittedBytesMax: 1_048_576,
      leaseCheckpointMs: 300_000,
      ...change.tuning,
    }
    const options = {
      ...drawn,
      nodes: change.nodes ?? 3,
      members: change.members ?? false,
      groups: change.groups ?? 0,
      partitions: 0,
      redisClients: 0,
      users: false,
      networkDelayMs: 0.5,
      healsMajority: change.healsMajority ?? false,
      maybe: change.maybe ?? [],
      tuning,
    }
    this.cluster = new SimulatedCluster({
      scheduler: this.scheduler,
      random,
      options,
      startServer: (setup) => {
        this.#data.set(setup.name, setup.data)
        return startQuorate(setup)
      },
    })
    this.paths = new ClientPaths(this.cluster, random.fork())
    this.cluster.startAll()
  }

  async leader(): Promise<ClusterNode> {
    await this.until(() => this.cluster.leader !== undefined)
    return present(this.cluster.leader, 'there is a leader')
  }

  others(node: ClusterNode): ClusterNode[] {
    return this.cluster.nodes.filter((other) => other !== node)
  }

  async until(condition: () => boolean, withinMs = 20_000): Promise<void> {
    const start = this.scheduler.now
    assert.ok(await this.scheduler.runUntil(condition, start + withinMs), 'the condition holds in time')
  }

  /** Starts a call. Do not await it at once if the node is paused or about to die. */
  begin(node: ClusterNode, request: ServerRequest): Promise<CallResult> {
    return this.paths.call(present(node.life, `${node.name} runs`), request)
  }

  async put(node: ClusterNode, value: string, stamp?: RequestStamp): Promise<CallResult> {
    const request = { kind: 'put', key: 'k', value, lease: 0n } as const
    const wire = keyValue(request)
    const life = present(node.life, `${node.name} runs`)
    return this.scheduler.complete(this.paths.call(life, stamp === undefined ? wire : { ...wire, stamp }))
  }

  /** Starts a put. Do not await it at once if the node is paused or about to die. */
  beginPut(node: ClusterNode, value: string): Promise<CallResult> {
    const request = { kind: 'put', key: 'k', value, lease: 0n } as const
    return this.begin(node, keyValue(request))
  }

  beginGet(node: ClusterNode): Promise<CallResult> {
    const request = { kind: 'range', key: 'k', end: '', limit: 0 } as const
    return this.begin(node, keyValue(request))
  }

  async get(node: ClusterNode, isSerializable = false, key = 'k'): Promise<string> {
    const request = { kind: 'range', key, end: '', limit: 0 } as const
    const wire = keyValue(request, { isSerializable })
    const result = await this.scheduler.complete(this.paths.call(present(node.life, 'it runs'), wire))
    if (result.kind !== 'answered') return result.code
    const found = result.answer.result
    return found?.kind === 'range' ? (found.pairs[0]?.value ?? 'none') : 'no range'
  }

  /** Puts through the nodes in turn until one responds. */
  async putUntilAnswered(nodes: readonly ClusterNode[], value: string): Promise<void> {
    await this.#untilAnswered(nodes, { kind: 'put', key: 'k', value, lease: 0n })
  }

  /** Writes a new version of the key that keeps the value of each member. */
  async touchUntilAnswered(nodes: readonly ClusterNode[]): Promise<void> {
    await this.#untilAnswered(nodes, { kind: 'put', key: 'k', value: '', lease: 0n, ignoreValue: true })
  }

  async #untilAnswered(nodes: readonly ClusterNode[], request: ModelRequest): Promise<void> {
    const wire = keyValue(request)
    for (let i = 0; i < 200; i++) {
      const { life } = present(nodes[i % nodes.length], 'there is a node')
      if (life?.server !== undefined) {
        const result = await this.scheduler.complete(this.paths.call(life, wire))
        if (result.kind === 'answered') return
      }
      await this.scheduler.run(50)
    }
    assert.fail(`no node answered a ${request.kind}`)
  }

  async change(node: ClusterNode, request: ModelRequest): Promise<void> {
    const wire = keyValue(request)
    const result = await this.scheduler.complete(this.paths.call(present(node.life, 'it runs'), wire))
    assert.equal(result.kind, 'answered')
  }

  /** Puts new keys through all serving nodes until `count` puts are answered. Returns the answered ones with their values. */
  async putMany(name: string, count: number): Promise<Map<string, string>> {
    const answered = new Map<string, string>()
    const batch = ++this.#batches
    for (let round = 0; answered.size < count; round++) {
      assert.ok(round < 200, `${answered.size} of ${count} puts were answered`)
      const lives = this.cluster.serving
      const calls = Array.from({ length: 64 }, async (_, i) => {
        const key = `${name} ${batch}.${round}.${i}`
        const request = { kind: 'put', key, value: `${i}`, lease: 0n } as const
        const wire = keyValue(request)
        const life = present(lives[i % lives.length], 'somebody serves')
        if ((await this.paths.call(life, wire)).kind === 'answered') answered.set(key, `${i}`)
      })
      await this.scheduler.complete(Promise.all(calls))
    }
    return answered
  }

  /** Returns all keys that begin with `name`, as this member alone has them. */
  async has(node: ClusterNode, name: string): Promise<Map<string, string>> {
    const request = { kind: 'range', key: `${name} `, end: `${name}!`, limit: 0 } as const
    const wire = keyValue(request, { isSerializable: true })
    const result = await this.scheduler.complete(this.paths.call(present(node.life, 'it runs'), wire))
    const found = result.kind === 'answered' ? result.answer.result : undefined
    assert.ok(found?.kind === 'range', `${node.name} answers`)
    return new Map(found.pairs.map(({ key, value }) => [key, value]))
  }

  /**
   * Flips a bit in the store of a member: in the newest value that ends with `!`. The row gets a fitting checksum, as if bad
   * memory had changed it before it was stored. So no read notices it.
   */
  rot(node: ClusterNode, bit = 0x40): void {
    const store = storeOf(this.#dataOf(node.name))
    const rows = [...new CheckedBackend(store).range('revisions', {})]
    const { key, value } = present(
      rows.findLast(({ value }) => value.at(-1 - predecessorBytes) === 0x21),
      'the store has the row',
    )
    value[value.length - 1 - predecessorBytes] = 0x21 ^ bit
    store.get('revisions', key)?.set(storedValue('revisions', key, value))
  }

  #dataOf(name: string): object {
    return present(this.#data.get(name), `${name} was started`)
  }

  /** Waits until all nodes have applied the same index with the same digest, and all stores contain that state. */
  async untilEqual(): Promise<void> {
    const facts = (): Set<string> =>
      new Set(
        this.cluster.nodes.map(({ life }) => {
          const status = life?.server?.status()
          return `${status?.appliedIndex} ${status?.digest}`
        }),
      )
    await this.until(() => facts().size === 1)
    await this.scheduler.run(1_000)
    const rows = this.cluster.nodes.map(({ name }) => [...storeOf(this.#dataOf(name)).range('revisions', {})])
    for (const other of rows) assert.deepEqual(other, rows[0], 'the stores hold the same versions')
  }

  /** Removes the expected violations of a corrupted replica. Later ones fail `assertSound`. */
  forgiveDifference(): void {
    const { violations } = this.cluster.checker
    assert.ok(violations.length > 0, 'the checker found the corruption')
    for (const { promise } of violations.splice(0)) assert.equal(promise, 'equal digest at equal index')
  }

  appliedIndex(node: ClusterNode): number {
    return present(node.life?.server, 'it runs').status().appliedIndex
  }

  /** Returns the members at the applied index of this node. */
  applied(node: ClusterNode): readonly ListedMember[] | undefined {
    return present(node.life?.server, 'it runs').status().members
  }

  /** Whether all nodes serve with equal states. */
  isAgreed(): boolean {
    const all = this.cluster.serving.map(({ server }) => present(server, 'it serves').status())
    const states = new Set(all.map(({ appliedIndex, digest }) => `${appliedIndex} ${digest}`))
    return all.length === this.cluster.nodes.length && states.size === 1
  }

  mark(name: string): number {
    return this.cluster.marks.get(name) ?? 0
  }

  assertSound(): void {
    assert.deepEqual([...this.cluster.violations, ...this.cluster.checker.violations], [])
    assert.deepEqual(
      this.cluster.nodes.flatMap(({ machine }) => machine.disk.misuse),
      [],
    )
  }
}
