import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, present } from '../../base/util/index.ts'
import { errorCodes, writeBatch } from '../codec/index.ts'
import { encodeEventCommand } from './command-codec.ts'
import type { EventCommand, EventResult, Settings } from './contract.ts'
import { EventLog } from './event-log.ts'
import { endedSettingsMax, SettingsRows } from './settings.ts'

const kept: Settings = { name: 'topic/a', version: 7, configuration: { 'retention.ms': '-1' } }
const tombstone: Settings = { name: 'topic/b', version: 0, configuration: undefined }

function newLog(told: string[] = []): EventLog {
  return new EventLog({
    recentBytesMax: 1_000,
    appended: () => undefined,
    configured: (names) => told.push(...names),
  })
}

function apply(log: EventLog, command: EventCommand): EventResult {
  return log.apply({ index: log.appliedIndex + 1, term: 1, timeMs: 1, command: encodeEventCommand(command) })
}

function configure(log: EventLog, settings: Settings, replaces = 0): void {
  apply(log, { kind: 'configure', ...settings, replaces })
}

function errorOfAppend(log: EventLog, partition: string): number | undefined {
  const batch = writeBatch([{ value: emptyBytes }], { timestamp: 1 })
  const result = apply(log, { kind: 'append', appends: [{ partition, batch, segmentBytesMax: 1_000 }] })
  return result.kind === 'appended' ? result.results[0]?.errorCode : undefined
}

function restored(chunks: Iterable<Uint8Array>, told?: string[]): EventLog {
  const log = newLog(told)
  const restore = log.beginRestore()
  for (const chunk of chunks) restore.write(chunk)
  restore.finish()
  return log
}

function rowsOf(log: EventLog): unknown[] {
  const rows = [...log.settings.values()].sort((left, right) => left.index - right.index)
  return rows.map(({ name, version, configuration, index }) => [{ name, version, configuration }, index])
}

test('settings are replaced only by a command that names them, whatever its version', () => {
  const log = newLog()
  configure(log, kept)
  configure(log, { ...kept, version: 9 })
  assert.deepEqual(rowsOf(log), [[kept, 1]])
  configure(log, { ...kept, version: 3 }, 1)
  assert.deepEqual(rowsOf(log), [[{ ...kept, version: 3 }, 3]])
})

test('a tombstone refuses batches, also for a partition that never had any', () => {
  const log = newLog()
  assert.equal(errorOfAppend(log, 'b-0'), errorCodes.none)
  configure(log, kept)
  configure(log, tombstone)
  const refused = errorCodes.unknownTopicOrPartition
  assert.deepEqual(
    ['a-0', 'b-0', 'b-1'].map((name) => errorOfAppend(log, name)),
    [errorCodes.none, refused, refused],
  )
})

test('a snapshot has the settings of its index, and the child of a split those of its parent', () => {
  const log = newLog()
  configure(log, kept)
  configure(log, tombstone)
  const before = rowsOf(log)
  apply(log, { kind: 'split', child: 2, partitions: ['a-0'], slots: [] })
  const child = restored(present(log.takeSplit(), 'the group has split').chunks({ index: 3, term: 1 }))
  const snapshot = log.openSnapshot()
  configure(log, { ...kept, version: 9 }, 1)
  configure(log, { ...kept, name: 'topic/c' })
  const told: string[] = []
  const copy = restored([present(snapshot.next(), 'a snapshot has a chunk')], told)
  assert.deepEqual([rowsOf(copy), rowsOf(child)], [before, before])
  assert.deepEqual(told.sort(), ['topic/a', 'topic/b'])
  assert.equal(errorOfAppend(child, 'b-0'), errorCodes.unknownTopicOrPartition)
})

test('a group forgets the oldest tombstones and emptied share groups, and no settings that are in use', () => {
  const rows = new SettingsRows()
  const all: Settings[] = [
    { ...kept, configuration: {} },
    { name: 'group/emptied', version: 3, configuration: {} },
    ...Array.from({ length: endedSettingsMax + 1 }, (_, i) => ({ ...tombstone, name: `topic/${i}` })),
  ]
  const removed: string[] = []
  for (const [index, settings] of all.entries())
    rows.configure({ kind: 'configure', ...settings, replaces: 0 }, { index, snapshot: 0 }, ({ name }) =>
      removed.push(name),
    )
  assert.deepEqual(removed, ['group/emptied', 'topic/0'])
  assert.deepEqual([rows.isDeleted('0-0'), rows.isDeleted('1-0')], [false, true])
})
