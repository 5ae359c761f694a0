import { sleep, type Time } from '../../../base/io/index.ts'
import { bytesFromLatin1, isQuorateError, type NodeId } from '../../../base/util/index.ts'
import type { ReplicaHost } from '../../../cluster/placement/index.ts'
import type { Applied } from '../../../etcd/mvcc/index.ts'
import type { Group, QuorateNode } from '../../../replication/groups/index.ts'
import type { Violation } from '../checkers/index.ts'
import { CatalogWriters } from './catalog-writers.ts'
import { TallyMachine } from './tally-machine.ts'

const promise = 'every group keeps what it acknowledged, once and in one order'
const writeEveryMs = 150
const writeTimeoutMs = 2_000

interface GroupRecord {
  /** The applied text at each index. */
  readonly texts: Map<number, string>
  /** The index of each applied text. */
  readonly indexes: Map<string, number>
  lastAnsweredMs: number
}

/**
 * The groups of a simulation besides group 0. Every server runs all of them and writes texts to each. Whatever happens to the
 * cluster, all servers must apply the same text at the same index, each text at most once, and every acknowledged text.
 */
export class MoreGroups {
  readonly count: number
  /** Writers of the catalog, which run whenever there are more groups. */
  readonly catalog: CatalogWriters
  readonly violations: Violation[] = []
  /** The records by cluster and group. A wiped member may bootstrap another cluster. */
  #records = new Map<string, GroupRecord>()
  /** For each member that a forced new cluster has left behind: the records until then. */
  readonly #earlierRecords = new Map<NodeId | undefined, Map<string, GroupRecord>>()
  readonly #voters = new Map<bigint, readonly NodeId[]>()
  /** The latest replica of each group on each server. */
  readonly #replicas = new Map<string, Group<number>>()
  readonly #now: () => number
  #firstCluster: bigint | undefined

  constructor(count: number, now: () => number) {
    this.count = count
    this.#now = now
    this.catalog = new CatalogWriters(now)
  }

  /** Opens the groups on this server and writes to them until it stops. */
  async start(
    node: QuorateNode<Applied>,
    replicas: Pick<ReplicaHost, 'host' | 'update'>,
    time: Time,
    writer: string,
  ): Promise<void> {
    const { clusterId, nodeId } = node.group
    this.#firstCluster ??= clusterId
    const voters = this.#voters.get(clusterId) ?? node.raft.configuration.voters
    this.#voters.set(clusterId, voters)
    const named = Array.from({ length: this.count }, (_, i) => ({
      number: i + 1,
      voters,
      leader: voters[(i + 1) % voters.length],
    }))
    const earlier = this.#earlierRecords.get(nodeId)
    // A replica that was dropped can start again, and its texts must be new.
    let starts = 0
    replicas.host({
      role: 'kafka',
      groups: () => named,
      start: async (shape) => {
        const { group } = shape
        const record = this.#recordOf(clusterId, group, earlier)
        const started = await node.startGroup({
          ...shape,
          createMachine: () => new TallyMachine((index, text) => this.#applied(group, record, index, text)),
          failed: (error) => this.#report(group, `it failed on ${node.name}: ${String(error)}`),
        })
        this.#replicas.set(`${started.nodeId} ${group}`, started)
        void this.#write(started, record, time, `${writer} ${group} ${++starts}`)
        return { group: started, measure: () => ({ bytes: 0, operations: 0, units: 1 }) }
      },
      dropped: async () => undefined,
    })
    await replicas.update()
  }

  /** Whether these members have a majority in any group. An abandoned removal leaves a group fewer voters than group 0 has. */
  hasMajority(members: readonly (NodeId | undefined)[]): boolean {
    return [...this.#replicas.values()].some(({ nodeId, raftView }) => {
      const { voters = [] } = raftView?.configuration ?? {}
      return (
        members.includes(nodeId) && 2 * voters.filter((id) => members.includes(id)).length > voters.length
      )
    })
  }

  /**
   * Must be called before a member starts to force a new cluster: it may lack texts that others had acknowledged. The members
   * that it leaves behind apply those again when they restart, so they must agree with the earlier history.
   */
  forced(leftBehind: readonly (NodeId | undefined)[]): void {
    for (const member of leftBehind)
      if (!this.#earlierRecords.has(member)) this.#earlierRecords.set(member, this.#records)
    this.#records = new Map()
    this.catalog.forced()
  }

  /**
   * Whether each group and the catalog have acknowledged something after this time.
   * True if the servers of this run start no groups.
   */
  haveServedSince(ms: number): boolean {
    const cluster = this.#firstCluster
    if (cluster === undefined) return true
    if (!this.catalog.haveServedSince(ms)) return false
    const numbers = Array.from({ length: this.count }, (_, i) => i + 1)
    return numbers.every((group) => this.#recordOf(cluster, group).lastAnsweredMs > ms)
  }

  async #write(group: Group<number>, record: GroupRecord, time: Time, writer: string): Promise<void> {
    for (let count = 1; ; count++) {
      const text = `${writer} ${count}`
      try {
        const { index } = await group.propose(bytesFromLatin1(text), { timeoutMs: writeTimeoutMs })
        record.lastAnsweredMs = this.#now()
        if (record.texts.get(index) !== text) this.#report(group.nodeId, `"${text}" is not at ${index}`)
      } catch (error) {
        if (isQuorateError(error, 'stopped')) return
        if (!isQuorateError(error)) throw error
      }
      await sleep(time, writeEveryMs)
    }
  }

  #applied(group: number, { texts, indexes }: GroupRecord, index: number, text: string): void {
    const known = texts.get(index)
    if (known !== undefined && known !== text) this.#report(group, `${index} is "${known}" and "${text}"`)
    const first = indexes.get(text)
    if (first !== undefined && first !== index) this.#report(group, `"${text}" is at ${first} and ${index}`)
    texts.set(index, text)
    indexes.set(text, index)
  }

  #recordOf(clusterId: bigint, group: number, records = this.#records): GroupRecord {
    const name = `${clusterId} ${group}`
    const record = records.get(name) ?? { texts: new Map(), indexes: new Map(), lastAnsweredMs: -1 }
    records.set(name, record)
    return record
  }

  #report(group: number | bigint, facts: string): void {
    this.violations.push({ promise, facts: `group ${group}: ${facts}` })
  }
}
