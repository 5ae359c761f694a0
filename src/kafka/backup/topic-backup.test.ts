// Saves on a simulated disk that loses its power, from a member whose partitions grow and lose records.
import assert from 'node:assert/strict'
import test from 'node:test'
import { createDisk } from '../../../test/support/storage/harness.ts'
import type { Disk } from '../../base/io/index.ts'
import { concatBytes, isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { readBatchHeader, stampBatch, writeBatch } from '../codec/index.ts'
import { EventLog } from '../state/index.ts'
import { readBatches } from './batch-files.ts'
import {
  type BackupRow,
  type BackupSource,
  checkTopicBackup,
  encodeRows,
  openTopicBackup,
  type PartitionRow,
  restoreTopics,
  saveTopics,
} from './index.ts'

const directory = '/backup'
const topic = 'f'.repeat(32)
const name = `${topic}-0`

/** A member with one partition. */
class Member implements BackupSource {
  cluster = 'c1'
  epoch = 1
  start = 0
  isCompacted = false
  isDeleted = false
  late: readonly number[] | undefined
  /** The offsets that the last save requested. */
  readonly asked: number[] = []
  #batches: Uint8Array[] = []

  append(count: number, size = 10): void {
    for (let i = 0; i < count; i++) {
      const batch = writeBatch([{ value: new Uint8Array(size) }], { timestamp: this.#batches.length })
      this.#batches.push(stampBatch(batch, this.#batches.length, this.epoch))
    }
  }

  /** Loses the end, as after a forced new cluster, and continues in the next epoch. */
  replaceFrom(offset: number): void {
    this.#batches.length = offset
    this.epoch++
  }

  async *open(): AsyncGenerator<Uint8Array, void, void> {
    const epochs = this.#batches.flatMap((batch, offset): [number, number][] => {
      const { leaderEpoch } = readBatchHeader(batch)
      const before = this.#batches[offset - 1]
      return before && readBatchHeader(before).leaderEpoch === leaderEpoch ? [] : [[leaderEpoch, offset]]
    })
    const undecided = { after: 0, open: [] }
    const value = JSON.stringify({ id: topic })
    const rows: BackupRow[] = [
      { kind: 'head', format: 1, cluster: this.cluster, producerId: 1, undecided },
      {
        kind: 'partition',
        name,
        eventGroup: 1,
        start: this.start,
        end: this.#batches.length,
        compactedEnd: 0,
        isCompacted: this.isCompacted,
        epochs,
        aborted: [],
        late: this.late,
      },
      { kind: 'catalog', name: 'topic/t', value },
    ]
    const bytes = concatBytes([...encodeRows(rows)])
    // The parts are cut anywhere.
    for (let at = 0; at < bytes.length; at += 100) yield bytes.subarray(at, at + 100)
  }

  async *read(_: string, offset: number, end: number) {
    this.asked.push(offset)
    if (this.isDeleted) return
    for (let at = Math.max(offset, this.start); at < end; at++) {
      const batches = this.#batches[at] ?? new Uint8Array()
      yield { batches, start: this.start, complete: at === end - 1 }
    }
  }

  get content(): string {
    return this.#batches.slice(this.start).map(describe).join(' ')
  }
}

function describe(batch: Uint8Array): string {
  const { baseOffset, leaderEpoch, recordCount } = readBatchHeader(batch)
  return recordCount === 0 ? 'blank' : `${baseOffset}@${leaderEpoch}`
}

async function save(disk: Disk, source: Member): Promise<void> {
  source.asked.length = 0
  await saveTopics({ disk, directory, source, revision: 5, advance: () => undefined })
}

/** The content that a restore would read. */
async function contentOf(disk: Disk): Promise<string> {
  const backup = await openTopicBackup(disk, directory)
  await checkTopicBackup(disk, backup, () => undefined)
  const row = backup.rows.find((each): each is PartitionRow => each.kind === 'partition')
  const found: string[] = []
  for (const file of row?.files ?? [])
    for await (const batches of readBatches(disk, `${directory}/${name}`, file))
      for (const batch of batches)
        if (readBatchHeader(batch).baseOffset >= (row?.start ?? 0)) found.push(describe(batch))
  return found.join(' ')
}

test('records that came after the keys are left out, and the next save reads them again', async () => {
  const disk = createDisk(1).mount()
  const member = new Member()
  member.append(8, 1_000_000)
  member.late = [5, 7]
  await save(disk, member)
  assert.equal(await contentOf(disk), '0@1 1@1 2@1 3@1 4@1 blank 6@1 blank')
  member.late = undefined
  await save(disk, member)
  assert.deepEqual([member.asked, await contentOf(disk)], [[5], member.content])
})

test('a later save adds what is new, and leaves out what was deleted', async () => {
  const disk = createDisk(1).mount()
  const member = new Member()
  member.append(5, 1_000_000)
  await save(disk, member)
  member.append(3)
  await save(disk, member)
  assert.deepEqual(member.asked, [5])
  member.start = 6
  await save(disk, member)
  assert.deepEqual(member.asked, [])
  assert.equal(await contentOf(disk), '6@1 7@1')
  assert.equal((await disk.list(`${directory}/${name}`)).length, 1)
})

test('records that were replaced in another epoch, and compacted ones, are saved again', async () => {
  const disk = createDisk(1).mount()
  const member = new Member()
  member.append(5, 1_000_000)
  await save(disk, member)
  member.replaceFrom(3)
  member.append(4)
  await save(disk, member)
  assert.equal(await contentOf(disk), member.content)
  assert.deepEqual(member.asked, [0])
  member.isCompacted = true
  await save(disk, member)
  assert.deepEqual(member.asked, [0])
})

test('another cluster does not replace a backup, and a deleted topic is left out', async () => {
  const disk = createDisk(1).mount()
  const member = new Member()
  member.append(2)
  await save(disk, member)
  member.cluster = 'c2'
  await assert.rejects(save(disk, member), (error) => isQuorateError(error, 'data-wrong-cluster'))
  assert.equal(await contentOf(disk), '0@1 1@1')
  member.cluster = 'c1'
  member.append(1)
  member.isDeleted = true
  await save(disk, member)
  assert.deepEqual(
    (await openTopicBackup(disk, directory)).rows.map(({ kind }) => kind),
    ['head'],
  )
})

test('a save into the directory of a member removes nothing', async () => {
  const disk = createDisk(1).mount()
  await disk.makeDirectory(`${directory}/${name}`)
  const file = `${directory}/${name}/${'0'.repeat(20)}.log`
  await (await disk.open(file, { create: true })).close()
  const member = new Member()
  member.append(2)
  await assert.rejects(save(disk, member), (error) => isQuorateError(error, 'data-wrong-cluster'))
  assert.ok(await disk.exists(file))
})

test('a new transaction is accepted where another one was aborted, also if the log of its group is longer', async () => {
  const disk = createDisk(1).mount()
  const member = new Member()
  member.append(3)
  await save(disk, member)
  const { rows, ...backup } = await openTopicBackup(disk, directory)
  const changed = rows.flatMap((row): BackupRow[] => {
    if (row.kind === 'head')
      return [
        row,
        ...[10, 1_000].map((index, at) => ({ kind: 'eventGroup' as const, number: at + 1, index, term: 1 })),
      ]
    return row.kind === 'partition' ? [{ ...row, eventGroup: 2, aborted: [[7, 0, 1]] }] : [row]
  })
  const accepted: boolean[] = []
  for await (const group of restoreTopics(disk, { ...backup, rows: changed }, '/topics', () => undefined)) {
    const log = new EventLog({ recentBytesMax: 0, appended: () => undefined })
    const restore = log.beginRestore()
    for (const chunk of group.chunks) restore.write(chunk)
    restore.finish()
    if (group.group === 2)
      accepted.push(log.acceptsTransaction(name, 7, 10), log.acceptsTransaction(name, 7, 11))
  }
  assert.deepEqual(accepted, [false, true])
  const file = await disk.open(`/topics/2/${name}/${'0'.repeat(20)}.log`, { create: false })
  assert.ok((await file.size()) > 0)
})

test('each damage of a backup is noticed', async () => {
  const member = new Member()
  member.append(4, 100)
  for (const damage of ['list', 'list end', 'file', 'file end', 'missing'] as const) {
    const disk = createDisk(1).mount()
    await save(disk, member)
    const [file = ''] = await disk.list(`${directory}/${name}`)
    const path = damage.startsWith('list') ? `${directory}/topics` : `${directory}/${name}/${file}`
    if (damage === 'missing') await disk.remove(path)
    else {
      const opened = await disk.open(path, { create: false })
      if (damage.endsWith('end')) await opened.truncate((await opened.size()) - 1)
      else await opened.write(80, [utf8Encode('#')])
      await opened.close()
    }
    await assert.rejects(contentOf(disk), (error) => isQuorateError(error, 'data-damaged'), damage)
  }
})

test('after a power cut at any point of a save, the last backup is whole, and the next save completes it', async () => {
  const outcomes = new Set<string>()
  for (let operation = 1; ; operation++) {
    const disk = createDisk(operation)
    const member = new Member()
    member.append(3, 100)
    const before = member.content
    await save(disk.mount(), member)
    disk.crash()
    member.start = 1
    member.append(2, 100)
    disk.haltAt(disk.operationCount + operation)
    const outcome = await Promise.race([save(disk.mount(), member).then(() => 'done'), disk.halted])
    disk.crash()
    const mounted = disk.mount()
    const found = await contentOf(mounted)
    assert.ok([before, member.content].includes(found), `operation ${operation}: ${found}`)
    outcomes.add(found)
    await save(mounted, member)
    assert.equal(await contentOf(mounted), member.content)
    if (outcome === 'done') break
  }
  assert.equal(outcomes.size, 2)
})
