import {
  allocateMemory,
  ByteReader,
  ByteWriter,
  QuorateError,
  unreachable,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type {
  Append,
  CommittedOffset,
  EventCommand,
  Hold,
  Mark,
  ProducerEpoch,
  RestoreCommand,
  Settings,
  TransactionCommand,
  TransactionPartition,
  Trim,
} from './contract.ts'

/**
 * Encodes commands of partition groups for the log. docs/internals/formats/topics.md describes each byte.
 *   command = u8 version (1) | u8 kind | body of the kind
 *   append  = varint count | head of each append | batch of each append
 *   deliver = text previous | text name | append
 *
 * All heads come before all batches, so one checksum covers everything that the checksums of the batches do not.
 */
export const commandVersion = 1

const kindCode = {
  append: 1,
  trim: 2,
  drop: 3,
  commitOffsets: 4,
  deleteOffsets: 5,
  saveGroup: 6,
  reserveProducerIds: 7,
  initProducer: 8,
  joinTransaction: 9,
  addOffsets: 10,
  endTransaction: 11,
  expireTransaction: 12,
  completeTransaction: 13,
  mark: 14,
  saveShare: 15,
  deliver: 16,
  expireOffsets: 17,
  grantProducerIds: 18,
  stageOffsets: 19,
  settleOffsets: 20,
  completeSettled: 21,
  split: 22,
  configure: 23,
  appendKeeping: 24,
  restore: 25,
  hold: 26,
  release: 27,
} as const

/** Upper bound for the size of an append without its batch. */
const appendHeadBytes = 80
const shortTextLength = 64

// ---- encode -----------------------------------------------------------------------------------------------

/** The buffer of the result has `spaceBytes` unused bytes before it. */
export function encodeEventCommand(command: EventCommand, spaceBytes = 0): Uint8Array {
  const writer = new ByteWriter(allocateMemory(spaceBytes + expectedBytes(command)))
  writer.skip(spaceBytes)
  writer.u8(commandVersion)
  writer.u8(kindCodeOf(command))
  switch (command.kind) {
    case 'append':
      if (command.producersMax !== undefined) writer.varint(command.producersMax)
      writeAppends(writer, command.appends)
      break
    case 'deliver':
      writeText(writer, command.previous)
      writeText(writer, command.name)
      writeAppends(writer, command.appends)
      break
    case 'restore':
      writeRestore(writer, command)
      break
    case 'trim':
      writer.varint(command.trims.length)
      for (const { partition, startOffset } of command.trims) {
        writeText(writer, partition)
        writer.varint(startOffset)
      }
      break
    case 'drop':
      writeTexts(writer, command.partitions)
      break
    case 'commitOffsets':
      writeText(writer, command.group)
      writer.varint(command.offsets.length)
      for (const offset of command.offsets) writeOffset(writer, offset)
      break
    case 'deleteOffsets':
      writeText(writer, command.group)
      writer.u8(command.partitions === undefined ? 0 : 1)
      if (command.partitions !== undefined) writeTexts(writer, command.partitions)
      break
    case 'expireOffsets':
      writeText(writer, command.group)
      writer.varint(command.unusedMs)
      break
    case 'saveGroup':
      writeText(writer, command.group)
      writer.u8(command.state === undefined ? 0 : 1)
      if (command.state !== undefined) writer.sized(command.state)
      break
    case 'saveShare':
      writeText(writer, command.partition)
      writeText(writer, command.group)
      writer.varint(command.version)
      writer.u8(command.state === undefined ? 0 : 1)
      if (command.state !== undefined) writer.sized(command.state)
      break
    case 'reserveProducerIds':
      writer.varint(command.count)
      break
    case 'grantProducerIds':
      writer.varint(command.first)
      writer.varint(command.count)
      break
    case 'stageOffsets':
    case 'settleOffsets':
      writeStaging(writer, command)
      break
    case 'configure':
      writeSettings(writer, command)
      writer.varint(command.replaces)
      break
    case 'hold':
      writeHold(writer, command)
      break
    case 'release':
      writeTexts(writer, command.holds)
      break
    case 'split':
      writer.varint(command.child)
      writeTexts(writer, command.partitions)
      writer.varint(command.slots.length)
      for (const slot of command.slots) writer.varint(slot)
      break
    case 'mark':
      writer.varint(command.marks.length)
      for (const mark of command.marks) writeMark(writer, mark)
      break
    default:
      writeTransactionCommand(writer, command)
  }
  return writer.view().subarray(spaceBytes)
}

function expectedBytes(command: EventCommand): number {
  if (command.kind === 'restore') return 256 + 24 * command.aborted.length + command.batches.length
  if (command.kind !== 'append' && command.kind !== 'deliver') return 256
  let bytes = 16
  for (const { batch } of command.appends) bytes += appendHeadBytes + batch.length
  return bytes
}

function kindCodeOf(command: EventCommand): number {
  if (command.kind === 'append' && command.producersMax !== undefined) return kindCode.appendKeeping
  if (command.kind === 'completeTransaction' && command.hasSettled === true) return kindCode.completeSettled
  return kindCode[command.kind]
}

function writeAppends(writer: ByteWriter, appends: readonly Append[]): void {
  writer.varint(appends.length)
  for (const append of appends) {
    const { partition, batch, segmentBytesMax, segmentMsMax, transaction, anySequence } = append
    writeText(writer, partition)
    writer.varint(segmentBytesMax)
    writer.varint(segmentMsMax ?? 0)
    writer.varint(transaction ?? 0)
    writer.u8(anySequence === true ? 1 : 0)
    writer.varint(batch.length)
  }
  for (const { batch } of appends) writer.raw(batch)
}

function writeRestore(writer: ByteWriter, command: RestoreCommand): void {
  writeText(writer, command.partition)
  writer.varint(command.after)
  writer.varint(command.startOffset)
  writer.varint(command.segmentBytesMax)
  writer.varint(command.aborted.length)
  for (const { producerId, firstOffset, lastOffset } of command.aborted) {
    writer.varint(producerId)
    writer.varint(firstOffset)
    writer.varint(lastOffset)
  }
  writer.sized(command.batches)
}

export function writeText(writer: ByteWriter, text: string): void {
  if (!isShortAscii(text)) {
    writer.sized(utf8Encode(text))
    return
  }
  writer.varint(text.length)
  for (let i = 0; i < text.length; i++) writer.u8(text.charCodeAt(i))
}

/** Partition names are short ASCII texts. For such texts, a loop takes a fraction of the time of the native encoder. */
function isShortAscii(text: string): boolean {
  if (text.length > shortTextLength) return false
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= 0x80) return false
  return true
}

export function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.varint(texts.length)
  for (const text of texts) writeText(writer, text)
}

export function writeOffset(writer: ByteWriter, offset: CommittedOffset): void {
  writeText(writer, offset.partition)
  writer.varint(offset.offset)
  writer.varint(offset.leaderEpoch + 1)
  writeText(writer, offset.metadata)
}

export function writeProducer(writer: ByteWriter, { id, epoch }: ProducerEpoch): void {
  writer.varint(id)
  writer.varint(epoch)
}

export function writeSettings(writer: ByteWriter, { name, version, configuration }: Settings): void {
  writeText(writer, name)
  writer.varint(version)
  writer.u8(configuration === undefined ? 0 : 1)
  if (configuration === undefined) return
  const pairs = Object.entries(configuration)
  writer.varint(pairs.length)
  for (const text of pairs.flat()) writeText(writer, text)
}

export function writeHold(writer: ByteWriter, { id, topics, sinceMs, compactableBeforeMs }: Hold): void {
  writeText(writer, id)
  writeTexts(writer, topics)
  writer.varint(sinceMs)
  writer.varint(compactableBeforeMs)
}

function writeMark(writer: ByteWriter, mark: Mark): void {
  writeText(writer, mark.partition)
  writer.varint(mark.transaction)
  writer.u8(mark.isCommitted ? 1 : 0)
  writeProducer(writer, mark.producer)
  writer.varint(mark.coordinatorEpoch)
}

function writeStaging(
  writer: ByteWriter,
  command: Extract<EventCommand, { kind: 'stageOffsets' | 'settleOffsets' }>,
): void {
  writeText(writer, command.group)
  writeText(writer, command.transactionalId)
  writer.varint(command.transaction)
  if (command.kind === 'settleOffsets') {
    writer.u8(command.isCommitted ? 1 : 0)
    return
  }
  writer.varint(command.term)
  writer.varint(command.offsets.length)
  for (const offset of command.offsets) writeOffset(writer, offset)
}

function writeTransactionCommand(writer: ByteWriter, command: TransactionCommand): void {
  writeText(writer, command.transactionalId)
  writer.varint(command.term ?? 0)
  switch (command.kind) {
    case 'initProducer':
      writer.varint(command.timeoutMs)
      writer.u8(command.known === undefined ? 0 : 1)
      if (command.known !== undefined) writeProducer(writer, command.known)
      break
    case 'joinTransaction':
      writeProducer(writer, command.producer)
      writer.u8(command.canBegin ? 1 : 0)
      writer.varint(command.partitions.length)
      for (const { partition, group } of command.partitions) {
        writeText(writer, partition)
        writer.varint(group)
      }
      break
    case 'addOffsets':
      writeProducer(writer, command.producer)
      writer.u8(command.canBegin ? 1 : 0)
      writeText(writer, command.group)
      writer.varint(command.offsets.length)
      for (const offset of command.offsets) writeOffset(writer, offset)
      break
    case 'endTransaction':
      writeProducer(writer, command.producer)
      writer.u8(command.isCommitted ? 1 : 0)
      writer.u8(command.hasNewEpoch ? 1 : 0)
      break
    case 'expireTransaction':
    case 'completeTransaction':
      writer.varint(command.transaction)
      break
    default:
      unreachable(command, 'a command has a kind')
  }
}

// ---- decode -----------------------------------------------------------------------------------------------

export interface DecodedCommand {
  readonly command: EventCommand
  /** Size of everything before the batches, if the command has any. */
  readonly headBytes: number
}

/** Batches and states are views of `encoded`. Errors: `format-unsupported`, `frame-malformed`. */
export function decodeEventCommand(encoded: Uint8Array): DecodedCommand {
  const reader = new ByteReader(encoded)
  const version = reader.u8()
  if (version !== commandVersion) {
    throw new QuorateError('format-unsupported', `an event command has the unknown version ${version}`)
  }
  const kind = reader.u8()
  if (kind === kindCode.append) {
    const { appends, headBytes } = readAppends(reader)
    return { command: { kind: 'append', appends }, headBytes }
  }
  if (kind === kindCode.appendKeeping) {
    const producersMax = reader.varint()
    const { appends, headBytes } = readAppends(reader)
    return { command: { kind: 'append', appends, producersMax }, headBytes }
  }
  if (kind === kindCode.deliver) {
    const [previous, name] = [readText(reader), readText(reader)]
    const { appends, headBytes } = readAppends(reader)
    return { command: { kind: 'deliver', previous, name, appends }, headBytes }
  }
  if (kind === kindCode.restore) {
    const command = readRestore(reader)
    reader.finish('an event command')
    return { command, headBytes: encoded.length - command.batches.length }
  }
  const command = decodeBody(reader, kind)
  reader.finish('an event command')
  return { command, headBytes: encoded.length }
}

/** Reads to the end. `headBytes` is the size of everything before the batches. */
function readAppends(reader: ByteReader): { readonly appends: Append[]; readonly headBytes: number } {
  const heads = readList(reader, () => ({
    partition: readText(reader),
    segmentBytesMax: reader.varint(),
    segmentMsMax: reader.varint(),
    transaction: reader.varint(),
    anySequence: readFlag(reader),
    batchBytes: reader.varint(),
  }))
  const headBytes = reader.position
  const appends: Append[] = heads.map(
    ({ partition, segmentBytesMax, segmentMsMax, transaction, anySequence, batchBytes }) => ({
      partition,
      batch: reader.raw(batchBytes),
      segmentBytesMax,
      segmentMsMax: segmentMsMax === 0 ? undefined : segmentMsMax,
      transaction: transaction === 0 ? undefined : transaction,
      anySequence: anySequence ? true : undefined,
    }),
  )
  reader.finish('an event command')
  return { appends, headBytes }
}

function readRestore(reader: ByteReader): RestoreCommand {
  return {
    kind: 'restore',
    partition: readText(reader),
    after: reader.varint(),
    startOffset: reader.varint(),
    segmentBytesMax: reader.varint(),
    aborted: readList(reader, () => ({
      producerId: reader.varint(),
      firstOffset: reader.varint(),
      lastOffset: reader.varint(),
    })),
    batches: reader.sized(),
  }
}

function decodeBody(reader: ByteReader, kind: number): EventCommand {
  switch (kind) {
    case kindCode.trim: {
      const readTrim = (): Trim => ({ partition: readText(reader), startOffset: reader.varint() })
      return { kind: 'trim', trims: readList(reader, readTrim) }
    }
    case kindCode.drop:
      return { kind: 'drop', partitions: readList(reader, () => readText(reader)) }
    case kindCode.commitOffsets: {
      const group = readText(reader)
      return { kind: 'commitOffsets', group, offsets: readList(reader, () => readOffset(reader)) }
    }
    case kindCode.deleteOffsets: {
      const group = readText(reader)
      const partitions = readFlag(reader) ? readList(reader, () => readText(reader)) : undefined
      return { kind: 'deleteOffsets', group, partitions }
    }
    case kindCode.expireOffsets:
      return { kind: 'expireOffsets', group: readText(reader), unusedMs: reader.varint() }
    case kindCode.saveGroup: {
      const group = readText(reader)
      return { kind: 'saveGroup', group, state: readFlag(reader) ? reader.sized() : undefined }
    }
    case kindCode.saveShare: {
      const partition = readText(reader)
      const group = readText(reader)
      const version = reader.varint()
      const state = readFlag(reader) ? reader.sized() : undefined
      return { kind: 'saveShare', partition, group, version, state }
    }
    case kindCode.reserveProducerIds:
      return { kind: 'reserveProducerIds', count: reader.varint() }
    case kindCode.grantProducerIds:
      return { kind: 'grantProducerIds', first: reader.varint(), count: reader.varint() }
    case kindCode.stageOffsets:
    case kindCode.settleOffsets: {
      const staged = {
        group: readText(reader),
        transactionalId: readText(reader),
        transaction: reader.varint(),
      }
      if (kind === kindCode.settleOffsets)
        return { kind: 'settleOffsets', ...staged, isCommitted: readFlag(reader) }
      const term = reader.varint()
      return { kind: 'stageOffsets', ...staged, term, offsets: readList(reader, () => readOffset(reader)) }
    }
    case kindCode.configure:
      return { kind: 'configure', ...readSettings(reader), replaces: reader.varint() }
    case kindCode.hold:
      return { kind: 'hold', ...readHold(reader) }
    case kindCode.release:
      return { kind: 'release', holds: readList(reader, () => readText(reader)) }
    case kindCode.split: {
      const child = reader.varint()
      const partitions = readList(reader, () => readText(reader))
      return { kind: 'split', child, partitions, slots: readList(reader, () => reader.varint()) }
    }
    case kindCode.mark:
      return { kind: 'mark', marks: readList(reader, () => readMark(reader)) }
    default:
      return readTransactionCommand(reader, kind)
  }
}

function readTransactionCommand(reader: ByteReader, kind: number): TransactionCommand {
  if (
    (kind < kindCode.initProducer || kind > kindCode.completeTransaction) &&
    kind !== kindCode.completeSettled
  )
    throw new QuorateError('format-unsupported', `an event command has the unknown kind ${kind}`)
  const transactionalId = readText(reader)
  const term = reader.varint()
  const command = readTransactionBody(reader, kind, transactionalId)
  return term === 0 ? command : { ...command, term }
}

function readTransactionBody(reader: ByteReader, kind: number, transactionalId: string): TransactionCommand {
  switch (kind) {
    case kindCode.initProducer: {
      const timeoutMs = reader.varint()
      const known = readFlag(reader) ? readProducer(reader) : undefined
      return { kind: 'initProducer', transactionalId, timeoutMs, known }
    }
    case kindCode.joinTransaction: {
      const producer = readProducer(reader)
      const canBegin = readFlag(reader)
      const readPartition = (): TransactionPartition => ({
        partition: readText(reader),
        group: reader.varint(),
      })
      const partitions = readList(reader, readPartition)
      return { kind: 'joinTransaction', transactionalId, producer, canBegin, partitions }
    }
    case kindCode.addOffsets: {
      const producer = readProducer(reader)
      const canBegin = readFlag(reader)
      const group = readText(reader)
      const offsets = readList(reader, () => readOffset(reader))
      return { kind: 'addOffsets', transactionalId, producer, canBegin, group, offsets }
    }
    case kindCode.endTransaction: {
      const producer = readProducer(reader)
      const isCommitted = readFlag(reader)
      const hasNewEpoch = readFlag(reader)
      return { kind: 'endTransaction', transactionalId, producer, isCommitted, hasNewEpoch }
    }
    case kindCode.expireTransaction:
      return { kind: 'expireTransaction', transactionalId, transaction: reader.varint() }
    default: {
      const command = { kind: 'completeTransaction', transactionalId, transaction: reader.varint() } as const
      return kind === kindCode.completeSettled ? { ...command, hasSettled: true } : command
    }
  }
}

function readMark(reader: ByteReader): Mark {
  return {
    partition: readText(reader),
    transaction: reader.varint(),
    isCommitted: readFlag(reader),
    producer: readProducer(reader),
    coordinatorEpoch: reader.varint(),
  }
}

export function readSettings(reader: ByteReader): Settings {
  const name = readText(reader)
  const version = reader.varint()
  const pairs = readFlag(reader) ? readList(reader, () => [readText(reader), readText(reader)]) : undefined
  return { name, version, configuration: pairs && Object.fromEntries(pairs) }
}

export function readHold(reader: ByteReader): Hold {
  const id = readText(reader)
  const topics = readList(reader, () => readText(reader))
  return { id, topics, sinceMs: reader.varint(), compactableBeforeMs: reader.varint() }
}

export function readProducer(reader: ByteReader): ProducerEpoch {
  return { id: reader.varint(), epoch: reader.varint() }
}

export function readText(reader: ByteReader): string {
  const text = utf8Decode(reader.sized())
  if (text === undefined) throw new QuorateError('frame-malformed', 'a text is not valid UTF-8')
  return text
}

export function readOffset(reader: ByteReader): CommittedOffset {
  return {
    partition: readText(reader),
    offset: reader.varint(),
    leaderEpoch: reader.varint() - 1,
    metadata: readText(reader),
  }
}

function readFlag(reader: ByteReader): boolean {
  const flag = reader.u8()
  if (flag > 1) throw new QuorateError('format-unsupported', `an event command has the unknown flag ${flag}`)
  return flag === 1
}

/** Each element needs at least one byte, so a false count allocates nothing. */
export function readList<T>(reader: ByteReader, readElement: () => T): T[] {
  const count = reader.varint()
  if (count > reader.remaining) {
    throw new QuorateError('frame-malformed', `a list of ${count} cannot fit into ${reader.remaining} bytes`)
  }
  const list: T[] = []
  for (let i = 0; i < count; i++) list.push(readElement())
  return list
}
