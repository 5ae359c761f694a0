import type { Logger } from '../../../base/io/index.ts'
import type { WriteGuard } from '../../../base/outages/index.ts'
import { isQuorateError, type NodeId, present, QuorateError } from '../../../base/util/index.ts'
import type { Catalog, CatalogChange } from '../../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../../cluster/controller/index.ts'
import {
  movedTo,
  type Placement,
  type PlacementServices,
  placementChange,
} from '../../../cluster/placement/index.ts'
import { binaryCodec, emptyCodec, groupCallTags, type Method, rpcKinds } from '../../../cluster/rpc/index.ts'
import type { QuorateNode } from '../../../replication/groups/index.ts'
import {
  type Assignments,
  type Configuration,
  groupOf,
  type ReassignmentStore,
  type Topic,
} from '../contract/index.ts'
import { type BrokerView, type TopicTable, topicChange } from '../metadata/index.ts'
import type { PlacedGroups } from './placed-groups.ts'
import {
  finished,
  type GroupPlace,
  type MovingPartition,
  nextStep,
  pinningProblem,
  type Step,
  safeCopies,
  splitTargets,
  type Target,
  votersFor,
} from './reassignment-rules.ts'

export interface ReassignmentsOptions
  extends Pick<PlacementServices, 'placements' | 'directory' | 'calls' | 'replicas'> {
  readonly catalog: Pick<Catalog, 'update'>
  readonly controller: Pick<PlacementControl, 'activate'>
  readonly node: Pick<QuorateNode<unknown>, 'transfers'>
  readonly table: TopicTable
  readonly view: BrokerView
  readonly placed: PlacedGroups
  readonly logger: Logger
}

interface Moving extends MovingPartition {
  readonly topic: Topic
  readonly partition: number
}

/** Asks the leader of a group to hand over to the given node. */
const transferLeadership: Method<'leader', NodeId, void> = {
  kind: rpcKinds.groupCall,
  tag: groupCallTags.transferLeadership,
  target: 'leader',
  idempotency: 'idempotent',
  request: binaryCodec(
    (writer, id) => writer.u64(id),
    (reader) => reader.u64(),
  ),
  response: emptyCodec,
}

const stepTimeoutMs = 5_000
/** One step changes at most this many topics: a commit changes at most 1,000 entries, and each may be large. */
const topicsPerStepMax = 50

/**
 * Moves partitions to the brokers that clients have chosen. A request only changes the entry of its topic. The leader of group 0
 * then takes one step of `reassignment-rules` after the other, each from the catalog alone, so its successor continues.
 */
export class Reassignments implements ReassignmentStore {
  readonly #options: ReassignmentsOptions
  #stepping: Promise<void> | undefined

  constructor(options: ReassignmentsOptions) {
    this.#options = options
    options.calls.serve(transferLeadership, async (successor, { group: number, timeoutMs }) => {
      const { group } = present(options.replicas.get(number), 'a call reaches a leader')
      await group.transferLeadership(successor, { timeoutMs })
    })
  }

  async change(
    { id, name }: Topic,
    targets: ReadonlyMap<number, readonly number[] | undefined>,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<void> {
    const { catalog, table, placements, controller } = this.#options
    const plan = (): Topic => {
      const topic = table.topicById(id)
      if (topic === undefined) throw new QuorateError('topic-not-found', `there is no topic ${name}`)
      const changed = this.#withTargets(topic, targets)
      if ([...targets.values()].some((target) => target !== undefined)) this.#requireRoom(changed)
      return changed
    }
    if (!placements.isActive && plan().reassigned !== undefined) await controller.activate()
    const changes = () => [topicChange(plan(), table.versionOf(name))]
    await catalog.update(timeoutMs, () => ({ value: undefined, changes: changes() }), guard)
  }

  async elect(topic: Topic, partition: number, broker: number, timeoutMs: number): Promise<void> {
    const { calls, view } = this.#options
    await calls.call(groupOf(topic, partition), transferLeadership, view.memberOf(broker) ?? 0n, timeoutMs)
  }

  /**
   * Applies Kafka's replication throttles to all moves of this node, but only during a reassignment: a forgotten throttle must
   * not slow repairs.
   */
  throttle(configuration: Configuration): void {
    const { node, table } = this.#options
    const rateOf = (side: string): number | undefined => {
      const rate = configuration[`${side}.replication.throttled.rate`]
      return rate === undefined || table.reassigning.size === 0 ? undefined : Math.max(1, Number(rate))
    }
    node.transfers.overrides = { sent: rateOf('leader'), fetched: rateOf('follower') }
  }

  /** Called a few times a second on the leader of group 0. */
  poll(): void {
    if (this.#stepping !== undefined || this.#options.table.reassigning.size === 0) return
    if (this.#nextChanges().length === 0) return
    this.#stepping = this.#takeSteps().finally(() => {
      this.#stepping = undefined
    })
  }

  // ---- requests ---------------------------------------------------------------------------------------------------

  #withTargets(topic: Topic, targets: ReadonlyMap<number, readonly number[] | undefined>): Topic {
    const assignments: Record<number, readonly number[]> = { ...topic.assignments }
    const reassigned = { ...topic.reassigned }
    for (const [partition, target] of targets) {
      if (target === undefined && reassigned[partition] === undefined) continue
      const before = reassigned[partition] ?? this.#options.view.replicasOf(topic, partition).replicas
      reassigned[partition] = before
      assignments[partition] = target ?? before
    }
    const changed = { ...topic, assignments, reassigned }
    // Another order of the same nodes, or another replication factor up to three, needs no move.
    const groups = [...this.#movingByGroup([changed])]
    return withoutMoves(
      changed,
      groups.flatMap(([number, moving]) => finished(this.#placeOf(number), moving)),
    )
  }

  /** Throws `placement-refused` if the reassignments would need too many pinned groups on a node. */
  #requireRoom(changed: Topic): void {
    const { table, placements } = this.#options
    const others = [...table.reassigning].filter(({ id }) => id !== changed.id)
    const added = [...this.#movingByGroup([...others, changed])].flatMap(([number, moving]) => {
      const place = this.#placeOf(number)
      return splitTargets(place, table.partitionsIn(number), moving).map((target) =>
        votersFor(target, place, this.#options.placed.memberOf),
      )
    })
    const pinned = placements.all().flatMap(({ isPinned, voters }) => (isPinned ? [voters] : []))
    const problem = pinningProblem(pinned, added)
    if (problem !== undefined) throw new QuorateError('placement-refused', problem)
  }

  #placeOf(number: number): GroupPlace {
    const { placements, directory, table } = this.#options
    return (
      placements.get(number) ?? {
        voters: directory.locate(number).voters,
        leader: table.group(number)?.leader,
      }
    )
  }

  #movingByGroup(topics: Iterable<Topic>): ReadonlyMap<number, readonly Moving[]> {
    const { view, placed } = this.#options
    const able = new Set(placed.ableNodes())
    const groups = new Map<number, Moving[]>()
    for (const topic of topics) {
      for (const [key, before] of Object.entries(topic.reassigned ?? {})) {
        const partition = Number(key)
        const brokers = topic.assignments?.[partition] ?? before
        const members = brokers.map((broker) => view.memberOf(broker) ?? 0n)
        const target = members.every((id) => able.has(id)) ? members : undefined
        const number = groupOf(topic, partition)
        const moving = groups.get(number) ?? []
        moving.push({ topic, partition, target, isCancelled: brokers.join() === before.join() })
        groups.set(number, moving)
      }
    }
    return groups
  }

  // ---- steps ------------------------------------------------------------------------------------------------------

  async #takeSteps(): Promise<void> {
    const { catalog, logger } = this.#options
    const plan = () => {
      const changes = this.#nextChanges()
      return { changes, value: changes.length > 0 }
    }
    try {
      while (await catalog.update(stepTimeoutMs, plan));
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'reassignment-waits', { cause: error.message })
    }
  }

  /** The step of the first group that can take one. */
  #nextChanges(): readonly CatalogChange[] {
    const { table, placements, view } = this.#options
    const offline = view.offlineMembers()
    for (const [number, moving] of this.#movingByGroup(table.reassigning)) {
      const placement = placements.get(number)
      const step = placement && nextStep(placement, table.partitionsIn(number), moving, offline)
      if (placement !== undefined && step !== undefined)
        return placements.fenced(this.#changesFor(placement, step))
    }
    return []
  }

  #changesFor(placement: Placement, step: Step<Moving>): CatalogChange[] {
    const { table, placements, placed } = this.#options
    const changed = (next: Placement): CatalogChange =>
      placementChange(next, placements.versionOf(next.number))
    if (step.kind === 'move') return [changed(movedToTarget(placement, step.target, placed))]
    const topics = [...byTopic(step.partitions)].slice(0, topicsPerStepMax)
    if (step.kind === 'finish')
      return topics.map(([topic, moving]) =>
        topicChange(withoutMoves(topic, moving), table.versionOf(topic.name)),
      )
    const part = {
      topics: topics.map(([{ id, name }, moving]) => ({
        id,
        name,
        partitions: moving.map(({ partition }) => partition),
      })),
    }
    return [changed({ ...placement, split: { child: placed.freeNumber(), part, isPinned: true } })]
  }
}

function movedToTarget(placement: Placement, target: Target, { memberOf }: PlacedGroups): Placement {
  const voters = votersFor(target, placement, memberOf)
  const isThere =
    voters.length === placement.voters.length && voters.every((id) => placement.voters.includes(id))
  const moved = isThere ? placement : movedTo(placement, voters, 'reassignment')
  return { ...moved, leader: target[0], copies: Math.max(voters.length, safeCopies) }
}

function byTopic(partitions: readonly Moving[]): ReadonlyMap<Topic, readonly Moving[]> {
  const topics = new Map<Topic, Moving[]>()
  for (const moving of partitions) {
    const ofTopic = topics.get(moving.topic) ?? []
    ofTopic.push(moving)
    topics.set(moving.topic, ofTopic)
  }
  return topics
}

/**
 * Returns the topic without these finished moves. When none is left and all partitions have the same number of replicas, that
 * number becomes the replication factor, which later partitions get.
 */
function withoutMoves(topic: Topic, done: readonly Moving[]): Topic {
  const reassigned: Record<number, Assignments[number]> = { ...topic.reassigned }
  for (const { partition } of done) delete reassigned[partition]
  if (Object.keys(reassigned).length > 0) return { ...topic, reassigned }
  const factors = new Set(
    topic.partitions.map((_, i) => topic.assignments?.[i]?.length ?? topic.replicationFactor),
  )
  const [replicationFactor] = factors.size === 1 ? factors : [topic.replicationFactor]
  return { ...topic, replicationFactor, reassigned: undefined }
}
