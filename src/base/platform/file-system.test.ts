import assert from 'node:assert/strict'
import test from 'node:test'
import { availableBytes, isLocalFileSystem } from './file-system.ts'

const ext4 = 0xef53
const fuse = 0x65735546
const nfs = 0x6969

test('free space is counted in blocks, not in transfers', () => {
  const dockerDesktop = { bsize: 1024 * 1024, frsize: 4096, bavail: 10 }
  assert.equal(availableBytes(dockerDesktop), 40_960)
})

test('a file system counts as local only if that is certain', () => {
  assert.ok(isLocalFileSystem({ type: ext4 }, 'linux'))
  for (const type of [fuse, nfs, 0]) assert.ok(!isLocalFileSystem({ type }, 'linux'))
  assert.ok(!isLocalFileSystem({ type: ext4 }, 'darwin'))
})
