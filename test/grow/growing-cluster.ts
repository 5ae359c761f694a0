// Three voters as real processes, to which data nodes are added, and what their placement shows meanwhile.
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Address } from '../../src/base/io/index.ts'
import type { PlacementView } from '../../src/cluster/controller/index.ts'
import { ProcessCluster, ProcessNode } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'

const voterCount = 3
/** The controller changes an entry once a second at most, so this sees every move. */
const pollMs = 300
/** The controller waits some seconds for new measurements after a split or a move. */
const restMs = 12_000

/** What happened between a change and the rest after it. */
export interface Rebalance {
  readonly view: PlacementView
  /** The time of the last change, as in `performance.now`. */
  readonly endMs: number
  readonly moves: number
  readonly splits: number
  /** The sum of the sizes of the groups, each when a new replica of it was begun. */
  readonly movedBytes: number
}

export class GrowingCluster {
  readonly processes: ProcessCluster = new ProcessCluster([], mkdtempSync(join(tmpdir(), 'quorate-grow-')))
  /** Of the voters. Clients find the other nodes through them. */
  readonly kafkaAddresses: Address[] = []
  readonly redisAddresses: Address[] = []
  readonly #token = randomUUID()
  readonly #server: readonly string[] | undefined
  #seen: PlacementView | undefined

  /** `server`: see `ProcessNode`. */
  constructor(server?: readonly string[]) {
    this.#server = server
  }

  /** `flags` are for the voters. */
  async start(flags: readonly string[]): Promise<void> {
    const voters = await this.#plan(voterCount)
    const initialCluster = voters.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
    for (const node of voters) node.flags = [...node.flags, `--initial-cluster=${initialCluster}`, ...flags]
    await this.processes.start()
  }

  /** Starts data nodes until the cluster has `count` nodes. Nothing else is done for them. */
  async growTo(count: number): Promise<void> {
    this.#seen = await this.view()
    const added = await this.#plan(count - this.processes.nodes.length)
    for (const node of added)
      node.flags = [...node.flags, `--join=${this.processes.node(0).peerUrl}`, '--roles=kafka,redis']
    await Promise.all(added.map((node) => node.startReady()))
  }

  async view(): Promise<PlacementView> {
    return JSON.parse(String((await this.processes.node(0).must('placementView', {})).json))
  }

  /** Resolves when nothing has moved, split or waited for a while. Throws after `limitMs`. */
  async untilRest(limitMs: number): Promise<Rebalance> {
    const startMs = performance.now()
    const counts = { endMs: startMs, moves: 0, splits: 0, movedBytes: 0 }
    for (; ; await sleep(pollMs)) {
      const ended = this.processes.nodes.find((node) => node.endedByItself)
      if (ended !== undefined) throw new Error(`${ended.name} has ended:\n${ended.lastLogLines(5)}`)
      const view = await this.view()
      if (!view.isMeasured && view.isActive) continue
      const before = new Map(this.#seen?.groups.map((group) => [group.number, group]))
      for (const { number, voters, bytes } of view.groups) {
        const known = before.get(number)
        const added = voters.filter((name) => known?.voters.includes(name) === false).length
        counts.moves += added
        counts.movedBytes += added * bytes
        if (known === undefined && before.size > 0) counts.splits++
      }
      this.#seen = view
      const nowMs = performance.now()
      const isBusy = view.moves.length > 0 || view.groups.some(({ isSplitting }) => isSplitting)
      if (isBusy || view.groups.length !== before.size) counts.endMs = nowMs
      if (nowMs - counts.endMs > restMs) return { view, ...counts }
      if (nowMs - startMs > limitMs)
        throw new Error(`no rest within ${limitMs} ms: ${JSON.stringify(view.moves)}`)
    }
  }

  /** The size of the partition files on each node. */
  topicBytes(): number[] {
    return this.processes.nodes.map(({ directory }) =>
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile() && entry.parentPath.startsWith(join(directory, 'topics')))
        .reduce(
          (sum, { parentPath, name }) =>
            sum + (statSync(join(parentPath, name), { throwIfNoEntry: false })?.size ?? 0),
          0,
        ),
    )
  }

  async #plan(count: number): Promise<ProcessNode[]> {
    const { nodes, directory } = this.processes
    for (let i = 0; i < count; i++) {
      const name = `n${nodes.length + 1}`
      const [kafkaPort = 0, redisPort = 0, ...ports] = await freePorts(5)
      const node = new ProcessNode(name, join(directory, name), ports, [
        ...[`--host=${name}`, '--listen-redis-urls='],
        ...[
          `--listen-kafka-urls=127.0.0.1:${kafkaPort}`,
          `--listen-redis-cluster-urls=127.0.0.1:${redisPort}`,
        ],
      ])
      node.server = this.#server
      node.environment = { QUORATE_JOIN_TOKEN: this.#token }
      if (nodes.push(node) > voterCount) continue
      this.kafkaAddresses.push({ host: node.host, port: kafkaPort })
      this.redisAddresses.push({ host: node.host, port: redisPort })
    }
    return nodes.slice(nodes.length - count)
  }
}
