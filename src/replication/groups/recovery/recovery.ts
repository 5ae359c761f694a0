import type { Logger } from '../../../base/io/index.ts'
import { assert, isQuorateError, noNode, QuorateError } from '../../../base/util/index.ts'
import type { Configuration, Entry, EntryId, RaftRestore, SnapshotMetadata } from '../../raft/index.ts'
import type { RecoveredGroup, SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import type { FlushLimits, StateBackend, StateMachine } from '../contract/index.ts'
import { loadSnapshot, type Seed } from '../snapshots/index.ts'

export interface RecoveryOptions<Machine extends StateMachine<unknown>> {
  readonly group: number
  readonly log: WriteAheadLog
  readonly snapshots: SnapshotStore
  readonly backend: StateBackend | undefined
  /** The backend contains the state. Otherwise the state is rebuilt from the newest snapshot and the log. */
  readonly isStored: boolean
  /** The state in the store. Undefined if there is none that can be used. */
  readonly machine: Machine | undefined
  readonly logger: Logger
  readonly limits: FlushLimits
  /**
   * The state was found wrong before this start. The result then has an empty state machine, and `applied` is the base of the
   * log.
   */
  readonly isStateLost: boolean
  /**
   * Called if the state cannot be rebuilt. If this resolves, the start goes on as with a lost state. Default: the start is
   * refused.
   */
  readonly stateDamaged?: (cause: QuorateError) => Promise<void>
  /** The last applied entry of a damaged store that was deleted. The log must still contain it. */
  readonly discarded: AppliedPosition | undefined
  /** The configuration before the first entry of the log. */
  readonly bootstrap: Configuration
  /** The state of a new child. It takes the place of a snapshot, if there is none. */
  readonly seed?: Seed | undefined
  /** An empty state. */
  createMachine(): Machine
}

/** The last applied entry of a state. */
export interface AppliedPosition {
  readonly appliedIndex: number
  readonly appliedTerm: number
}

export interface Recovered<Machine extends StateMachine<unknown>> {
  readonly machine: Machine
  readonly restore: RaftRestore
  readonly applied: EntryId
  /** Another member must send the state. */
  readonly isStateLost: boolean
}

const readBytesMax = 4 * 1024 * 1024
const noEnd: EntryId = { index: 0, term: 0, chain: 0 }

/**
 * Restores a group from its log, its store and its snapshots, so that the state and the log fit together.
 *
 * 1. The store is used if the log continues it.
 * 2. Otherwise the state is rebuilt from the newest intact snapshot, and the log from there. That also happens if only a later
 *    snapshot has the members, because state and members must be of the same index.
 * 3. If the state is lost, neither store nor snapshots may be used. The group starts without a state, and requests one from its
 *    leader. The log is not changed. The same happens if the state cannot be rebuilt and `stateDamaged` agrees.
 *
 * No acknowledged entry is missing: it is in the log, or in a snapshot that was durable before the log released it. Every entry
 * that the store has applied was durable in the log before. If the log lacks it, more was lost than a crash can cause. Then the
 * start is refused with `data-damaged`, unless the log has a `lostEnd`.
 */
export async function recoverGroup<Machine extends StateMachine<unknown>>(
  options: RecoveryOptions<Machine>,
): Promise<Recovered<Machine>> {
  const { log, group, stateDamaged } = options
  // A copy, because loading a damaged snapshot removes it from the list. Its header may still have the configuration.
  const marks = options.snapshots.list().map(({ mark }) => mark)
  if (options.seed !== undefined) marks.push(options.seed.mark)
  let { isStateLost } = options
  let onDisk = log.recovered.find((candidate) => candidate.group === group) ?? emptyGroup(group)
  let machine = options.machine ?? (await newMachine(options))
  for (const state of options.discarded === undefined ? [machine] : [machine, options.discarded]) {
    if ((await appliedEnd(options, onDisk, state)) === undefined) checkNothingLost(options, onDisk, state)
  }
  if (options.isStateLost) machine = await newMachine(options)
  let applied = await appliedAtStart(options, onDisk, machine)
  if (applied === undefined || (!options.isStateLost && isBeforeMembers(options, onDisk, applied))) {
    if (options.isStored) {
      const { appliedIndex } = machine
      const { base, end } = onDisk
      options.logger.log('warn', 'state-rebuild', {
        applied: appliedIndex,
        logBase: base.index,
        logEnd: end.index,
      })
    }
    try {
      const rebuilt = await rebuild(options, onDisk)
      machine = rebuilt.machine
      applied = rebuilt.applied
    } catch (error) {
      if (stateDamaged === undefined || !isQuorateError(error, 'data-damaged')) throw error
      await stateDamaged(error)
      isStateLost = true
      machine = await newMachine(options)
      applied = onDisk.base
    }
    if (!(await hasEntry(options, onDisk, applied))) {
      // A crash interrupted an install between the durable state and the reset of the log. The snapshot is committed, so its term
      // existed. The node has not voted in that term, because a vote is durable before it is sent.
      const { hardState } = onDisk
      const isKnown = applied.term <= hardState.term
      const raised = isKnown ? hardState : { ...hardState, term: applied.term, vote: noNode }
      await log.reset(group, applied, raised)
      onDisk = { ...onDisk, hardState: raised, base: applied, end: applied, configurations: [] }
    }
  }
  const { hardState, base, end, endBeforeCut } = onDisk
  // Raft needs the last applied entry and all later ones in memory, because it may still cut uncommitted ones. Without a state,
  // the last committed entry takes the place of the applied one.
  const known = isStateLost ? Math.min(hardState.commit, end.index) : applied.index
  const recent = await readAll(options, Math.max(known, base.index + 1), end.index + 1)
  const start = startConfigurations({ ...options, isStateLost }, marks, onDisk)
  const configurations = [...start, ...onDisk.configurations]
  const restore = {
    hardState,
    base,
    end,
    endBeforeCut,
    recent,
    configurations,
    applied: applied.index,
    droppedEnd: onDisk.tombstone?.end,
    lostEnd: onDisk.lostEnd,
  }
  return { machine, restore, applied, isStateLost }
}

/** Returns the last applied entry of `machine`. Undefined if the state must be rebuilt. */
async function appliedAtStart<Machine extends StateMachine<unknown>>(
  options: RecoveryOptions<Machine>,
  onDisk: RecoveredGroup,
  machine: Machine,
): Promise<EntryId | undefined> {
  if (options.isStateLost) return onDisk.base
  if (options.seed !== undefined) return undefined
  if (!options.isStored && options.snapshots.list().length > 0) return undefined
  return await appliedEnd(options, onDisk, machine)
}

function emptyGroup(group: number): RecoveredGroup {
  const hardState = { term: 0, vote: 0n, commit: 0 }
  return { group, hardState, base: noEnd, end: noEnd, endBeforeCut: undefined, configurations: [] }
}

async function newMachine<Machine extends StateMachine<unknown>>({
  backend,
  createMachine,
}: RecoveryOptions<Machine>): Promise<Machine> {
  await backend?.clear()
  return createMachine()
}

/** Returns the last applied entry of a state. Undefined if the log does not contain it. */
async function appliedEnd<Machine extends StateMachine<unknown>>(
  { log, group }: RecoveryOptions<Machine>,
  onDisk: RecoveredGroup,
  { appliedIndex, appliedTerm }: AppliedPosition,
): Promise<EntryId | undefined> {
  if (appliedIndex === onDisk.base.index) return onDisk.base
  if (appliedIndex < onDisk.base.index || appliedIndex > onDisk.end.index) return undefined
  const { entries } = await log.read(group, appliedIndex, appliedIndex + 1, readBytesMax)
  const entry = entries[0]
  assert(entry?.index === appliedIndex, 'the log holds every index between its ends')
  return entry.term === appliedTerm ? { index: entry.index, term: entry.term, chain: entry.chain } : undefined
}

/**
 * Refuses a log that lacks the last applied entry of the store. That is valid only if a snapshot ends at that entry: then a crash
 * interrupted an install between the durable state and the reset of the log.
 */
function checkNothingLost<Machine extends StateMachine<unknown>>(
  { snapshots }: RecoveryOptions<Machine>,
  { base, end, lostEnd }: RecoveredGroup,
  { appliedIndex, appliedTerm }: AppliedPosition,
): void {
  // A log that knows of its loss gets the entries back from the leader.
  if (appliedIndex < base.index || lostEnd !== undefined) return
  if (snapshots.list().some(({ mark }) => mark.end.index === appliedIndex && mark.end.term === appliedTerm))
    return
  throw new QuorateError(
    'data-damaged',
    `the store has applied the entry at index ${appliedIndex} of term ${appliedTerm}, but the log, which ends at index ` +
      `${end.index}, does not contain that entry. So committed entries are missing. Remove this member and add it again ` +
      'with an empty data directory.',
  )
}

/** Whether the log contains `applied`, or begins right after it. */
async function hasEntry<Machine extends StateMachine<unknown>>(
  { log, group }: RecoveryOptions<Machine>,
  { base, end }: RecoveredGroup,
  applied: EntryId,
): Promise<boolean> {
  if (applied.index > end.index) return false
  if (applied.index === base.index) return applied.chain === base.chain
  const { entries } = await log.read(group, applied.index, applied.index + 1, readBytesMax)
  return entries[0]?.term === applied.term && entries[0].chain === applied.chain
}

/**
 * Loads the newest intact snapshot. Without one, the log must start at its first entry. Each attempt gets a new state machine,
 * because damage is found only after the chunks before it were loaded.
 */
async function rebuild<Machine extends StateMachine<unknown>>(
  options: RecoveryOptions<Machine>,
  onDisk: RecoveredGroup,
): Promise<Pick<Recovered<Machine>, 'machine' | 'applied'>> {
  const { snapshots, logger, seed } = options
  // A copy, because loading a damaged snapshot removes it from the list.
  for (const file of [...snapshots.list()]) {
    if (file.mark.end.index < onDisk.base.index) break
    const machine = await newMachine(options)
    try {
      await loadSnapshot({ ...options, machine }, file)
      logger.log('info', 'state-from-snapshot', { index: file.mark.end.index, path: file.path })
      return { machine, applied: file.mark.end }
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      logger.log('error', 'snapshot-damaged', { path: file.path, cause: error.message })
    }
  }
  if (seed !== undefined) {
    const machine = await newMachine(options)
    seed.handOver(machine)
    return { machine, applied: seed.mark.end }
  }
  if (onDisk.base.index === 0) return { machine: await newMachine(options), applied: noEnd }
  throw new QuorateError(
    'data-damaged',
    `the state must be rebuilt, but the log begins at index ${onDisk.base.index + 1} and no intact snapshot reaches that ` +
      'index. Remove this member and add it again with an empty data directory.',
  )
}

async function readAll<Machine extends StateMachine<unknown>>(
  { log, group }: RecoveryOptions<Machine>,
  first: number,
  end: number,
): Promise<Entry[]> {
  const all: Entry[] = []
  for (let next = first; next < end;) {
    const { entries } = await log.read(group, next, end, readBytesMax)
    assert(entries.length > 0, 'a read inside the log returns at least one entry')
    for (const entry of entries) all.push(entry)
    next += entries.length
  }
  return all
}

/** Whether only a snapshot after `applied` has the members, because the snapshot at the base of the log is damaged. */
function isBeforeMembers<Machine extends StateMachine<unknown>>(
  { snapshots }: RecoveryOptions<Machine>,
  { base, configurations }: RecoveredGroup,
  applied: EntryId,
): boolean {
  const known = snapshots.list().map(({ mark }) => mark.configurationIndex)
  if (base.index === 0 || known.length === 0) return false
  return Math.min(...known, ...configurations.map(({ index }) => index)) > applied.index
}

/** Returns the configuration at the base of the log. The log itself has only later ones. */
function startConfigurations(
  { group, isStateLost, bootstrap }: Pick<RecoveryOptions<never>, 'group' | 'isStateLost' | 'bootstrap'>,
  marks: readonly SnapshotMetadata[],
  onDisk: RecoveredGroup,
): { index: number; configuration: Configuration }[] {
  const known = marks
    .map(({ configurationIndex: index, configuration }) => ({ index, configuration }))
    .sort((left, right) => right.index - left.index)
  const atBase = known.find(({ index }) => index <= onDisk.base.index)
  if (atBase !== undefined) return [atBase]
  if (onDisk.base.index === 0) return [{ index: 0, configuration: bootstrap }]
  // The snapshot at the base is damaged. A newer one has a committed configuration, so no earlier one can come back. If the log
  // leads up to it, the first configuration in the log is used for the base, so that the configurations stay in their order.
  const oldest = known.at(-1)
  if (oldest !== undefined) {
    const { configuration } = onDisk.configurations.find(({ index }) => index <= oldest.index) ?? oldest
    return [{ index: onDisk.base.index, configuration }]
  }
  // The configuration will come with the new state. Only group 0 needs it earlier, for the addresses of the members.
  if (isStateLost && group !== 0) return [{ index: 0, configuration: { ...bootstrap, voters: [] } }]
  throw new QuorateError(
    'data-damaged',
    'neither a snapshot nor the log contains the members. Remove this member and add it again with an empty data directory.',
  )
}
