// Whole nodes in virtual time of which none has all partition groups, and a Kafka client for them.
import assert from 'node:assert/strict'
import { present, SeededRandom } from '../../../src/base/util/index.ts'
import { movedTo, type Placement, placementChange } from '../../../src/cluster/placement/index.ts'
import type { Topic, TopicConfiguration } from '../../../src/kafka/broker/index.ts'
import { KafkaClient } from '../../../src/kafka/client/index.ts'
import { SimulatedMachine } from '../../../src/testing/simulator/index.ts'
import { PlacedCluster } from '../placed-cluster.ts'

const timeoutMs = 10_000
const dataNodes = ['d1', 'd2', 'd3', 'd4']

/** The only voter has no partition group. The first is on d1 to d3 and led by d1; the others are on d2 to d4 and led by d4. */
export class SpreadCluster extends PlacedCluster {
  readonly #world = new SimulatedMachine({
    name: 'kafka-clients',
    scheduler: this.scheduler,
    network: this.network,
    random: new SeededRandom(1),
  }).boot()

  /** The topic `orders` has a partition in each of the four groups. */
  static async start(configuration: TopicConfiguration = {}, seed = 1): Promise<SpreadCluster> {
    const cluster = new SpreadCluster(1, [], seed)
    await cluster.startAll()
    const created = { name: 'orders', partitions: 4, configuration }
    await cluster.complete(cluster.wired('n1').broker.createTopic(created, timeoutMs))
    await cluster.ask((control) => control.configure({ isPaused: true }))
    await cluster.addDataNodes(dataNodes)
    await cluster.until(() => cluster.placements.length >= 4, 'the groups are placed')
    for (const number of [1, 2, 3, 4]) await cluster.move(number, number === 1 ? 'd1 d2 d3' : 'd4 d3 d2')
    await cluster.untilPlaced()
    return cluster
  }

  get topic(): Topic {
    const [{ wired } = {}] = this.nodes.filter((node) => node.wired !== undefined)
    return present(wired?.broker.topic('orders'), 'the topic exists')
  }

  /** A partition whose leader has no replica of the first group. */
  get farPartition(): number {
    return this.topic.partitions.indexOf(2)
  }

  complete<Result>(work: Promise<Result>): Promise<Result> {
    return this.scheduler.complete(work, 300_000)
  }

  newClient(clientTimeoutMs = 60_000): KafkaClient {
    const brokers = dataNodes.map((host) => ({ host, port: 9092 }))
    return new KafkaClient({ ...this.#world, clientId: 'test', brokers, timeoutMs: clientTimeoutMs })
  }

  leaderOf(group: number): string | undefined {
    return this.nodes.find(({ wired }) => wired?.cluster.replicas.get(group)?.group.isSettledLeader)?.name
  }

  /** Begins a move. The first of the nodes gets the leadership. */
  move(group: number, names: string): Promise<void> {
    const voters = names.split(' ').map((name) => this.idOf(name))
    return this.#change(group, (before) => ({
      ...movedTo(before, voters, 'test'),
      leader: voters[0],
      isPinned: true,
    }))
  }

  /** Resolves with the child when the catalog has it. It gets `partition` of the topic, or else about half of everything. */
  async split(parent: number, partition?: number): Promise<number> {
    const child = 1 + Math.max(...this.placements.map(({ number }) => number))
    const part =
      partition === undefined
        ? undefined
        : { topics: [{ id: this.topic.id, name: 'orders', partitions: [partition] }] }
    await this.#change(parent, (before) => ({ ...before, split: { child, part } }))
    await this.until(() => this.placements.some(({ number }) => number === child), 'the group splits')
    return child
  }

  /** Each group is only on its voters, and has its planned leader. */
  untilPlaced(): Promise<void> {
    const isPlaced = ({ number, voters, former, leader }: Placement): boolean =>
      former === undefined &&
      this.nodes.every(({ name, wired }) => {
        if (wired === undefined) return true
        const group = wired.cluster.replicas.get(number)?.group
        const id = wired.node.group.nodeId
        return (
          (group !== undefined) === voters.includes(id) && (id !== leader || this.leaderOf(number) === name)
        )
      })
    return this.until(() => this.placements.every(isPlaced), 'the groups are where they should be')
  }

  /** Kills the leader of a group, and starts it again when the group has another one. */
  async failOver(group: number): Promise<void> {
    await this.until(() => this.leaderOf(group) !== undefined, 'the group has a leader')
    this.crash(this.named(this.leaderOf(group) ?? ''))
    await this.until(() => this.leaderOf(group) !== undefined, 'the group has another leader')
    await this.scheduler.run(1_000)
    await this.startAll()
  }

  async #change(group: number, change: (before: Placement) => Placement): Promise<void> {
    const { catalog, cluster } = this.wired('n1')
    const update = catalog.update(timeoutMs, () => {
      const before = cluster.placements.get(group) ?? assert.fail(`group ${group} is not placed`)
      return {
        value: undefined,
        changes: [placementChange(change(before), cluster.placements.versionOf(group))],
      }
    })
    await this.complete(update)
  }
}
