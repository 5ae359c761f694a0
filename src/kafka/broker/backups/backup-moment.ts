import type { Time } from '../../../base/io/index.ts'
import { hexFromBytes, QuorateError } from '../../../base/util/index.ts'
import type { BackupRow, HeadRow } from '../../backup/index.ts'
import {
  type CommittedOffset,
  type EventLog,
  isEnding,
  slotCount,
  slotOf,
  type TransactionRow,
} from '../../state/index.ts'
import {
  type Ask,
  type Coordinators,
  firstGroupNumber,
  type GroupAccess,
  type Replica,
  slotsOf,
} from '../partitions/index.ts'

/** The state of all coordinators at one moment. Each decided transaction has its markers by now. */
export interface Moment {
  readonly undecided: HeadRow['undecided']
  readonly rows: readonly BackupRow[]
}

/** The transactions of one coordinator. */
interface Unfinished {
  readonly index: number
  readonly open: readonly number[]
  /** Decided ones whose markers are on their way, with their transactional ids. */
  readonly ending: readonly (readonly [string, number])[]
}

interface Held extends Unfinished {
  readonly hold: string
  readonly slots: readonly number[]
  readonly isSpread: boolean
}

interface Hold {
  readonly coordinator: number
  readonly term: number
  readonly slots: ReadonlySet<number> | undefined
  readonly untilMs: number
  /** The transactions that were decided before the hold began. Only these may get their markers while it lasts. */
  readonly decided: ReadonlySet<number>
}

/** A hold ends by itself after this time, because its backup may have died. */
const holdMsMax = 3_000
const holdsMax = 1_000
const slotsPerCall = 8
/** A log index that no log reaches. An offline coordinator is given this index, so that all markers of its transactions count. */
const unknownIndex = 2 ** 45

/**
 * Chooses the moment of a backup among the coordinators.
 *
 * Coordinators are read at different times. So a backup that aborts a transaction could still contain its offsets, or another
 * transaction that has read its records. To prevent that, each coordinator first holds back the outcomes that it decides from
 * then on. When all have ended the earlier ones, their offsets are read. The holds last for a few round trips. An increment cuts
 * its keys within them.
 *
 * `take` needs no hold if the only coordinator has a replica on this node: it reads that one in one turn.
 *
 * Offline groups are not asked. A transaction that waits for one of them counts as decided, with the markers that it has.
 */
export class BackupMoments {
  readonly #time: Pick<Time, 'monotonicMs'>
  readonly #groups: GroupAccess
  readonly #coordinators: Pick<Coordinators, 'numbers' | 'numberOf' | 'slotsIn'>
  readonly #released: () => void
  readonly #holds = new Map<string, Hold>()
  #lastHold = 0
  /** Places a hold on a coordinator. The request lists the offline groups. */
  readonly #hold: Ask<readonly number[], Held>
  readonly #awaitEnded: Ask<Unfinished['ending'], void>
  readonly #readRows: Ask<readonly number[], BackupRow[]>
  readonly #release: Ask<string, boolean>

  constructor(
    time: Pick<Time, 'monotonicMs'>,
    groups: GroupAccess,
    coordinators: Pick<Coordinators, 'numbers' | 'numberOf' | 'slotsIn'>,
    released: () => void,
  ) {
    this.#time = time
    this.#groups = groups
    this.#coordinators = coordinators
    this.#released = released
    this.#hold = groups.define('hold', (replica, offline, timeoutMs) =>
      this.#holdHere(replica, offline, timeoutMs),
    )
    this.#awaitEnded = groups.define('ended', awaitEnded)
    this.#readRows = groups.define('coordinatorRows', ({ log }, slots) =>
      rowsOf(log, (group) => slots.includes(slotOf(group)), []),
    )
    this.#release = groups.define('release', (replica, hold, timeoutMs) =>
      this.#releaseHere(replica, hold, timeoutMs),
    )
  }

  /** Whether the outcome of a transaction must stay invisible for now. */
  isHeld(coordinator: number, transaction: number): boolean {
    for (const [id, hold] of this.#holds) {
      if (hold.untilMs <= this.#time.monotonicMs()) this.#holds.delete(id)
      else if (hold.coordinator === coordinator && !hold.decided.has(transaction)) return true
    }
    return false
  }

  slotsIn(coordinator: number): readonly number[] {
    return this.#coordinators.slotsIn(coordinator)
  }

  /**
   * Returns the state of all coordinators at one moment. Errors: those of `Ask`; `leader-changed` if a coordinator changes
   * meanwhile.
   */
  async take(leftMs: () => number): Promise<Moment> {
    const first = this.#groups.readable(firstGroupNumber)
    await first?.catchUp(leftMs())
    if (first !== undefined && first.log.coordinator.slots === undefined) {
      const { index: after, open, ending } = unfinishedIn(first.log)
      const rows = rowsOf(first.log, () => true, first.log.unfinishedTransactions())
      await awaitEnded(first, ending, leftMs())
      return { undecided: { after, open }, rows }
    }
    return await this.takeAndHold(leftMs, async () => undefined)
  }

  /** Like `take`, and runs `work` after the offsets are read and before any client learns of a later outcome. */
  async takeAndHold(
    leftMs: () => number,
    work: () => Promise<void>,
    offline: readonly number[] = [],
  ): Promise<Moment> {
    const online = this.#coordinators.numbers.filter((number) => !offline.includes(number))
    const holding = online.map(async (number) => ({
      number,
      ...(await this.#hold(number, offline, leftMs())),
    }))
    const release = (): Promise<boolean[]> =>
      Promise.all(
        holding.map((held) => held.then(({ number, hold }) => this.#release(number, hold, leftMs()))),
      )
    let moment: Moment
    try {
      moment = await this.#read(
        holding,
        offline.flatMap((number) => this.slotsIn(number)),
        leftMs,
      )
      await work()
    } catch (error) {
      await release().catch(() => undefined)
      throw error
    }
    if ((await release()).includes(false)) throw changed()
    return moment
  }

  async #read(
    holding: readonly Promise<Held & { number: number }>[],
    offlineSlots: readonly number[],
    leftMs: () => number,
  ): Promise<Moment> {
    const all = await Promise.all(holding)
    const owners = Array.from({ length: slotCount }, (_, slot) =>
      all.filter(({ slots }) => slots.includes(slot)),
    )
    if (owners.some(({ length }, slot) => length !== (offlineSlots.includes(slot) ? 0 : 1))) throw changed()
    await Promise.all(all.map(({ number, ending }) => this.#awaitEnded(number, ending, leftMs())))
    const rows = await Promise.all(
      all.map(async ({ number, slots }) => {
        const parts: BackupRow[][] = []
        for (let i = 0; i < slots.length; i += slotsPerCall)
          parts.push(await this.#readRows(number, slots.slice(i, i + slotsPerCall), leftMs()))
        return parts
      }),
    )
    const after = all.find(({ number }) => number === firstGroupNumber)?.index ?? unknownIndex
    const afterInSlots =
      offlineSlots.length > 0 || all.some(({ isSpread }) => isSpread)
        ? owners.map(([owner]) => owner?.index ?? unknownIndex)
        : undefined
    const undecided = { after, open: all.flatMap(({ open }) => open), ...(afterInSlots && { afterInSlots }) }
    return { undecided, rows: rows.flat(2) }
  }

  async #holdHere(replica: Replica, offline: readonly number[], timeoutMs: number): Promise<Held> {
    await replica.confirm(timeoutMs)
    const { number: coordinator, term, log } = replica
    const nowMs = this.#time.monotonicMs()
    for (const [id, { untilMs }] of this.#holds) if (untilMs <= nowMs) this.#holds.delete(id)
    if (this.#holds.size >= holdsMax) throw new QuorateError('overloaded', 'too many backups begin at once')
    const unfinished = unfinishedIn(log)
    const { slots } = log.coordinator
    const decided = new Set(unfinished.ending.map(([, number]) => number))
    // The id is unique, because no other node leads the group in this term.
    const hold = `${coordinator} ${term} ${++this.#lastHold}`
    this.#holds.set(hold, { coordinator, term, slots, untilMs: nowMs + holdMsMax, decided })
    const ending = unfinished.ending.filter(
      ([id]) => !this.#needsAny(log.transaction(id)?.transaction, offline),
    )
    return { ...unfinished, ending, hold, slots: slotsOf(replica), isSpread: slots !== undefined }
  }

  /** Whether the transaction cannot end without one of these groups. */
  #needsAny(transaction: TransactionRow['transaction'], groups: readonly number[]): boolean {
    if (transaction === undefined || groups.length === 0) return false
    const { partitions, offsets } = transaction
    const needed = [
      ...Array.from(partitions, ([name, joinedIn]) => this.#groups.groupOf(name) ?? joinedIn),
      ...Array.from(offsets.keys(), (consumers) => this.#coordinators.numberOf(consumers)),
    ]
    return needed.some((number) => groups.includes(number))
  }

  /**
   * Releases a hold, and returns whether it has lasted until now. It has not after a change of the leader or a split, because the
   * new leader or the child does not know it.
   */
  async #releaseHere(replica: Replica, id: string, timeoutMs: number): Promise<boolean> {
    const hold = this.#holds.get(id)
    this.#holds.delete(id)
    this.#released()
    if (hold === undefined || hold.untilMs <= this.#time.monotonicMs()) return false
    await replica.confirm(timeoutMs)
    return replica.term === hold.term && replica.log.coordinator.slots === hold.slots
  }
}

function changed(): QuorateError {
  return new QuorateError(
    'leader-changed',
    'a coordinator has changed or was too slow while the backup began',
  )
}

function unfinishedIn(log: EventLog): Unfinished {
  const open: number[] = []
  const ending: [string, number][] = []
  for (const { transactionalId, transaction } of log.unfinishedTransactions()) {
    if (transaction === undefined) continue
    if (isEnding(transaction)) ending.push([transactionalId, transaction.number])
    else open.push(transaction.number)
  }
  return { index: log.appliedIndex, open, ending }
}

/** Resolves when these transactions have their markers. */
export function awaitEnded(replica: Replica, ending: Unfinished['ending'], timeoutMs: number): Promise<void> {
  const hasEnded = ([transactionalId, number]: readonly [string, number]): boolean => {
    const transaction = replica.log.transaction(transactionalId)?.transaction
    return transaction?.number !== number || !isEnding(transaction)
  }
  // The index is checked, too: while a snapshot replaces the state, the log is empty, and every transaction would seem ended.
  const { appliedIndex } = replica.log
  return replica.waitApplied(
    () => replica.log.appliedIndex >= appliedIndex && ending.every(hasEnded),
    timeoutMs,
  )
}

/**
 * Returns the rows of the consumer groups that `isWanted` accepts. They include the offsets of those `transactions` that are
 * committing.
 */
function rowsOf(
  log: EventLog,
  isWanted: (group: string) => boolean,
  transactions: Iterable<TransactionRow>,
): BackupRow[] {
  const offsets = new Map<string, BackupRow>()
  const add = (group: string, { partition, offset, leaderEpoch, metadata }: CommittedOffset): void =>
    void offsets.set(`${partition} ${group}`, {
      kind: 'offset',
      group,
      partition,
      offset,
      leaderEpoch,
      metadata,
    })
  for (const group of log.groupsWithOffsets())
    if (isWanted(group)) for (const offset of log.committedOffsets(group)) add(group, offset)
  for (const { transaction } of transactions) {
    if (transaction?.phase !== 'committing') continue
    for (const [group, ofGroup] of transaction.offsets)
      for (const offset of ofGroup.values()) add(group, offset)
  }
  return [
    ...offsets.values(),
    ...[...log.savedGroups()]
      .filter(([group]) => isWanted(group))
      .map(([group, state]): BackupRow => ({ kind: 'group', group, state: hexFromBytes(state) })),
  ]
}
