// Whole nodes in virtual time with one topic, whose producers keep writing while the planner moves its groups.
import assert from 'node:assert/strict'
import { isQuorateError, type NodeId, present, utf8Encode } from '../../src/base/util/index.ts'
import type { PlacementControl, PlacementView } from '../../src/cluster/controller/index.ts'
import type { Placement } from '../../src/cluster/placement/index.ts'
import type { Topic } from '../../src/kafka/broker/index.ts'
import { writeBatch } from '../../src/kafka/codec/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { type StoryNode, WiredCluster } from './wired-cluster.ts'

const timeoutMs = 5_000
const pollMs = 1_000

export class PlacedCluster extends WiredCluster {
  /** What the controllers have logged, such as "move-started 3 repair". */
  readonly events: string[] = []
  #topic: Topic | undefined
  #acknowledged: number[] = []

  constructor(voters: number, flags: readonly string[] = [], seed = 1) {
    super(voters, flags, seed)
    this.logged = (_, event, fields) => {
      if (/^(move|split)-/.test(event)) this.events.push(`${event} ${fields?.group} ${fields?.reason}`)
    }
  }

  override start(node: StoryNode): Promise<void> {
    const listener = `--listen-kafka-urls=${node.name}:9092`
    if (!node.flags.includes(listener)) node.flags = [listener, ...node.flags]
    return super.start(node)
  }

  named(name: string): StoryNode {
    return present(
      this.nodes.find((node) => node.name === name),
      `${name} is planned`,
    )
  }

  wired(name: string): WiredNode {
    return present(this.named(name).wired, `${name} runs`)
  }

  idOf(name: string): NodeId {
    return present(
      this.#running[0]?.cluster.nodes.all().find((node) => node.name === name),
      `${name} is listed`,
    ).id
  }

  get coreLeader(): StoryNode | undefined {
    return this.nodes.find(({ wired }) => wired?.isOutsideCore === false && wired.node.group.isSettledLeader)
  }

  get placements(): readonly Placement[] {
    return (this.coreLeader?.wired ?? this.#running[0])?.cluster.placements.all() ?? []
  }

  /** Lets time pass until a call at this node has ended. Default: the last node that runs. */
  ask<Result>(call: (control: PlacementControl) => Promise<Result>, name?: string): Promise<Result> {
    const wired = name === undefined ? present(this.#running.at(-1), 'a node runs') : this.wired(name)
    return this.scheduler.complete(call(wired.controller))
  }

  /** Resolves with the first view that `holds`. */
  async untilView(
    holds: (view: PlacementView) => boolean,
    claim: string,
    limitMs = 180_000,
  ): Promise<PlacementView> {
    for (const endMs = this.scheduler.now + limitMs; ; await this.scheduler.run(pollMs)) {
      const view = await this.ask((control) => control.view())
      if (view.isMeasured && holds(view)) return view
      assert.ok(
        this.scheduler.now < endMs,
        `not in time: ${claim}\n${JSON.stringify([view.nodes, view.moves])}`,
      )
    }
  }

  /** No entry has changed for seven seconds, and nothing waits. */
  untilRest(limitMs?: number): Promise<PlacementView> {
    let last = { versions: '', sinceMs: 0 }
    const isAtRest = ({ moves, groups }: PlacementView): boolean => {
      const table = this.coreLeader?.wired?.cluster.placements
      const versions = this.placements.map(({ number }) => table?.versionOf(number)).join()
      if (versions !== last.versions) last = { versions, sinceMs: this.scheduler.now }
      return (
        moves.length === 0 &&
        groups.every(({ isSplitting }) => !isSplitting) &&
        this.scheduler.now > last.sinceMs + 7_000
      )
    }
    return this.untilView(isAtRest, 'the cluster comes to rest', limitMs)
  }

  async createTopic(partitions: number, at = 'n1'): Promise<void> {
    const created = this.wired(at).broker.createTopic(
      { name: 'orders', partitions, configuration: {} },
      30_000,
    )
    this.#topic = await this.scheduler.complete(created)
    this.#acknowledged = Array.from({ length: partitions }, () => 0)
  }

  /** Writes one record to each partition, at whichever node leads it, and retries it until it is acknowledged. */
  async write(bytes = 100): Promise<void> {
    const open = new Set(this.#acknowledged.keys())
    for (const endMs = this.scheduler.now + 60_000; open.size > 0; await this.scheduler.run(50)) {
      assert.ok(this.scheduler.now < endMs, `partitions ${[...open]} take no record`)
      const sent = [...open].map(
        async (partition) => (await this.#append(partition, bytes)) && open.delete(partition),
      )
      // A node that is killed meanwhile never responds.
      const late = new Promise<void>((resolve) => this.scheduler.after(timeoutMs + 1, resolve))
      await this.scheduler.complete(Promise.race([Promise.all(sent), late]))
    }
  }

  /** Each partition has exactly the acknowledged records: the next one gets the next offset. */
  checkRecords(): Promise<void> {
    return this.write()
  }

  get #running(): WiredNode[] {
    return this.nodes.flatMap(({ wired }) => (wired?.served === undefined ? [] : [wired]))
  }

  async #append(partition: number, bytes: number): Promise<boolean> {
    const name = present(this.#topic, 'the topic exists').name
    const leader = this.#running.find(({ broker, cluster }) => {
      const group = broker.topic(name)?.partitions[partition]
      return group !== undefined && cluster.replicas.get(group)?.group.isSettledLeader === true
    })
    const topic = leader?.broker.topic(name)
    if (leader === undefined || topic === undefined) return false
    const baseSequence = this.#acknowledged[partition] ?? 0
    const value = utf8Encode(`${baseSequence}`.padEnd(bytes))
    const batch = writeBatch([{ value }], {
      timestamp: 1_700_000_000_000,
      producerId: 1_000 + partition,
      producerEpoch: 0,
      baseSequence,
    })
    try {
      const [result] = await leader.broker.append([{ topic, partition, batch }], timeoutMs)
      // NOT_LEADER_OR_FOLLOWER
      if (result?.errorCode === 6) return false
      assert.deepEqual([result?.errorCode, result?.baseOffset], [0, baseSequence], `partition ${partition}`)
      this.#acknowledged[partition] = baseSequence + 1
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }
}
