// Saves changes as frames, and replays them. Whole clusters with a continuous backup are in test/simulation/backup.
import assert from 'node:assert/strict'
import test from 'node:test'
import { openTestCore } from '../../../../test/support/etcd-core.ts'
import { memorySpool } from '../../../../test/support/memory-spool.ts'
import { ByteWriter, isQuorateError, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import { type ConsistentCore, encodeCommand, type WriteCommand } from '../../../etcd/mvcc/index.ts'
import type { BackupRow, PartitionRow } from '../../../kafka/backup/index.ts'
import type { OpenTopics } from '../../../kafka/broker/index.ts'
import { emptyBatch, readBatchHeader, splitBatches } from '../../../kafka/codec/index.ts'
import { decodeJson, type Frame, frameOf, writeFrame } from './frames.ts'
import { cutKeys } from './key-changes.ts'
import { replayedKeys } from './key-replay.ts'
import { Replay } from './replay.ts'
import { type RowKind, RowSet } from './row-set.ts'
import { recordSeries, topicChanges, topicRows } from './topic-changes.ts'

function newReplay(): Replay {
  return new Replay(memorySpool())
}

async function save(
  replay: Replay,
  frames: Iterable<Frame | undefined> | AsyncIterable<Frame | undefined>,
): Promise<void> {
  const writer = new ByteWriter()
  for await (const frame of frames) if (frame !== undefined) writeFrame(writer, frame)
  replay.add(writer.copy())
}

test('a replay has the last rows: changed ones, no deleted ones, and none from before a reset', async () => {
  const settings: RowKind<string> = {
    prefix: 's/',
    nameOf: (row) => row.replace(/=.*/, ''),
    encode: utf8Encode,
  }
  const [replay, rows] = [newReplay(), new RowSet()]
  const replayed = () => replay.rows('s/').map(([, bytes]) => utf8Decode(bytes))
  await save(replay, rows.update(settings, ['a=1', 'b=1', 'c=1']))
  await save(replay, rows.update(settings, ['a=1', 'b=2']))
  assert.deepEqual(replayed(), ['a=1', 'b=2'])
  assert.deepEqual([...rows.update(settings, ['a=1', 'b=2'])], [])
  await save(replay, [frameOf('reset', ''), ...new RowSet().update(settings, ['b=3'])])
  assert.deepEqual(replayed(), ['b=3'])
})

// ---- keys ---------------------------------------------------------------------------------------------------------

function apply(core: ConsistentCore, write: WriteCommand): void {
  const command = encodeCommand({ session: undefined, write })
  core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
}

function put(core: ConsistentCore, ...keys: string[]): void {
  const others = {
    value: utf8Encode('v'),
    lease: 0n,
    previous: false,
    ignoreValue: false,
    ignoreLease: false,
  }
  for (const key of keys) apply(core, { kind: 'put', key: utf8Encode(key), ...others })
}

/** Returns the revision that is saved now. */
async function saveKeys(replay: Replay, core: ConsistentCore, saved: number | undefined): Promise<number> {
  const cut = cutKeys(core, saved)
  await save(replay, cut.changes(new RowSet()))
  cut.close()
  return cut.revision
}

/** A base with the keys that the core has now. */
async function baseOf(core: ConsistentCore): Promise<Parameters<typeof replayedKeys>[1]> {
  const replay = newReplay()
  const revision = await saveKeys(replay, core, undefined)
  const items = [...replayedKeys(replay, { items: () => assert.fail('the series was restarted') })]
  return {
    *items() {
      yield* items
      return { revision, compactRevision: 0 }
    },
  }
}

function changesAfter(...args: Parameters<typeof replayedKeys>): string[] {
  return [...replayedKeys(...args)].flatMap((item) =>
    item.kind === 'change' ? [`${utf8Decode(item.record.key)}@${item.revision}`] : [],
  )
}

test('an increment that overlaps its base adds each change of a key once', async () => {
  const [replay, core] = [newReplay(), openTestCore()]
  put(core, 'a')
  const saved = core.revision
  put(core, 'b')
  const base = await baseOf(core)
  put(core, 'c')
  await saveKeys(replay, core, saved)
  assert.deepEqual(changesAfter(replay, base), ['a@2', 'b@3', 'c@4'])
})

test('all keys are saved anew if a compaction has removed changes that were not saved', async () => {
  const [replay, core] = [newReplay(), openTestCore()]
  put(core, 'a')
  const [base, saved] = [await baseOf(core), core.revision]
  put(core, 'a', 'b', 'a', 'c')
  apply(core, { kind: 'compact', revision: core.revision })
  await saveKeys(replay, core, saved)
  assert.ok(replay.isRestarted('keys'))
  assert.deepEqual(changesAfter(replay, base), ['b@4', 'a@5', 'c@6'])
})

test('a replay that lacks an increment of the keys is refused', async () => {
  const [replay, core] = [newReplay(), openTestCore()]
  put(core, 'a')
  const base = await baseOf(core)
  put(core, 'b')
  const lost = core.revision
  put(core, 'c')
  await saveKeys(replay, core, lost)
  assert.throws(
    () => changesAfter(replay, base),
    (error) => isQuorateError(error, 'data-damaged'),
  )
})

// ---- topics -------------------------------------------------------------------------------------------------------

const name = 'orders-0'

/** Saves a partition with one batch at each offset, of which those before `compactedEnd` are gone. */
function saveRecords(
  replay: Replay,
  savedEnd: number,
  state: Pick<PartitionRow, 'end' | 'compactedEnd'>,
): Promise<void> {
  const row: PartitionRow = {
    kind: 'partition',
    name,
    eventGroup: 1,
    start: 0,
    isCompacted: true,
    epochs: [],
    aborted: [],
    ...state,
  }
  const topics: OpenTopics = {
    rows: [row],
    registry: [],
    offline: [],
    async read(_, { offset }) {
      const first = Math.max(offset, row.compactedEnd)
      return { start: 0, next: first + 1, batches: [emptyBatch(first, first, 0)] }
    },
    close: () => undefined,
  }
  return save(replay, topicChanges({ beginning: [row], topics }, { [name]: savedEnd }, new RowSet()))
}

test('a partition is continued at its saved end, and saved anew if compaction has passed that', async () => {
  const replay = newReplay()
  const offsets = (): number[] =>
    [...replay.spool.read(recordSeries(name))].flatMap((chunk) =>
      [...splitBatches(chunk)].map((batch) => readBatchHeader(batch).baseOffset),
    )
  await saveRecords(replay, 2, { end: 4, compactedEnd: 2 })
  assert.deepEqual([offsets(), replay.isRestarted(recordSeries(name))], [[2, 3], false])
  await saveRecords(replay, 4, { end: 7, compactedEnd: 5 })
  assert.deepEqual([offsets(), replay.isRestarted(recordSeries(name))], [[5, 6], true])
})

test('an increment leaves out a topic that is deleted while it is read, and saves the others', async () => {
  const partition = {
    kind: 'partition',
    eventGroup: 1,
    start: 0,
    end: 1,
    compactedEnd: 0,
    isCompacted: false,
  } as const
  const rowsOf = (id: string): BackupRow[] => [
    { kind: 'catalog', name: `topic/${id}`, value: JSON.stringify({ id }) },
    ...[0, 1].map((number) => ({ ...partition, name: `${id}-${number}`, epochs: [], aborted: [] })),
  ]
  const rows = [...rowsOf('gone'), ...rowsOf('kept')]
  const topics: OpenTopics = {
    rows,
    registry: [],
    offline: [],
    read: async (read) =>
      read === 'gone-1' ? undefined : { start: 0, next: 1, batches: [emptyBatch(0, 0, 0)] },
    close: () => undefined,
  }
  const replay = newReplay()
  await save(replay, topicChanges({ beginning: rows, topics }, {}, new RowSet()))
  const names = replay.rows(topicRows.prefix).map(([, bytes]) => decodeJson<{ name: string }>(bytes).name)
  assert.deepEqual(names.sort(), ['kept-0', 'kept-1', 'topic/kept'])
})
