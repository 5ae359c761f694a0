import assert from 'node:assert/strict'
import test from 'node:test'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import type { Time } from '../../base/io/index.ts'
import { createMemoryDisk } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { backupStatus, openBackup } from '../../etcd/backup/index.ts'
import { encodeCommand } from '../../etcd/mvcc/index.ts'
import type { SnapshotSource } from '../../replication/groups/index.ts'
import { openDownload, removeOldDownloads } from './snapshot-download.ts'

let now = 0
const time: Time = {
  monotonicMs: () => now,
  wallMs: () => 0,
  startTimer: () => ({ cancel: () => undefined }),
  yieldTurn: () => assert.fail('a download is bulk work'),
  yieldBulkTurn: () => Promise.resolve(),
}
const directory = '/data'
const cluster = { storageVersion: '3.6.0', members: [] }

/** A state with `count` large values. Each chunk takes a millisecond. */
function openState(count: number): SnapshotSource {
  const core = openTestCore()
  const flags = { lease: 0n, previous: false, ignoreValue: false, ignoreLease: false }
  const value = new Uint8Array(60_000).fill(1)
  for (let index = 1; index <= count; index++) {
    const write = { kind: 'put', key: utf8Encode(`key${index}`), value, ...flags } as const
    core.apply({ index, term: 1, timeMs: 0, command: encodeCommand({ session: undefined, write }) })
  }
  const source = core.openSnapshot()
  return {
    ...source,
    next() {
      now++
      return source.next()
    },
  }
}

test('a snapshot that cannot be opened leaves no file behind', async () => {
  const disk = createMemoryDisk()
  await disk.makeDirectory(directory)
  const download = openDownload({
    disk,
    time,
    directory,
    cluster,
    openSnapshot: () => Promise.reject(new QuorateError('no-leader', 'the state is being replaced')),
    isWanted: () => true,
  })
  await assert.rejects(download, (error) => isQuorateError(error, 'no-leader'))
  assert.deepEqual(await disk.list(directory), [])
})

test('a download yields to other work after each millisecond, and removes its file in the end', async () => {
  const disk = createMemoryDisk()
  await disk.makeDirectory(directory)
  let turns = 0
  const download = await openDownload({
    disk,
    time: { ...time, yieldBulkTurn: async () => void turns++ },
    directory,
    cluster,
    openSnapshot: async () => openState(100),
    isWanted: () => true,
  })
  assert.ok(turns > 90, `${turns} turns`)
  const content = await download.read(0, download.sizeBytes)
  const source = { size: content.length, read: (at: number, size: number) => content.subarray(at, at + size) }
  assert.equal(backupStatus(openBackup(source)).totalKey, 100)
  assert.equal((await disk.list(directory)).length, 1)
  download.close()
  for (let turn = 0; turn < 10; turn++) await Promise.resolve()
  assert.deepEqual(await disk.list(directory), [])
})

test('a download that is no longer wanted ends soon, and leaves no file behind', async () => {
  const disk = createMemoryDisk()
  await disk.makeDirectory(directory)
  let turns = 0
  let isDone = false
  const done = (): void => {
    isDone = true
  }
  const download = openDownload({
    disk,
    time,
    directory,
    cluster,
    openSnapshot: async () => ({ ...openState(100), done }),
    isWanted: () => turns++ < 5,
  })
  await assert.rejects(download, (error) => isQuorateError(error, 'cancelled'))
  assert.equal(turns, 6)
  assert.ok(isDone, 'the state can be compacted again')
  assert.deepEqual(await disk.list(directory), [])
})

test('a start removes what a crash has left', async () => {
  const disk = createMemoryDisk()
  await disk.makeDirectory(directory)
  for (const name of ['download-1.tmp', 'identity'])
    await (await disk.open(`${directory}/${name}`, { create: true })).close()
  await removeOldDownloads(disk, directory)
  assert.deepEqual(await disk.list(directory), ['identity'])
})
