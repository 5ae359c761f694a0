// Case files of the state machine. Each file tests the statement in its name. `commands` below defines their commands.
import assert from 'node:assert/strict'
import { offsetsOf, recordBatch } from '../../../test/support/events/batches.ts'
import { MemoryFiles } from '../../../test/support/events/memory-files.ts'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import {
  type EventCommand,
  EventLog,
  encodeEventCommand,
  expiredBefore,
  type ProducerEpoch,
  type Segment,
  type TransactionCommand,
  type TransactionRow,
} from './index.ts'

runTestdata('src/kafka/state/testdata', createHandler)

const errorNames = new Map([
  [1, 'OFFSET_OUT_OF_RANGE'],
  [2, 'CORRUPT_MESSAGE'],
  [3, 'UNKNOWN_TOPIC_OR_PARTITION'],
  [6, 'NOT_LEADER_OR_FOLLOWER'],
  [16, 'NOT_COORDINATOR'],
  [45, 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
  [47, 'INVALID_PRODUCER_EPOCH'],
  [48, 'INVALID_TXN_STATE'],
  [49, 'INVALID_PRODUCER_ID_MAPPING'],
  [51, 'CONCURRENT_TRANSACTIONS'],
  [59, 'UNKNOWN_PRODUCER_ID'],
  [87, 'INVALID_RECORD'],
  [90, 'PRODUCER_FENCED'],
])
const hourMs = 3_600_000
/** The bit in the attributes of a batch. */
const transactional = 16

function createHandler(): CaseHandler {
  let woken: readonly string[] = []
  const create = (): EventLog =>
    new EventLog({ recentBytesMax: 1_500, appended: (partitions) => (woken = partitions) })
  let log = create()
  let files = new MemoryFiles()
  let split: ReturnType<EventLog['takeSplit']>
  let snapshot: ReturnType<EventLog['openSnapshot']> | undefined
  let term = 1
  let timeMs = 0

  const apply = (command: EventCommand): ReturnType<EventLog['apply']> =>
    log.apply({ index: log.appliedIndex + 1, term, timeMs, command: encodeEventCommand(command) })

  const append = (partition: string, records: string | undefined, options: Options): string => {
    const batch = recordBatch({
      records: Number(records),
      bytes: options.number('bytes', 100),
      timestamp: options.number('timestamp', timeMs),
      producerId: options.number('producer', -1),
      producerEpoch: options.number('epoch', options.has('producer') ? 0 : -1),
      sequence: options.number('sequence', -1),
      attributes: options.number('attributes', options.has('transaction') ? transactional : 0),
    })
    const segmentBytesMax = options.number('segment', 1_000)
    const segmentMsMax = options.has('hours') ? options.number('hours', 0) * hourMs : undefined
    woken = []
    const endBefore = log.partition(partition)?.endOffset
    const transaction = options.has('transaction') ? options.number('transaction', 0) : undefined
    const anySequence = options.has('any')
    const appends = [{ partition, batch, segmentBytesMax, segmentMsMax, transaction, anySequence }]
    const result = apply({ kind: 'append', appends })
    assert.equal(result.kind, 'appended')
    const [{ errorCode, baseOffset } = assert.fail('one result')] = result.results
    const isAppended = log.partition(partition)?.endOffset !== endBefore
    assert.deepEqual(woken, isAppended ? [partition] : [], 'only new records wake consumers')
    return errorCode === 0 ? `offset ${baseOffset}` : describeError(errorCode)
  }

  /**
   * Applies a command of a transaction. Prints the producer as it is then. `term` is that of the coordinator that got the
   * request.
   */
  const change = (command: TransactionCommand, options: Options): string => {
    const sentTerm = options.has('term') ? options.number('term', 0) : undefined
    const result = apply({ ...command, term: sentTerm })
    assert.equal(result.kind, 'transaction')
    if (result.errorCode !== 0) return describeError(result.errorCode)
    return describeTransaction(log.transaction(command.transactionalId))
  }

  const commands: Record<string, (args: string[], options: Options) => string> = {
    append: ([partition = '', records], options) => append(partition, records, options),
    /** Appends a record to each partition. */
    deliver: ([name = '', ...partitions], options) => {
      const previous = options.has('after') ? `${options.number('after', 0)}` : ''
      const appends = partitions.map((partition) => ({
        partition,
        batch: recordBatch({ records: 1 }),
        segmentBytesMax: 1_000,
      }))
      const result = apply({ kind: 'deliver', previous, name, appends })
      if (result.kind === 'moved') return 'moved'
      assert.equal(result.kind, 'appended')
      const offsets = result.results.map(({ errorCode, baseOffset }) =>
        errorCode === 0 ? `offset ${baseOffset}` : describeError(errorCode),
      )
      return offsets.join(', ') || 'not its turn'
    },
    'new-leader': () => `term ${++term}`,
    wait: ([hours]) => {
      for (let i = 0; i < 6 * Number(hours); i++) {
        timeMs += hourMs / 6
        apply({ kind: 'reserveProducerIds', count: 1 })
      }
      return `hour ${timeMs / hourMs}`
    },
    clock: ([hour]) => {
      timeMs = Number(hour) * hourMs
      return `hour ${hour}`
    },
    partition: ([name = '']) => {
      const state = log.partition(name)
      if (state === undefined) return 'none'
      const epochs = state.epochs.map(({ epoch, startOffset }) => `${epoch} from ${startOffset}`)
      return [
        `offsets ${state.startOffset} to ${state.endOffset}, epochs: ${epochs.join(', ')}`,
        ...state.segments.map(describeSegment),
      ].join('\n')
    },
    read: ([name = '', offset, bytesMax]) => {
      const batches = log.readRecent(name, Number(offset), Number(bytesMax ?? 1_000))
      if (batches === undefined) return 'in the files'
      return batches.length === 0 ? 'nothing' : batches.map(describeBatch).join('\n')
    },
    trim: ([partition = '', startOffset]) => {
      const result = apply({ kind: 'trim', trims: [{ partition, startOffset: Number(startOffset) }] })
      if (result.kind === 'moved') return 'moved'
      assert.equal(result.kind, 'trimmed')
      const [trimmed = assert.fail('one result')] = result.results
      return trimmed.errorCode === 0 ? `start ${trimmed.startOffset}` : describeError(trimmed.errorCode)
    },
    drop: (partitions) => apply({ kind: 'drop', partitions }).kind,
    expired: ([name = ''], options) => {
      const state = log.partition(name)
      assert.ok(state)
      const retentionMs = options.has('hours') ? options.number('hours', 0) * hourMs : undefined
      const retentionBytes = options.has('bytes') ? options.number('bytes', 0) : undefined
      return `before ${expiredBefore(state, { retentionMs, retentionBytes }, timeMs)}`
    },
    commit: ([group = '', partition = '', offset, metadata = '']) => {
      const offsets = [{ partition, offset: Number(offset), leaderEpoch: term, metadata }]
      return apply({ kind: 'commitOffsets', group, offsets }).kind
    },
    offsets: ([group = '']) =>
      [...log.committedOffsets(group)]
        .map(
          (row) =>
            `${row.partition} ${row.offset} epoch ${row.leaderEpoch} "${row.metadata}" hour ${row.committedMs / hourMs}`,
        )
        .join('\n') || 'none',
    'delete-offsets': ([group = '', ...partitions]) =>
      apply({ kind: 'deleteOffsets', group, partitions: partitions.length === 0 ? undefined : partitions })
        .kind,
    'expire-offsets': ([group = ''], options) =>
      apply({ kind: 'expireOffsets', group, unusedMs: options.number('hours', 0) * hourMs }).kind,
    'save-group': ([group = '', state]) =>
      apply({ kind: 'saveGroup', group, state: state === undefined ? undefined : bytesFromLatin1(state) })
        .kind,
    /** `version` is that of the state that the writer knows. */
    'save-share': ([partition = '', group = '', text], options) => {
      const state = text === undefined ? undefined : bytesFromLatin1(text)
      const version = options.number('version', 0)
      const result = apply({ kind: 'saveShare', partition, group, version, state })
      if (result.kind === 'moved') return 'moved'
      assert.equal(result.kind, 'shareSaved')
      return result.version === undefined ? 'refused' : `version ${result.version}`
    },
    share: ([partition = '', group = '']) => {
      const saved = log.share(partition, group)
      return saved === undefined ? 'none' : `version ${saved.version}: ${latin1FromBytes(saved.state)}`
    },
    groups: () =>
      [...log.savedGroups()].map(([group, state]) => `${group}: ${latin1FromBytes(state)}`).join('\n') ||
      'none',
    'producer-ids': ([count]) => {
      const result = apply({ kind: 'reserveProducerIds', count: Number(count) })
      return result.kind === 'producerIds' ? `from ${result.first}` : assert.fail('ids are reserved')
    },
    /** `producer` and `epoch` are those that the client has. */
    init: ([transactionalId = ''], options) => {
      const known = options.has('producer') ? producerOf(options) : undefined
      return change({ kind: 'initProducer', transactionalId, timeoutMs: 60_000, known }, options)
    },
    join: ([transactionalId = '', ...names], options) => {
      const joined = names.map((partition) => ({ partition, group: 1 }))
      const canBegin = !options.has('check')
      const producer = producerOf(options)
      const command = {
        kind: 'joinTransaction',
        transactionalId,
        producer,
        canBegin,
        partitions: joined,
      } as const
      return change(command, options)
    },
    'add-offset': ([transactionalId = '', group = '', partition = '', offset], options) => {
      const offsets = [{ partition, offset: Number(offset), leaderEpoch: term, metadata: '' }]
      const producer = producerOf(options)
      const command = {
        kind: 'addOffsets',
        transactionalId,
        producer,
        canBegin: true,
        group,
        offsets,
      } as const
      return change(command, options)
    },
    'pending-offsets': ([group = '']) => [...log.pendingOffsets(group)].join(' ') || 'none',
    /** `version=1`: the producer keeps its epoch. */
    end: ([transactionalId = '', outcome], options) => {
      const hasNewEpoch = options.number('version', 2) === 2
      const isCommitted = outcome === 'commit'
      const producer = producerOf(options)
      const command = { kind: 'endTransaction', transactionalId, producer, isCommitted, hasNewEpoch } as const
      return change(command, options)
    },
    expire: ([transactionalId = ''], options) =>
      change(
        { kind: 'expireTransaction', transactionalId, transaction: options.number('transaction', 0) },
        options,
      ),
    complete: ([transactionalId = ''], options) =>
      change(
        { kind: 'completeTransaction', transactionalId, transaction: options.number('transaction', 0) },
        options,
      ),
    transaction: ([transactionalId = '']) => describeTransaction(log.transaction(transactionalId)),
    /** Appends markers, as the coordinator does after it decided. */
    mark: ([outcome, ...names], options) => {
      const transaction = options.number('transaction', 0)
      const isCommitted = outcome === 'commit'
      const producer = producerOf(options)
      const marks = names.map((partition) => ({
        partition,
        transaction,
        isCommitted,
        producer,
        coordinatorEpoch: term,
      }))
      woken = []
      if (apply({ kind: 'mark', marks }).kind === 'moved') return 'moved'
      return woken.length === 0 ? 'nothing new' : `markers in ${woken.join(' ')}`
    },
    stable: ([name = '']) => {
      const { endOffset = 0, stableOffset = 0 } = log.partition(name) ?? {}
      const aborted = log
        .abortedTransactions(name, 0, endOffset)
        .map(
          ({ producerId, firstOffset, lastOffset }) => `${producerId} from ${firstOffset} to ${lastOffset}`,
        )
      return `before ${stableOffset} of ${endOffset}, aborted: ${aborted.join(', ') || 'none'}`
    },
    flush: () => {
      const taken = log.takeBatch()
      if (taken !== undefined) {
        files.commit(taken.batch)
        log.flushed()
      }
      const lines = [...files.partitions].flatMap(([name, segments]) =>
        [...segments].map(([segment, bytes]) => `${name}/${segment}: ${bytes.length} bytes`),
      )
      return lines.join('\n') || 'no files'
    },
    /** `discard=1`: this replica does not seed the child. */
    split: ([child, ...partitions], options) => {
      apply({ kind: 'split', child: Number(child), partitions, slots: [] })
      const taken = log.takeSplit()
      if (options.has('discard')) taken?.discard()
      split = taken ?? split
      return taken === undefined ? 'nothing new' : `child ${taken.child}`
    },
    /** Continues with the child of the last split, whose snapshot ends at `index`. */
    child: (_, options) => {
      assert.ok(split)
      term += 1_000
      const position = { index: options.number('index', 0), term }
      // As after a full disk.
      Array.from(split.chunks(position))
      log = create()
      const sink = log.beginRestore()
      for (const chunk of split.chunks(position)) sink.write(chunk)
      sink.finish()
      files = files.children.get(split.child) ?? new MemoryFiles()
      return `at index ${log.appliedIndex}, hour ${log.clockMs / hourMs}`
    },
    duplicates: () => String(log.duplicateBatches),
    maintain: () => {
      while (log.maintain());
      return 'done'
    },
    snapshot: () => {
      snapshot = log.openSnapshot()
      return `at index ${snapshot.appliedIndex}`
    },
    /** Continues with a new state machine that has the last snapshot, or one as of now. */
    restart: () => {
      const chunks: Uint8Array[] = []
      const source = snapshot ?? log.openSnapshot()
      for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
      source.done()
      snapshot = undefined
      log = create()
      const sink = log.beginRestore()
      for (const chunk of chunks) sink.write(chunk)
      sink.finish()
      return `at index ${log.appliedIndex}`
    },
  }

  return ({ name, args }) => {
    const command = commands[name]
    assert.ok(command, `unknown command ${name}`)
    return command(
      args.filter((word) => !word.includes('=')),
      new Options(args.filter((word) => word.includes('='))),
    )
  }
}

class Options {
  readonly #values: Map<string, string>

  constructor(words: string[]) {
    this.#values = new Map(words.map((word) => word.split('=') as [string, string]))
  }

  has(name: string): boolean {
    return this.#values.has(name)
  }

  number(name: string, otherwise: number): number {
    return Number(this.#values.get(name) ?? otherwise)
  }
}

function producerOf(options: Options): ProducerEpoch {
  return { id: options.number('producer', 1_000), epoch: options.number('epoch', 0) }
}

function describeTransaction(row: TransactionRow | undefined): string {
  if (row === undefined) return 'none'
  const { producer, transaction } = row
  const text = `producer ${producer.id} epoch ${producer.epoch}`
  if (transaction === undefined) return text
  const partitions = [...transaction.partitions.keys()].map((name) => ` ${name}`).join('')
  return `${text}, transaction ${transaction.number} ${transaction.phase}${partitions}`
}

function describeError(code: number): string {
  return `error ${errorNames.get(code) ?? code}`
}

function describeSegment({ baseOffset, endOffset, bytes }: Segment): string {
  return `segment ${baseOffset} to ${endOffset}: ${bytes} bytes`
}

function describeBatch(batch: Uint8Array): string {
  const { baseOffset, endOffset } = offsetsOf(batch)
  return `batch ${baseOffset} to ${endOffset}`
}
