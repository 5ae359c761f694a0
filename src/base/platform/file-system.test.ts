import assert from 'node:assert/strict'
import test from 'node:test'
import { availableBytes, isLocalFileSystem } from './file-system.ts'

const ext4 = 0xef53
const fuse = 0x65735546
const nfs = 0x6969
const mib = 1024 * 1024

const spaces: { name: string; facts: Parameters<typeof availableBytes>[0]; bytes: number }[] = [
  { name: 'a disk', facts: { type: ext4, bsize: 4096, frsize: 4096, bavail: 10 }, bytes: 40_960 },
  {
    name: 'a volume of Docker Desktop, with transfers of 1 MiB',
    facts: { type: fuse, bsize: mib, frsize: 4096, bavail: 10 },
    bytes: 40_960,
  },
  {
    name: 'the same on Node 22, which does not report the unit',
    facts: { type: fuse, bsize: mib, bavail: 10 },
    bytes: 40_960,
  },
  { name: 'small blocks on Node 22', facts: { type: fuse, bsize: 512, bavail: 10 }, bytes: 5_120 },
  {
    name: 'NFS on Node 22, which counts in large blocks',
    facts: { type: nfs, bsize: mib, bavail: 10 },
    bytes: 10 * mib,
  },
]
for (const { name, facts, bytes } of spaces) {
  test(`free space is counted in blocks, not in transfers: ${name}`, () => {
    assert.equal(availableBytes(facts), bytes)
  })
}

test('a file system counts as local only if that is certain', () => {
  assert.ok(isLocalFileSystem({ type: ext4 }, 'linux'))
  for (const type of [fuse, nfs, 0]) assert.ok(!isLocalFileSystem({ type }, 'linux'))
  assert.ok(!isLocalFileSystem({ type: ext4 }, 'darwin'))
})
