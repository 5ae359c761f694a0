import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { assert, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { GroupRole, PendingSplit, Placement, Splitter } from './contract.ts'
import type { GroupDirectory } from './directory.ts'
import { type PlacementTable, placementChange, reservationChange } from './placement-table.ts'
import { type HostedReplica, hasChild, type ReplicaHost } from './replica-host.ts'

interface GroupSplitsOptions {
  readonly self: NodeId
  readonly catalog: Pick<Catalog, 'update'>
  readonly placements: PlacementTable
  readonly replicas: Pick<ReplicaHost, 'get' | 'all' | 'named'>
  readonly directory: Pick<GroupDirectory, 'locate' | 'onChange'>
  readonly time: Time
  readonly logger: Logger
}

const timeoutMs = 5_000
const pollMs = 50

/**
 * Carries out `Placement.split`, on the parent's leader. The catalog and the parent's state say which step is next, so a new
 * leader continues, and a step that is done twice changes nothing.
 *
 * 1. A catalog commit reserves the child's number and fixes its part. From then on the parent's voters do not change.
 * 2. The split entry. Each replica seeds the child, which serves without the catalog.
 * 3. When a majority has the child, a catalog commit places it, changes the protocol's entries and clears `split`.
 *
 * A split is never abandoned, because the entry of an earlier leader may still be committed. If a forced new cluster has
 * lost the first step of a split that has happened, that step is repeated from the parent's state.
 */
export class GroupSplits {
  readonly #options: GroupSplitsOptions
  readonly #listeners = new Set<() => void>()
  readonly #stopListening: readonly (() => void)[]
  /** The parents for which a step is under way. */
  readonly #busy = new Set<number>()
  #pending: readonly PendingSplit[]
  #unrecorded: readonly PendingSplit[] = []
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: GroupSplitsOptions) {
    this.#options = options
    const { placements, directory, replicas } = options
    this.#pending = placements.pendingSplits()
    this.#stopListening = [
      placements.onChange(() => {
        this.#pending = placements.pendingSplits()
        // A child cannot start before its files are durable, so all replicas of the parent flush now, ahead of the split entry.
        for (const { parent } of this.#pending) void replicas.get(parent)?.group.storeApplied()
        this.changed()
      }),
      directory.onChange(() => this.#pending.length > 0 && this.changed()),
    ]
  }

  /** The splits that have happened, although this node's catalog lacks their last step. Clients are routed by them. */
  unrecorded(role: GroupRole): readonly PendingSplit[] {
    return this.#unrecorded.filter(({ parent }) => this.#options.placements.get(parent)?.role === role)
  }

  /** `listener` is called when `unrecorded` has changed. It must not throw. Returns a function that ends the calls. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Call it when the catalog, the directory or a local replica has changed. */
  changed(): void {
    const { replicas, directory } = this.#options
    const before = this.#unrecorded
    const happened = this.#pending.filter(
      ({ parent, child }) =>
        before.some((split) => split.child === child) ||
        hasChild(replicas.get(parent), child) ||
        directory.locate(child).term > 0,
    )
    this.#unrecorded = happened
    if (happened.length !== before.length || happened.some(({ child }, at) => child !== before[at]?.child))
      for (const listener of this.#listeners) listener()
    this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const stop of this.#stopListening) stop()
  }

  /** Starts the timer that carries out splits, if a local replica has one to do. */
  #schedule(): void {
    const { placements, replicas, time } = this.#options
    const hasWork = (replica: HostedReplica): boolean =>
      placements.get(replica.number)?.split !== undefined || this.#forgottenChild(replica) !== undefined
    if (this.#timer !== undefined || this.#isStopped) return
    const parents = (): HostedReplica[] => [...replicas.all].filter(hasWork)
    if (parents().length === 0) return
    this.#timer = time.startTimer(pollMs, () => {
      this.#timer = undefined
      for (const parent of parents())
        if (parent.group.isSettledLeader && !this.#busy.has(parent.number)) void this.#attempt(parent)
      this.#schedule()
    })
  }

  async #attempt(parent: HostedReplica): Promise<void> {
    const { placements, replicas, logger } = this.#options
    const { number } = parent
    const splitter = [...replicas.named].find(({ named }) => named.number === number)?.kind.splitter
    if (splitter === undefined) return
    this.#busy.add(number)
    try {
      if (placements.pendingSplitOf(number) === undefined) {
        // A forgotten child comes first. A new split would take its number, and record another part for it than it has.
        if (this.#forgottenChild(parent) !== undefined) await this.#reserveAgain(parent, splitter)
        else await this.#reserve(parent, splitter)
      }
      const split = placements.pendingSplitOf(number)
      if (split === undefined) return
      if (!hasChild(parent, split.child)) {
        // The child inherits the configuration at the split entry, and is placed with the one of the reservation.
        const { epoch, isSettled } = parent.group.replicas
        assert(
          !isSettled || epoch <= split.epoch,
          'a group does not move between the reservation and its split entry',
        )
        await parent.group.storeApplied()
        await splitter.propose(split)
      }
      const child = replicas.get(split.child)
      if (child === undefined) return
      // Wait until a majority has the child. The parent may move as soon as the catalog is changed, and then seeds no more
      // replicas.
      await child.group.readBarrier({ timeoutMs })
      await this.#finish(split, splitter)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'split-waits', { group: number, cause: error.message })
    } finally {
      this.#busy.delete(number)
    }
  }

  /** A child in the parent's state that this node's catalog lacks. That catalog may just be late. */
  #forgottenChild(parent: HostedReplica): number | undefined {
    return [...(parent.children?.() ?? [])].find((child) => !this.#options.placements.isTaken(child))
  }

  async #reserveAgain(parent: HostedReplica, splitter: Splitter): Promise<void> {
    const { catalog, placements, replicas, logger } = this.#options
    const { number } = parent
    const reserved = await catalog.update(timeoutMs, () => {
      const [placement, child] = [placements.get(number), this.#forgottenChild(parent)]
      const seeded = child === undefined ? undefined : replicas.get(child)
      if (placement === undefined || seeded === undefined || placements.pendingSplitOf(number) !== undefined)
        return { value: undefined, changes: [] }
      const { epoch, voters } = seeded.group.replicas
      const part = splitter.partOf(number, seeded.number)
      const split = { ...placement.split, child: seeded.number, part: undefined }
      const changes = [
        reservationChange({ parent: number, child: seeded.number, part, epoch, voters }),
        placementChange({ ...placement, split }, placements.versionOf(number)),
      ]
      return { value: seeded.number, changes }
    })
    if (reserved !== undefined) logger.log('warn', 'split-recovered', { group: number, child: reserved })
  }

  /** Step 1: reserves the child's number and fixes its part. Does nothing while the voters change. */
  async #reserve({ number, group }: HostedReplica, splitter: Splitter): Promise<void> {
    const { catalog, placements, replicas, directory } = this.#options
    const placement = placements.get(number)
    const version = placements.versionOf(number)
    if (placement?.split === undefined || placement.former !== undefined) return
    const { split, epoch, voters } = placement
    await group.confirmLeadership({ timeoutMs })
    const actual = group.replicas
    if (!actual.isSettled || actual.epoch !== epoch || actual.learners.length > 0) return
    await catalog.update(timeoutMs, () => {
      if (placements.versionOf(number) !== version)
        throw new QuorateError('change-in-progress', 'the placement of the group has changed')
      const named = new Set(Array.from(replicas.named, ({ named }) => named.number))
      let { child } = split
      // Two writers of the catalog may have chosen the same number, and a forgotten child runs without an entry.
      const isUsed = (other: number): boolean =>
        placements.isTaken(other) || named.has(other) || directory.locate(other).term > 0
      while (isUsed(child)) child++
      const part = split.part ?? splitter.choose(number)
      const changes = [
        reservationChange({ parent: number, child, part, epoch, voters }),
        placementChange({ ...placement, split: { ...split, child, part: undefined } }, version),
      ]
      return { value: undefined, changes }
    })
  }

  async #finish(split: PendingSplit, splitter: Splitter): Promise<void> {
    const { catalog, placements, logger, self } = this.#options
    const { parent: number, child } = split
    const isFinished = await catalog.update(timeoutMs, () => {
      const parent = placements.get(number)
      if (parent === undefined || placements.pendingSplitOf(number)?.child !== child)
        return { value: false, changes: [] }
      const changes = [
        placementChange({ ...parent, split: undefined }, placements.versionOf(number)),
        placementChange(placementOfChild(parent, split, self), placements.versionOf(child)),
        ...splitter.changesFor(split),
      ]
      return { value: true, changes: placements.fenced(changes) }
    })
    if (isFinished) logger.log('info', 'group-split', { group: number, child })
  }
}

function placementOfChild(
  parent: Placement,
  { child, epoch, voters }: PendingSplit,
  leader: NodeId,
): Placement {
  const { role, number, split } = parent
  const { isPinned = parent.isPinned, copies = parent.copies, voters: target, reason } = split ?? {}
  const seeded = { number: child, role, parent: number, epoch, voters, copies, isPinned }
  if (target === undefined) return { ...seeded, leader }
  return { ...seeded, epoch: epoch + 1, voters: target, former: voters, leader: target[0], reason }
}
