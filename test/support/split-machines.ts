// Splits of partition groups on simulated machines. The test writes the placements, in place of the planner.
import assert from 'node:assert/strict'
import { type NodeId, present } from '../../src/base/util/index.ts'
import { activatePlacement, type Placement, placementChange } from '../../src/cluster/placement/index.ts'
import { type PartitionGroup, partitionName, type Topic } from '../../src/kafka/broker/index.ts'
import { lastOffsetOf, readBatchHeader, readMarker, readRecords } from '../../src/kafka/codec/index.ts'
import type { GroupLimits } from '../../src/replication/groups/index.ts'
import { timeoutMs } from './topic-machines.ts'
import { partitions, TransactionMachines } from './transaction-machines.ts'

export const holders: readonly string[] = ['n1', 'n2', 'n3']

/** All topics begin in group 1, which n1 leads and `holders` hold. */
export class SplitMachines extends TransactionMachines {
  readonly #ids = new Map<string, NodeId>()

  static async of(count: number, limits: Partial<GroupLimits> = {}): Promise<SplitMachines> {
    const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
    const cluster = new SplitMachines(names, limits, 1)
    await cluster.start()
    for (const name of names) cluster.#ids.set(name, cluster.nodeOf(name).group.nodeId)
    cluster.topic = await cluster.create('orders', partitions.length)
    await cluster.run(() => activatePlacement(cluster.catalogOf('n1'), timeoutMs))
    await cluster.place(1, {
      epoch: 2,
      voters: cluster.idsOf(holders),
      former: cluster.idsOf(names),
      leader: cluster.#ids.get('n1'),
    })
    await cluster.#awaitVoters(1)
    await cluster.place(1, { former: undefined })
    return cluster
  }

  idsOf(names: readonly string[]): NodeId[] {
    return names.map((name) => present(this.#ids.get(name), `${name} is a member`))
  }

  get #any(): string {
    return present(this.running[0], 'a node runs')
  }

  create(name: string, count: number, configuration: Topic['configuration'] = {}): Promise<Topic> {
    const wanted = { name, partitions: count, configuration }
    return this.run(() => this.brokerOf(this.#any).createTopic(wanted, timeoutMs))
  }

  /** The topic as a node routes it now. */
  current({ name }: Topic, node: string = this.#any): Topic {
    return present(this.brokerOf(node).topic(name), `${name} exists`)
  }

  placement(number: number): Placement | undefined {
    return this.placementOf(this.#any).placements.get(number)
  }

  place(number: number, fields: Partial<Placement>): Promise<void> {
    const version = this.placementOf(this.#any).placements.versionOf(number)
    const placement = { ...this.placement(number), ...fields, number } as Placement
    return this.changeCatalog(this.#any, [placementChange(placement, version)])
  }

  /** Without `given`, the group chooses its half. */
  orderSplit(parent: number, child: number, ...given: readonly [Topic, readonly number[]][]): Promise<void> {
    const topics = given.map(([{ id, name }, partitions]) => ({ id, name, partitions }))
    return this.place(parent, { split: { child, part: topics.length === 0 ? undefined : { topics } } })
  }

  async awaitSplit(child: number): Promise<void> {
    const knows = (name: string): boolean => this.placementOf(name).placements.get(child) !== undefined
    await this.until(() => this.running.every(knows), `group ${child} is in the catalog`)
    this.topic = this.current(this.topic)
  }

  /** Resolves when the first of `names` leads the group, and all of them vote. */
  async move(number: number, names: readonly string[]): Promise<void> {
    const { epoch, voters: former } = present(this.placement(number), 'the group is placed')
    const voters = this.idsOf(names)
    await this.place(number, { epoch: epoch + 1, voters, former, leader: voters[0] })
    await this.#awaitVoters(number)
    await this.place(number, { former: undefined })
  }

  async #awaitVoters(number: number): Promise<void> {
    const { epoch, leader = 0n } = present(this.placement(number), 'the group is placed')
    await this.until(() => {
      const group = this.placementOf(present(this.nameOf(leader), 'the leader runs')).replicas.get(
        number,
      )?.group
      const replicas = group?.isSettledLeader === true ? group.replicas : undefined
      return replicas?.isSettled === true && replicas.epoch === epoch && replicas.learners.length === 0
    }, `group ${number} has its voters`)
  }

  groupOn(name: string, number: number): PartitionGroup | undefined {
    return [...this.brokerOf(name).partitionGroups].find((group) => group.number === number)
  }

  /** Reads the values of a partition from the replica on this node, once it has caught up. */
  async valuesOn(name: string, topic: Topic, partition: number): Promise<string[]> {
    const number = present(this.current(topic, name).partitions[partition], 'the partition exists')
    await this.until(() => this.groupOn(name, number)?.hasLeader === true, `${name} has group ${number}`)
    const group = present(this.groupOn(name, number), 'the replica runs')
    await this.run(() => group.catchUp(4 * timeoutMs))
    const { startOffset, endOffset } = group.partition(partitionName(topic, partition))
    const values: string[] = []
    for (let offset = startOffset; offset < endOffset;) {
      const batches = await this.run(() => group.read(partitionName(topic, partition), offset, 100_000))
      offset = lastOffsetOf(present(batches.at(-1), 'a read returns a batch')) + 1
      for (const batch of batches) {
        if (readBatchHeader(batch).isControl)
          values.push(readMarker(batch)?.isCommitted === true ? 'commit' : 'abort')
        else values.push(...readRecords(batch).map(({ value }) => new TextDecoder().decode(value)))
      }
    }
    assert.equal(group.files.damagedSegments, 0, `the files of ${name} are intact`)
    return values
  }

  /** The groups in whose directories this node has files of the partition. */
  directoriesOf(name: string, topic: Topic, partition: number): number[] {
    const paths = this.diskOf(name).paths('cached')
    const own = paths.filter((path) => path.includes(`/${partitionName(topic, partition)}/`))
    return [...new Set(own.map((path) => Number(path.split('/')[3])))]
  }

  count(event: string): number {
    return this.events.filter((logged) => logged.endsWith(event)).length
  }
}
