import assert from 'node:assert/strict'
import test from 'node:test'
import {
  createDisk,
  createTestTime,
  directory,
  endOf,
  firstHeaderBytes,
  newestSegment,
  open,
  overwrite,
  powerCut,
  recordBytes,
  Writer,
} from '../../../test/support/storage/harness.ts'
import { type Disk, silentLogger } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { openStoppedLog } from './stopped-log.ts'

const read = (disk: Disk) =>
  openStoppedLog({
    disk,
    directory,
    time: createTestTime(),
    logger: silentLogger,
    clusterId: 0xc1n,
    nodeId: 0x0an,
  })

/** The bytes of all files. */
async function contentOf(disk: Disk): Promise<ReadonlyMap<string, Uint8Array>> {
  const content = new Map<string, Uint8Array>()
  for (const name of await disk.list(directory)) {
    const file = await disk.open(`${directory}/${name}`, { create: false })
    const bytes = new Uint8Array(await file.size())
    await file.read(0, bytes)
    await file.close()
    content.set(name, bytes)
  }
  return content
}

test('a log with a torn tail is read up to the tail, and no byte of its files changes', async () => {
  const disk = createDisk()
  const writer = new Writer(await open(disk.mount()))
  await writer.append(5)
  await writer.append(100)
  powerCut(disk)
  const hole = firstHeaderBytes + (5 + 33) * recordBytes
  await overwrite(disk, newestSegment(disk), hole, new Uint8Array(2 * recordBytes))

  const mounted = disk.mount()
  const before = await contentOf(mounted)
  const log = await read(mounted)
  const rest = writer.entries.slice(0, 38)
  assert.deepEqual(log.recovered[0]?.end, endOf(rest))
  assert.deepEqual(await log.read(0, 1, 39, 1024 * 1024), rest)
  await log.close()
  assert.deepEqual(await contentOf(mounted), before)
})

test('a directory without a log is refused, and stays empty', async () => {
  const disk = createDisk().mount()
  await disk.makeDirectory(directory)
  await assert.rejects(read(disk), (error) => isQuorateError(error, 'file-not-found'))
  assert.deepEqual(await disk.list(directory), [])
})
