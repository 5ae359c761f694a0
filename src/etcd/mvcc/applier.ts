import {
  afterSteps,
  compareBytes,
  crc32c,
  type ErrorCode,
  emptyBytes,
  present,
  type Steps,
  stepsOf,
  unreachable,
  utf8Encode,
} from '../../base/util/index.ts'
import type { KeyRange, Pair } from '../../replication/tables/index.ts'
import type { JobMachine } from '../jobs/index.ts'
import { accessEntryName, additionsAt, type Catalog } from './catalog.ts'
import {
  type Applied,
  type CatalogCommand,
  type CatalogTransactionCommand,
  type Command,
  type JobsWriteCommand,
  type LeaseCheckpointCommand,
  type LeaseGrantCommand,
  type LeaseRevokeCommand,
  refuse,
  type SessionStamp,
  type TransactionOperation,
  type WriteCommand,
} from './contract.ts'
import { firstOfRoot, spanSize } from './key-layers.ts'
import type { KeySpace } from './key-space.ts'
import type { LeaseDeadlines } from './lease-deadlines.ts'
import {
  attachmentKey,
  attachmentPrefix,
  encodeLease,
  type LeaseRecord,
  type LeaseTable,
  leaseKey,
} from './lease-table.ts'
import type { AppliedPosition } from './meta-row.ts'
import {
  checkOperation,
  choosePath,
  currentView,
  deletesPerSlice,
  executeDelete,
  executePut,
  executeTransaction,
  noOperationLimits,
  validatePath,
  validatePut,
} from './operations.ts'
import { boundAfter, encodeKey } from './rows.ts'
import type { Sessions } from './sessions.ts'
import { endOfSkip, revisionAfterSkip, skipEntryName } from './skipped-revisions.ts'
import { chainCounter, chainDigest, prefixRange } from './tables.ts'

type Result = Applied['result']

/** etcd's maximum. Longer leases are refused. */
export const leaseTtlSecondsMax = 9_000_000_000

export interface ApplierParts {
  /** Position of the command that is applied. */
  readonly applied: Readonly<AppliedPosition>
  readonly keys: KeySpace
  readonly leases: LeaseTable
  readonly deadlines: LeaseDeadlines
  readonly sessions: Sessions
  readonly catalog: Catalog
  readonly jobs: JobMachine
  readonly leaseTtlSecondsMin: number
}

const done: Result = { kind: 'done' }

/**
 * Applies commands to the state. All checks of a command run before its first write. So a refused command changes
 * nothing, and every replica refuses it in the same way.
 *
 * A command whose work depends on the number of stored keys returns steps: a delete, a revoke, a transaction.
 */
export class Applier {
  readonly #parts: ApplierParts
  /** Timestamp of the log entry that is being applied. */
  #timeMs = 0

  constructor(parts: ApplierParts) {
    this.#parts = parts
  }

  apply(command: Command, timeMs: number): Applied | Steps<Applied> {
    this.#timeMs = timeMs
    return afterSteps(this.#refuseOldAccess(command) ?? this.#performCommand(command), this.#chainResult)
  }

  /** Skips revisions if this is the first command after a restore from a backup, and returns whether it did. */
  skipRevisions(timeMs: number): boolean {
    const { applied, catalog, keys } = this.#parts
    if (catalog.get(skipEntryName) === undefined) return false
    const changes = [{ name: skipEntryName, value: undefined, expected: undefined }]
    this.#chain(catalog.apply({ kind: 'catalog', changes }, applied.index))
    keys.skipTo(revisionAfterSkip(keys.revision, timeMs))
    return true
  }

  readonly #chainResult = (applied: Applied): Applied => {
    this.#chain(hashOfResult(applied.result))
    return applied
  }

  /**
   * Refuses a write whose permission was checked before permissions changed. Its node then checks again and retries it, so this
   * refusal is never stored for a session. A node that does not know yet that there are users sends no version.
   */
  #refuseOldAccess({ accessVersion, write }: Command): Applied | undefined {
    const { catalog, keys } = this.#parts
    const version = catalog.get(accessEntryName)?.version ?? 0
    if (accessVersion === undefined ? version === 0 || !needsPermission(write) : version === accessVersion)
      return undefined
    const text = `permissions were checked at version ${accessVersion ?? 0}, and this is version ${version}`
    return { revision: keys.revision, result: refuse('access-changed', text) }
  }

  #performCommand({ session, write }: Command): Applied | Steps<Applied> {
    return session === undefined ? this.#perform(write) : this.#performOnce(session, write)
  }

  /** Applies a numbered request of a session once. A retry gets the stored response (pattern "Idempotent Receiver"). */
  #performOnce(stamp: SessionStamp, write: WriteCommand): Applied | Steps<Applied> {
    const { keys, leases, sessions } = this.#parts
    if (!leases.has(stamp.session)) {
      const result = refuse('session-expired', 'the lease of the session does not exist')
      return { revision: keys.revision, result }
    }
    const previous = sessions.storedResponse(stamp)
    if (previous !== undefined) {
      return 'kind' in previous ? { revision: keys.revision, result: previous } : previous
    }
    return afterSteps(this.#perform(write), (applied) => {
      // The request may have revoked the lease of its own session. Then there is no retry to keep a response for.
      if (leases.has(stamp.session)) this.#chain(sessions.keepResponse(stamp, applied))
      return applied
    })
  }

  #perform(write: WriteCommand): Applied | Steps<Applied> {
    return afterSteps(this.#execute(write), this.#commit)
  }

  readonly #commit = (result: Result): Applied => {
    const { keys } = this.#parts
    keys.commit()
    return { revision: keys.revision, result }
  }

  #execute(write: WriteCommand): Result | Steps<Result> {
    const { keys, leases } = this.#parts
    switch (write.kind) {
      case 'put':
        return (
          checkOperation(write, noOperationLimits) ??
          validatePut(keys, leases, write) ??
          executePut(keys, write)
        )
      case 'deleteRange':
        return checkOperation(write, noOperationLimits) ?? executeDelete(keys, write)
      case 'transaction':
        return checkOperation(write, noOperationLimits) ?? this.#transaction(write)
      case 'compact':
        return this.#compact(write.revision)
      case 'leaseGrant':
        return this.#grant(write)
      case 'leaseRevoke':
        return this.#revoke(write)
      case 'leaseCheckpoint':
        return this.#checkpoint(write)
      case 'catalog':
        return this.#changeCatalog(write)
      case 'catalogTransaction':
        return checkOperation(write.transaction, noOperationLimits) ?? this.#catalogTransaction(write)
      case 'jobs':
        return this.#changeJobs(write)
      default:
        return unreachable(write, 'a command has a kind')
    }
  }

  *#transaction(transaction: TransactionOperation): Steps<Result> {
    const { keys, leases } = this.#parts
    const path = yield* choosePath(currentView(keys), transaction)
    return (
      validatePath(keys, leases, transaction, path) ?? (yield* executeTransaction(keys, transaction, path))
    )
  }

  /** The additions can be checked before the transaction runs, because it does not change the catalog. */
  *#catalogTransaction({ transaction, additions }: Omit<CatalogTransactionCommand, 'kind'>): Steps<Result> {
    const { applied, catalog } = this.#parts
    const command = additionsAt(additions, applied)
    const refusal = catalog.check(command)
    if (refusal !== undefined) return refusal
    const result = yield* this.#transaction(transaction)
    if (result.kind === 'transaction' && result.succeeded) this.#chain(catalog.apply(command, applied.index))
    return result
  }

  /** The jobs are checked first, and change only after the keys have. */
  *#changeJobs({ jobs, keys }: JobsWriteCommand): Steps<Result> {
    const ofKeys: Result[] = []
    const changeKeys = (transaction: NonNullable<typeof keys>): Steps<boolean> =>
      stepsOf(
        afterSteps(
          checkOperation(transaction.transaction, noOperationLimits) ?? this.#catalogTransaction(transaction),
          (result: Result) => {
            ofKeys.push(result)
            return result.kind === 'transaction' && result.succeeded
          },
        ),
      )
    const results = yield* this.#parts.jobs.apply(jobs, this.#timeMs, keys && (() => changeKeys(keys)))
    return ofKeys[0]?.kind === 'refused' ? ofKeys[0] : { kind: 'jobs', results }
  }

  /** Raises the oldest readable revision. Each replica removes the old rows later, in `Compaction`. */
  #compact(revision: number): Result {
    const { keys } = this.#parts
    if (revision <= keys.compactRevision) {
      return refuse('revision-compacted', `revision ${revision} is not above ${keys.compactRevision}`)
    }
    if (revision > keys.revision) {
      return refuse('revision-future', `revision ${revision} is ahead of the newest, ${keys.revision}`)
    }
    keys.compactRevision = endOfSkip(keys, revision) ?? revision
    keys.digest = chainCounter(keys.digest, revision)
    return done
  }

  // ---- leases ---------------------------------------------------------------------------------------------

  #grant(command: LeaseGrantCommand): Result {
    const { leases, deadlines, keys, leaseTtlSecondsMin } = this.#parts
    const { id } = command
    if (id === 0n) return refuse('invalid-argument', 'lease 0 is none')
    if (command.ttlSeconds > leaseTtlSecondsMax) {
      return refuse(
        'lease-ttl-too-large',
        `a lease of ${command.ttlSeconds} seconds, allowed are ${leaseTtlSecondsMax}`,
      )
    }
    if (leases.has(id)) return refuse('lease-exists', 'a lease with this id exists')
    const ttlSeconds = Math.max(command.ttlSeconds, leaseTtlSecondsMin)
    const deadline = command.hasDeadline && { deadlineMs: this.#timeMs + ttlSeconds * 1000 }
    const lease: LeaseRecord = { id, ttlSeconds, remainingSeconds: 0, ...deadline }
    leases.add(lease)
    this.#chain(keys.tables.put('leases', leaseKey(id), encodeLease(lease), undefined))
    deadlines.granted(lease)
    return { kind: 'leaseGrant', id, ttlSeconds }
  }

  /** Removes the lease, its keys in byte order, its session's responses and its job workers, all in one revision. */
  *#revoke(command: LeaseRevokeCommand): Steps<Result> {
    const { leases, deadlines, keys, sessions } = this.#parts
    const { id } = command
    if (!leases.has(id)) return refuse('lease-not-found', 'no lease with this id exists')
    let listed = 0
    for (const key of this.#attachedInOrder(id)) {
      // For many keys, a search of the whole index is faster than reading their rows.
      if (listed++ === keys.directDeletesMax) {
        yield* keys.deleteMany({ first: emptyBytes, end: undefined }, id)
        break
      }
      if (keys.isAttached(key, id)) keys.delete(key)
      yield
    }
    this.#chain(Number(id & 0xffff_ffffn))
    keys.tables.deletePresent('leases', leaseKey(id))
    leases.remove(id)
    deadlines.removed(id)
    sessions.remove(id)
    yield* this.#parts.jobs.endLease(id, this.#timeMs)
    return done
  }

  /**
   * Yields the attached keys in byte order. The caller may delete them meanwhile.
   *
   * The rows of most keys have that order, so they are read in slices. The rows of keys that are longer than `spanSize` come
   * first, ordered by layer number (key-layers.ts). These keys are listed and sorted as a whole.
   */
  *#attachedInOrder(id: bigint): Generator<Uint8Array, void, void> {
    const { tables } = this.#parts.keys
    const range = prefixRange(attachmentPrefix(id))
    let first = attachmentKey(id, firstOfRoot)
    const longRows = [...tables.range('leases', { ...range, end: first })]
    const longKeys = longRows
      .map(({ value }) => value)
      .sort(compareBytes)
      .values()
    let long = longKeys.next().value
    for (;;) {
      const slice = [...tables.range('leases', { ...range, first, limit: deletesPerSlice })]
      for (const { value } of slice) {
        for (; long !== undefined && compareBytes(long, value) < 0; long = longKeys.next().value) yield long
        yield value
      }
      const last = slice[deletesPerSlice - 1]
      if (last === undefined) break
      first = boundAfter(last.key)
    }
    for (; long !== undefined; long = longKeys.next().value) yield long
  }

  attachedKeys(id: bigint): Uint8Array[] {
    const found: Uint8Array[] = []
    const { keys } = this.#parts
    for (const { value } of keys.tables.range('leases', prefixRange(attachmentPrefix(id)))) {
      if (keys.isAttached(value, id)) found.push(value)
    }
    return found
  }

  /** See `ConsistentCoreReads.leaseKeys`. The rows of long keys are in no useful order, so none of them is left out. */
  *someAttachedKeys(
    id: bigint,
    skipTo: (key: Uint8Array) => Uint8Array | undefined,
  ): Generator<Uint8Array, void, void> {
    const { keys } = this.#parts
    const { tables } = keys
    const range = prefixRange(attachmentPrefix(id))
    let first = attachmentKey(id, firstOfRoot)
    for (const { value } of tables.range('leases', { ...range, end: first }))
      if (keys.isAttached(value, id)) yield value
    for (;;) {
      const row = this.#firstAttachment(id, { ...range, first })
      if (row === undefined) return
      yield row.value
      const next = skipTo(row.value)
      if (next === undefined) return
      // The bound is cut, because the store limits the size of its keys.
      const skipped = attachmentKey(id, encodeKey(next).subarray(0, spanSize))
      first = compareBytes(skipped, row.key) > 0 ? skipped : boundAfter(row.key)
    }
  }

  #firstAttachment(id: bigint, range: KeyRange): Pair | undefined {
    const { keys } = this.#parts
    const rows = keys.tables.range('leases', keys.deferred.count === 0 ? { ...range, limit: 1 } : range)
    for (const row of rows) if (keys.isAttached(row.value, id)) return row
    return undefined
  }

  /** Skips leases that have ended since the checkpoint was proposed. A checkpoint of 0 is a renewal, which ends a deadline. */
  #checkpoint(command: LeaseCheckpointCommand): Result {
    const { leases, deadlines, keys } = this.#parts
    for (const { id, remainingSeconds } of command.leases) {
      const old = leases.get(id)
      if (old === undefined) continue
      const { ttlSeconds } = old
      const lease =
        remainingSeconds === 0
          ? { id, ttlSeconds, remainingSeconds }
          : { ...old, remainingSeconds: Math.min(remainingSeconds, ttlSeconds) }
      leases.replace(lease)
      deadlines.checkpointed(lease)
      const key = leaseKey(id)
      const row = present(keys.tables.get('leases', key), 'a lease has a row')
      this.#chain(keys.tables.put('leases', key, encodeLease(lease), row))
    }
    return done
  }

  #changeCatalog(command: CatalogCommand): Result {
    const { applied, catalog } = this.#parts
    const refusal = catalog.check(command)
    if (refusal !== undefined) return refusal
    this.#chain(catalog.apply(command, applied.index))
    return done
  }

  #chain(part: number): void {
    const { keys } = this.#parts
    keys.digest = chainDigest(keys.digest, part)
  }
}

/** Whether the write comes from a client. The writes that members propose by themselves need no permission. */
function needsPermission(write: WriteCommand): boolean {
  if (write.kind === 'leaseRevoke') return !write.expired
  return write.kind !== 'catalog' && write.kind !== 'leaseCheckpoint'
}

const codeHashes = new Map<ErrorCode, number>()

/**
 * Hash of a result for the digest. The error code is included, so replicas that refuse for different reasons get
 * different digests.
 */
function hashOfResult(result: Result): number {
  if (result.kind !== 'refused') return result.kind.length
  let hash = codeHashes.get(result.code)
  if (hash === undefined) {
    hash = crc32c(utf8Encode(result.code))
    codeHashes.set(result.code, hash)
  }
  return hash
}
