import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryDisk } from './memory-disk.ts'

const text = (bytes: Uint8Array | undefined): string | undefined =>
  bytes === undefined ? undefined : Buffer.from(bytes).toString()
const bytes = (given: string): Uint8Array => Buffer.from(given)

async function read(disk: MemoryDisk, path: string): Promise<string | undefined> {
  const file = await disk.open(path, { create: false })
  const target = new Uint8Array(await file.size())
  await file.read(0, target)
  return text(target)
}

test('a power cut takes back what was not synced, and nothing else', async () => {
  const disk = new MemoryDisk()
  await disk.makeDirectory('data')
  const file = await disk.open('data/log', { create: true })
  await file.write(0, [bytes('first '), bytes('second')])
  await file.sync()
  await disk.syncDirectory('data')
  await file.write(0, [bytes('FIRST')])
  await file.truncate(8)
  await file.write(8, [bytes('and much more')])
  assert.equal(await read(disk, 'data/log'), 'FIRST seand much more')

  const image = disk.image()
  const after = new MemoryDisk(image)
  assert.equal(await read(after, 'data/log'), 'first second')
  // The image is independent of both disks.
  await (await after.open('data/log', { create: false })).write(0, [bytes('xxxxx')])
  assert.equal(await read(new MemoryDisk(image), 'data/log'), 'first second')
})

test('a durable write needs no sync, but the name of its file does', async () => {
  const disk = new MemoryDisk()
  await disk.makeDirectory('data')
  const file = await disk.open('data/votes', { create: true, durableWrites: true })
  await file.write(0, [bytes('a')])
  assert.equal(await new MemoryDisk(disk.image()).exists('data/votes'), false)
  await disk.syncDirectory('data')
  await file.write(1, [bytes('b')])
  assert.equal(await read(new MemoryDisk(disk.image()), 'data/votes'), 'ab')
})

test('a directory moves with its files', async () => {
  const disk = new MemoryDisk()
  for (const path of ['a', 'a/d', 'b']) await disk.makeDirectory(path)
  const file = await disk.open('a/d/f', { create: true, durableWrites: true })
  await file.write(0, [bytes('f')])
  await disk.syncDirectory('a/d')
  await disk.rename('a/d', 'b/d')
  assert.deepEqual([await disk.list('a'), await disk.list('b')], [[], ['d']])
  assert.equal(await read(new MemoryDisk(disk.image()), 'b/d/f'), 'f')
})

test('a rename and a removal are undone unless their directory was synced', async () => {
  const disk = new MemoryDisk()
  await disk.makeDirectory('data')
  for (const name of ['old', 'new']) {
    const file = await disk.open(`data/${name}`, { create: true, durableWrites: true })
    await file.write(0, [bytes(name)])
  }
  await disk.syncDirectory('data')
  await disk.rename('data/new', 'data/old')
  assert.deepEqual(await disk.list('data'), ['old'])
  const cut = new MemoryDisk(disk.image())
  assert.deepEqual(await cut.list('data'), ['new', 'old'])
  assert.equal(await read(cut, 'data/old'), 'old')
  await disk.syncDirectory('data')
  assert.equal(await read(new MemoryDisk(disk.image()), 'data/old'), 'new')
  await disk.removeTree('data')
  await disk.syncDirectory('data')
  assert.deepEqual(await new MemoryDisk(disk.image()).list('data'), [])
})
