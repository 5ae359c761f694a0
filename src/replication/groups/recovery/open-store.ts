import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { CheckedBackend, type StoreBackend } from '../../tables/index.ts'
import { type LiveKeysFile, readLiveKeys, writeLiveKeys } from '../../wal/index.ts'
import type { NodeOptions, StoredStateMachine } from '../contract/index.ts'
import { clearMark, hasMark, setMark } from '../directory/index.ts'
import { DefragmentingBackend } from './defragmenting-backend.ts'
import type { AppliedPosition } from './recovery.ts'
import { adoptCopy, storePaths, undoInterruptedCopy } from './store-copy.ts'

/** Interval of the log lines about the progress of a long start. */
const progressMs = 3_000
/** Other callbacks of the event loop run after each slice of this length. */
const sliceMs = 2
/** Time limit of a stop for saving the live keys, which only make the next start faster. */
const saveMsMax = 5_000

export interface OpenedStore<Result> {
  readonly backend: CheckedBackend
  /** The stored rows below `backend`. */
  readonly rows: DefragmentingBackend
  /** The state in the store. If it is lost, only its applied index is loaded. Undefined if the store has no usable state. */
  readonly machine: StoredStateMachine<Result> | undefined
  /** The last applied entry of a damaged store that was deleted. */
  readonly discarded: AppliedPosition | undefined
  /** The mark `state-lost` is set, so another member must send the state. */
  readonly isStateLost: boolean
}

export interface StoreFacts {
  /** The mark `state-lost` is set. */
  readonly isStateLost: boolean
  /** Another voter has the state too. */
  readonly isReplicated: boolean
}

/**
 * Opens the store and loads its state. A damaged store is deleted, because snapshots and log contain the same data.
 *
 * A store of an unknown format is deleted too: its version bytes have no checksum, and may be damaged. The log and the snapshots
 * have a checksum for theirs, and still refuse the data of a newer build.
 *
 * Error `disk-full`: the migration of the store does not fit.
 */
export async function openNodeStore<Result>(
  options: NodeOptions<Result>,
  facts: StoreFacts,
): Promise<OpenedStore<Result>> {
  const store = await open(options, facts)
  // The file is valid for one start only.
  await options.disk.remove(liveKeysOf(options).path)
  return store
}

async function open<Result>(
  options: NodeOptions<Result>,
  { isStateLost, isReplicated }: StoreFacts,
): Promise<OpenedStore<Result>> {
  const { disk, dataDirectory, logger, openBackend } = options
  const { store: directory, copy, former } = storePaths(dataDirectory)
  const wasClosedCleanly = await hasMark(disk, dataDirectory, 'store-closed')
  // The mark is removed before the store is opened. The next clean close sets it again.
  if (wasClosedCleanly) await clearMark(disk, dataDirectory, 'store-closed')
  const wasCopying = await undoInterruptedCopy(options)
  const openRows = async (isClean: boolean): Promise<DefragmentingBackend> =>
    new DefragmentingBackend(await openBackend(directory, isClean), options)
  let rows: DefragmentingBackend | undefined
  let discarded: AppliedPosition | undefined
  let areSnapshotsSuspect = false
  try {
    rows = await openRows(wasClosedCleanly)
    const migrated = await options.migrateStore?.(options, rows, copy)
    if (migrated !== undefined) {
      discarded = migrated.applied
      // If the migration finds damage, the older release may have copied it into its snapshots, so the state should come from a
      // peer. Not after a crash, which can damage the stores of all members at once.
      areSnapshotsSuspect = wasClosedCleanly || wasCopying
      if (migrated.damage !== undefined) throw migrated.damage
      const old = rows
      rows = undefined
      await old.close()
      await adoptCopy(options)
      await disk.removeTree(former)
      rows = await openRows(true)
      logger.log('info', 'store-upgraded', { bytes: rows.sizeBytes().used })
    }
    const backend = new CheckedBackend(rows)
    const machine = createMachine(options, backend)
    // Such a state is not loaded, because the caller empties the store.
    if (machine === undefined || isStateLost)
      return { backend, rows, machine, discarded: undefined, isStateLost }
    discarded = { appliedIndex: machine.appliedIndex, appliedTerm: machine.appliedTerm }
    await load(options, machine, wasClosedCleanly)
    return { backend, rows, machine, discarded: undefined, isStateLost }
  } catch (error) {
    await rows?.close()
    // The store is unchanged, so the next start may trust it as much as this one.
    if (isQuorateError(error, 'disk-full') && rows !== undefined && wasClosedCleanly)
      await orLog(options, 'store-not-marked', () => setMark(disk, dataDirectory, 'store-closed'))
    if (!isQuorateError(error, 'data-damaged', 'format-unsupported')) throw error
    logger.log('error', 'store-damaged', { directory, cause: error.message })
    const needsPeer = areSnapshotsSuspect && isReplicated
    if (needsPeer) await setMark(disk, dataDirectory, 'state-lost')
    await disk.removeTree(directory)
    rows = await openRows(false)
    const backend = new CheckedBackend(rows)
    return { backend, rows, machine: undefined, discarded, isStateLost: isStateLost || needsPeer }
  }
}

/**
 * Records that the store was closed cleanly, and saves the live keys. Called at the end of a stop, after the store is closed.
 * `state` identifies the state in the store.
 *
 * A failure is only logged. Without the mark, the next start verifies the store. Without the live keys, it reads the whole store.
 */
export async function recordCleanClose<Result>(
  options: NodeOptions<Result>,
  machine: StoredStateMachine<Result>,
  state: Uint8Array | undefined,
): Promise<void> {
  const { disk, dataDirectory } = options
  await orLog(options, 'store-not-marked', () => setMark(disk, dataDirectory, 'store-closed'))
  if (state !== undefined) {
    await orLog(options, 'live-keys-not-saved', () => saveLiveKeys(options, machine, state))
  }
}

async function saveLiveKeys<Result>(
  options: NodeOptions<Result>,
  machine: StoredStateMachine<Result>,
  state: Uint8Array,
): Promise<void> {
  const { disk, time } = options
  const file = liveKeysOf(options)
  const untilMs = time.monotonicMs() + saveMsMax
  try {
    await writeLiveKeys(file, state, machine.saveKeys(), () => {
      if (time.monotonicMs() > untilMs)
        throw new QuorateError(
          'timeout',
          `saving takes more than ${saveMsMax} ms, so the next start will be slower`,
        )
    })
  } catch (error) {
    await disk.remove(file.path)
    throw error
  }
}

/** Runs `work`, and logs a failure. */
async function orLog<Result>(
  { logger }: NodeOptions<Result>,
  event: string,
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!isQuorateError(error)) throw error
    logger.log('warn', event, { cause: error.message })
  }
}

export function liveKeysOf<Result>({ disk, time, dataDirectory }: NodeOptions<Result>): LiveKeysFile {
  return { disk, time, path: `${dataDirectory}/live-keys` }
}

/** Returns undefined if an install of a snapshot was interrupted, or if this build cannot use the state. Neither is damage. */
function createMachine<Result>(
  options: NodeOptions<Result>,
  backend: StoreBackend,
): StoredStateMachine<Result> | undefined {
  try {
    return options.createMachine(backend)
  } catch (error) {
    if (!isQuorateError(error, 'data-damaged', 'format-unsupported')) throw error
    options.logger.log('warn', 'state-incomplete', { cause: error.message })
    return undefined
  }
}

/** Loads what the state machine keeps in memory. Error `data-damaged`: the store lacks something that was written to it. */
async function load<Result>(
  options: NodeOptions<Result>,
  machine: StoredStateMachine<Result>,
  wasClosedCleanly: boolean,
): Promise<void> {
  const { time, logger } = options
  if (machine.appliedIndex === 0) return
  const startMs = time.monotonicMs()
  const isSaved = wasClosedCleanly && (await loadSaved(options, machine))
  if (!isSaved) {
    let turnMs = startMs
    let loggedMs = startMs
    const slices = machine.load(wasClosedCleanly)
    let slice = slices.next()
    for (; slice.done !== true; slice = slices.next()) {
      const nowMs = time.monotonicMs()
      if (nowMs - loggedMs >= progressMs) {
        logger.log('info', 'store-loading', { rows: slice.value.read, of: slice.value.all })
        loggedMs = nowMs
      }
      if (nowMs - turnMs < sliceMs) continue
      await time.yieldTurn()
      turnMs = time.monotonicMs()
    }
    if (!slice.value) throw new QuorateError('data-damaged', 'the store lacks rows that were written to it')
  }
  for (const _ of machine.loadIndexes?.() ?? []) await time.yieldTurn()
  const ms = Math.round(time.monotonicMs() - startMs)
  logger.log('info', wasClosedCleanly ? 'store-loaded' : 'store-verified', { isSaved, ms })
}

/** Loads the live keys from their file. Returns false if it is missing, damaged or belongs to another state. */
async function loadSaved<Result>(
  options: NodeOptions<Result>,
  machine: StoredStateMachine<Result>,
): Promise<boolean> {
  const { time, logger } = options
  const file = liveKeysOf(options)
  const state = machine.storedState
  if (state === undefined || !(await file.disk.exists(file.path))) return false
  const sink = machine.beginLoadKeys()
  let turnMs = time.monotonicMs()
  const cause = await readLiveKeys(file, state, async (chunk) => {
    sink.write(chunk)
    if (time.monotonicMs() - turnMs < sliceMs) return
    await time.yieldTurn()
    turnMs = time.monotonicMs()
  })
  if (cause === undefined) sink.finish()
  else logger.log('warn', 'live-keys-unused', { path: file.path, cause })
  return cause === undefined
}
