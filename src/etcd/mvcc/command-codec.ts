import {
  assert,
  ByteReader,
  ByteWriter,
  QuorateError,
  Slab,
  unreachable,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { CatalogChange } from '../../cluster/catalog/index.ts'
import { decodeJobsCommand, encodeJobsCommand } from '../codec/index.ts'
import type {
  CatalogTransactionCommand,
  Command,
  Compare,
  CompareResult,
  CompareTarget,
  Operation,
  SessionStamp,
  SortOrder,
  SortTarget,
  TransactionOperation,
  WriteCommand,
} from './contract.ts'

/**
 * Encodes commands for the log. docs/internals/formats/keys.md describes each byte.
 *   command   = u8 version | u8 kind | u8 flags (1: session, 2: access) | [session] | [access] | body of the kind
 *   session   = u64 id | varint request | varint answered below
 *   access    = varint version of the catalog entry `access`
 *   operation = u8 kind | body of the kind
 *
 * The version of a command is the cluster version that introduced its kind, and at least 3 if it has an access version. A cluster
 * proposes it only when all members know that version, because a member stops at a command that it does not know.
 * `clusterVersionMax` is the newest version that this build knows. It covers the commands of all groups.
 */
export const clusterVersionMax = 7
/** Maximum depth of nested transactions. The API refuses deeper ones. */
export const transactionDepthMax = 128

const kindCode = {
  put: 1,
  deleteRange: 2,
  transaction: 3,
  range: 4,
  compact: 5,
  leaseGrant: 6,
  leaseRevoke: 7,
  leaseCheckpoint: 8,
  catalog: 9,
  catalogTransaction: 10,
  deadlineGrant: 11,
  jobs: 12,
} as const

const sortOrders: readonly SortOrder[] = ['none', 'ascend', 'descend']
const sortTargets: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value']
const compareTargets: readonly CompareTarget[] = ['version', 'create', 'mod', 'value', 'lease']
const compareResults: readonly CompareResult[] = ['equal', 'greater', 'less', 'notEqual']

const commandFlags = { session: 1, access: 2 } as const
const putFlags = { previous: 1, ignoreValue: 2, ignoreLease: 4, lease: 8 } as const
const deleteFlags = { previous: 1 } as const
const rangeFlags = { keysOnly: 1, countOnly: 2 } as const
const catalogFlags = { value: 1, expected: 2 } as const

type CatalogTransaction = Omit<CatalogTransactionCommand, 'kind'>

// ---- encode -----------------------------------------------------------------------------------------------

/** Upper bound for the size of a put without its key and value. */
const putHeadBytes = 48
const usualBytes = 128
/** Shared memory for encoded commands. They are short-lived, because their log entry copies them. */
const slab = new Slab()

export function encodeCommand(command: Command): Uint8Array {
  const writer = new ByteWriter(slab.take(expectedBytes(command.write)))
  const { session, accessVersion, write } = command
  const kind = kindCode[write.kind === 'leaseGrant' && write.hasDeadline ? 'deadlineGrant' : write.kind]
  const flags =
    (session === undefined ? 0 : commandFlags.session) |
    (accessVersion === undefined ? 0 : commandFlags.access)
  writer.u8(versionOf(kind, flags))
  writer.u8(kind)
  writer.u8(flags)
  if (session !== undefined) {
    writer.u64(session.session)
    writer.varint(session.request)
    writer.varint(session.answeredBelow)
  }
  if (accessVersion !== undefined) writer.varint(accessVersion)
  encodeWrite(writer, write)
  return writer.view()
}

/** Returns the cluster version that introduced commands with this kind and these flags. */
function versionOf(kind: number, flags: number): number {
  if (kind === kindCode.jobs) return 7
  if (kind === kindCode.deadlineGrant) return 6
  if ((flags & commandFlags.access) !== 0) return 3
  return kind === kindCode.catalog || kind === kindCode.catalogTransaction ? 2 : 1
}

function expectedBytes(write: WriteCommand): number {
  return write.kind === 'put' ? putHeadBytes + write.key.length + write.value.length : usualBytes
}

function encodeWrite(writer: ByteWriter, write: WriteCommand): void {
  switch (write.kind) {
    case 'put':
    case 'deleteRange':
    case 'transaction':
      encodeOperationBody(writer, write)
      return
    case 'compact':
      writeSigned(writer, write.revision)
      return
    case 'leaseGrant':
      writer.u64(write.id)
      writeSigned(writer, write.ttlSeconds)
      return
    case 'leaseRevoke':
      writer.u64(write.id)
      writer.u8(write.expired ? 1 : 0)
      return
    case 'leaseCheckpoint':
      writer.varint(write.leases.length)
      for (const lease of write.leases) {
        writer.u64(lease.id)
        writer.varint(lease.remainingSeconds)
      }
      return
    case 'catalog':
      writer.varint(write.changes.length)
      for (const change of write.changes) encodeCatalogChange(writer, change)
      return
    case 'catalogTransaction':
      encodeCatalogTransaction(writer, write)
      return
    case 'jobs':
      writer.sized(encodeJobsCommand(write.jobs))
      writer.u8(write.keys === undefined ? 0 : 1)
      if (write.keys !== undefined) encodeCatalogTransaction(writer, write.keys)
      return
    default:
      unreachable(write, 'a command has a kind')
  }
}

function encodeCatalogTransaction(writer: ByteWriter, { additions, transaction }: CatalogTransaction): void {
  writer.varint(additions.length)
  for (const { prefix, value } of additions) {
    assert(prefix.isWellFormed(), 'the name of a catalog entry can be written as UTF-8')
    writer.sized(utf8Encode(prefix))
    writer.sized(value)
  }
  encodeOperationBody(writer, transaction)
}

function encodeCatalogChange(writer: ByteWriter, { name, value, expected }: CatalogChange): void {
  assert(name.isWellFormed(), 'the name of a catalog entry can be written as UTF-8')
  writer.u8(
    (value === undefined ? 0 : catalogFlags.value) | (expected === undefined ? 0 : catalogFlags.expected),
  )
  writer.sized(utf8Encode(name))
  if (expected !== undefined) writer.varint(expected)
  if (value !== undefined) writer.sized(value)
}

function encodeOperation(writer: ByteWriter, operation: Operation): void {
  writer.u8(kindCode[operation.kind])
  encodeOperationBody(writer, operation)
}

function encodeOperationBody(writer: ByteWriter, operation: Operation): void {
  switch (operation.kind) {
    case 'put': {
      const { previous, ignoreValue, ignoreLease, lease } = operation
      writer.u8(
        (previous ? putFlags.previous : 0) |
          (ignoreValue ? putFlags.ignoreValue : 0) |
          (ignoreLease ? putFlags.ignoreLease : 0) |
          (lease === 0n ? 0 : putFlags.lease),
      )
      if (lease !== 0n) writer.u64(lease)
      writer.sized(operation.key)
      writer.sized(operation.value)
      return
    }
    case 'deleteRange':
      writer.u8(operation.previous ? deleteFlags.previous : 0)
      writer.sized(operation.key)
      writer.sized(operation.rangeEnd)
      return
    case 'range':
      writer.u8(
        (operation.keysOnly ? rangeFlags.keysOnly : 0) | (operation.countOnly ? rangeFlags.countOnly : 0),
      )
      writer.sized(operation.key)
      writer.sized(operation.rangeEnd)
      writer.u8(sortOrders.indexOf(operation.sortOrder))
      writer.u8(sortTargets.indexOf(operation.sortTarget))
      writeSigned(writer, operation.limit)
      writeSigned(writer, operation.revision)
      writeSigned(writer, operation.modRevisionMin)
      writeSigned(writer, operation.modRevisionMax)
      writeSigned(writer, operation.createRevisionMin)
      writeSigned(writer, operation.createRevisionMax)
      return
    case 'transaction':
      writer.varint(operation.compare.length)
      for (const compare of operation.compare) encodeCompare(writer, compare)
      writer.varint(operation.success.length)
      for (const inner of operation.success) encodeOperation(writer, inner)
      writer.varint(operation.failure.length)
      for (const inner of operation.failure) encodeOperation(writer, inner)
      return
    default:
      unreachable(operation, 'an operation has a kind')
  }
}

function encodeCompare(writer: ByteWriter, compare: Compare): void {
  writer.u8(compareTargets.indexOf(compare.target))
  writer.u8(compareResults.indexOf(compare.result))
  writer.sized(compare.key)
  writer.sized(compare.rangeEnd)
  if (compare.target === 'value') writer.sized(compare.value)
  else if (compare.target === 'lease') writer.u64(compare.lease)
  else writeSigned(writer, compare.number)
}

/** Writes a number that may be negative, because clients can send any number: u8 sign | varint amount. */
function writeSigned(writer: ByteWriter, value: number): void {
  writer.u8(value < 0 ? 1 : 0)
  writer.varint(Math.abs(value))
}

// ---- decode -----------------------------------------------------------------------------------------------

/**
 * Decodes a command. Keys and values share the memory of `bytes`.
 * Errors: `format-unsupported` for an unknown version, kind or flag; `frame-malformed`.
 */
export function decodeCommand(bytes: Uint8Array): Command {
  const reader = new ByteReader(bytes)
  const version = reader.u8()
  if (version < 1 || version > clusterVersionMax) {
    throw new QuorateError(
      'format-unsupported',
      `a command has version ${version}, supported are 1 to ${clusterVersionMax}`,
    )
  }
  const kind = reader.u8()
  const flags = readFlags(reader, 3, 'a command')
  if (version !== versionOf(kind, flags)) {
    const form = `the kind ${kind} and the flags ${flags}, which belong to version ${versionOf(kind, flags)}`
    throw new QuorateError('format-unsupported', `a command of version ${version} has ${form}`)
  }
  const session = (flags & commandFlags.session) === 0 ? undefined : readSession(reader)
  const accessVersion = (flags & commandFlags.access) === 0 ? undefined : reader.varint()
  const write = decodeWrite(reader, kind)
  reader.finish('a command')
  return accessVersion === undefined ? { session, write } : { session, accessVersion, write }
}

/** Returns the cluster version that a member must know to apply the command. */
export function versionOfCommand(encoded: Uint8Array): number {
  return new ByteReader(encoded).u8()
}

function readSession(reader: ByteReader): SessionStamp {
  return { session: reader.u64(), request: reader.varint(), answeredBelow: reader.varint() }
}

function decodeWrite(reader: ByteReader, kind: number): WriteCommand {
  switch (kind) {
    case kindCode.compact:
      return { kind: 'compact', revision: readSigned(reader) }
    case kindCode.leaseGrant:
      return { kind: 'leaseGrant', id: reader.u64(), ttlSeconds: readSigned(reader) }
    case kindCode.deadlineGrant:
      return { kind: 'leaseGrant', id: reader.u64(), ttlSeconds: readSigned(reader), hasDeadline: true }
    case kindCode.leaseRevoke:
      return { kind: 'leaseRevoke', id: reader.u64(), expired: readFlags(reader, 1, 'a revoke') === 1 }
    case kindCode.leaseCheckpoint:
      return {
        kind: 'leaseCheckpoint',
        leases: readList(reader, () => ({ id: reader.u64(), remainingSeconds: reader.varint() })),
      }
    case kindCode.catalog:
      return { kind: 'catalog', changes: readList(reader, () => decodeCatalogChange(reader)) }
    case kindCode.catalogTransaction:
      return { kind: 'catalogTransaction', ...decodeCatalogTransaction(reader) }
    case kindCode.jobs: {
      const jobs = decodeJobsCommand(reader.sized())
      const hasKeys = readFlags(reader, 1, 'a command of jobs') === 1
      return { kind: 'jobs', jobs, keys: hasKeys ? decodeCatalogTransaction(reader) : undefined }
    }
    default: {
      const operation = decodeOperationBody(reader, kind, 1)
      if (operation.kind !== 'range') return operation
      throw new QuorateError('frame-malformed', 'a range is not a command')
    }
  }
}

function decodeCatalogTransaction(reader: ByteReader): CatalogTransaction {
  const additions = readList(reader, () => ({ prefix: readEntryName(reader), value: reader.sized() }))
  return { additions, transaction: decodeTransaction(reader, 1) }
}

function decodeCatalogChange(reader: ByteReader): CatalogChange {
  const flags = readFlags(reader, 3, 'a catalog change')
  const name = readEntryName(reader)
  const expected = (flags & catalogFlags.expected) === 0 ? undefined : reader.varint()
  const value = (flags & catalogFlags.value) === 0 ? undefined : reader.sized()
  return { name, value, expected }
}

function readEntryName(reader: ByteReader): string {
  const name = utf8Decode(reader.sized())
  if (name !== undefined) return name
  throw new QuorateError('frame-malformed', 'the name of a catalog entry is not UTF-8')
}

function decodeOperationBody(reader: ByteReader, kind: number, depth: number): Operation {
  switch (kind) {
    case kindCode.put: {
      const flags = readFlags(reader, 15, 'a put')
      const lease = (flags & putFlags.lease) === 0 ? 0n : reader.u64()
      return {
        kind: 'put',
        key: reader.sized(),
        value: reader.sized(),
        lease,
        previous: (flags & putFlags.previous) !== 0,
        ignoreValue: (flags & putFlags.ignoreValue) !== 0,
        ignoreLease: (flags & putFlags.ignoreLease) !== 0,
      }
    }
    case kindCode.deleteRange: {
      const flags = readFlags(reader, deleteFlags.previous, 'a delete')
      return { kind: 'deleteRange', key: reader.sized(), rangeEnd: reader.sized(), previous: flags !== 0 }
    }
    case kindCode.range: {
      const flags = readFlags(reader, 3, 'a range')
      return {
        kind: 'range',
        key: reader.sized(),
        rangeEnd: reader.sized(),
        sortOrder: readName(reader, sortOrders, 'sort order'),
        sortTarget: readName(reader, sortTargets, 'sort target'),
        limit: readSigned(reader),
        revision: readSigned(reader),
        modRevisionMin: readSigned(reader),
        modRevisionMax: readSigned(reader),
        createRevisionMin: readSigned(reader),
        createRevisionMax: readSigned(reader),
        keysOnly: (flags & rangeFlags.keysOnly) !== 0,
        countOnly: (flags & rangeFlags.countOnly) !== 0,
      }
    }
    case kindCode.transaction:
      return decodeTransaction(reader, depth)
    default:
      throw new QuorateError('format-unsupported', `a command or operation has the unknown kind ${kind}`)
  }
}

function decodeTransaction(reader: ByteReader, depth: number): TransactionOperation {
  if (depth > transactionDepthMax) {
    throw new QuorateError(
      'frame-malformed',
      `a transaction is nested more than ${transactionDepthMax} levels deep`,
    )
  }
  const readOperation = (): Operation => decodeOperationBody(reader, reader.u8(), depth + 1)
  return {
    kind: 'transaction',
    compare: readList(reader, () => decodeCompare(reader)),
    success: readList(reader, readOperation),
    failure: readList(reader, readOperation),
  }
}

const noBytes = new Uint8Array(0)

function decodeCompare(reader: ByteReader): Compare {
  const target = readName(reader, compareTargets, 'compare target')
  const result = readName(reader, compareResults, 'compare result')
  const key = reader.sized()
  const rangeEnd = reader.sized()
  const value = target === 'value' ? reader.sized() : noBytes
  const lease = target === 'lease' ? reader.u64() : 0n
  const number = target === 'value' || target === 'lease' ? 0 : readSigned(reader)
  return { target, result, key, rangeEnd, value, lease, number }
}

function readSigned(reader: ByteReader): number {
  const isNegative = readFlags(reader, 1, 'a sign') === 1
  const amount = reader.varint()
  if (isNegative && amount === 0)
    throw new QuorateError('frame-malformed', 'a number is encoded as minus zero')
  return isNegative ? -amount : amount
}

/**
 * Reads a list. Its count is checked first, because each element needs at least one byte. So a false count allocates
 * nothing.
 */
function readList<T>(reader: ByteReader, readElement: () => T): T[] {
  const count = reader.varint()
  if (count > reader.remaining) {
    throw new QuorateError('frame-malformed', `a list of ${count} cannot fit into ${reader.remaining} bytes`)
  }
  const list: T[] = []
  for (let i = 0; i < count; i++) list.push(readElement())
  return list
}

function readName<T>(reader: ByteReader, names: readonly T[], what: string): T {
  const code = reader.u8()
  const name = names[code]
  if (name === undefined) throw new QuorateError('format-unsupported', `unknown ${what}: ${code}`)
  return name
}

function readFlags(reader: ByteReader, known: number, what: string): number {
  const flags = reader.u8()
  if ((flags & ~known) !== 0)
    throw new QuorateError('format-unsupported', `${what} has unknown flags: ${flags}`)
  return flags
}
