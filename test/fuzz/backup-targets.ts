import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { utf8Encode } from '../../src/base/util/index.ts'
import { EtcdWriter, openBackup, restoredState } from '../../src/etcd/backup/index.ts'
import { checkedSize, metaChecksum, pageHeadSize } from '../../src/etcd/bbolt/format.ts'
import { BoltReader, type BoltSource } from '../../src/etcd/bbolt/index.ts'
import { encodeCommand } from '../../src/etcd/mvcc/index.ts'
import { openTestCore } from '../support/etcd-core.ts'
import { sparseBytes } from '../support/sparse-bytes.ts'
import type { FuzzTarget } from './target.ts'

const folder = join(import.meta.dirname, '../../src/etcd/bbolt/testdata')

/** Files that an operator restores. Somebody else may have written them. */
export function backupTargets(): FuzzTarget[] {
  return [
    {
      name: 'bolt',
      seeds: ['free-list.txt', 'no-free-list.txt'].map((name) =>
        sparseBytes(readFileSync(join(folder, name), 'utf8')),
      ),
      read: (input) => {
        const reader = new BoltReader(sourceOf(input))
        return reader.buckets.map((name) => [...reader.pairs(name)])
      },
      refusals: ['data-damaged'],
      seal: (input) => sealMetas(input, 1024),
    },
    {
      name: 'backup',
      seeds: savedStates(),
      read: (input) => {
        const state = restoredState(openBackup(sourceOf(input)), { bumpRevision: 0, digest: 0 })
        return [state.revision, state.isAccessControlled, [...state.encode()]]
      },
      refusals: ['data-damaged', 'format-unsupported', 'frame-malformed'],
      seal: (input) => sealMetas(input, 4096),
    },
  ]
}

function sourceOf(bytes: Uint8Array): BoltSource {
  return { size: bytes.length, read: (position, count) => bytes.subarray(position, position + count) }
}

/** Corrects the checksums of both metas. */
function sealMetas(input: Uint8Array, pageSize: number): Uint8Array {
  const bytes = input.slice()
  for (const page of [0, pageSize]) {
    const at = page + pageHeadSize
    if (at + checkedSize + 8 > bytes.length) continue
    new DataView(bytes.buffer).setBigUint64(at + checkedSize, metaChecksum(bytes.subarray(at)), true)
  }
  return bytes
}

/** The same state in both formats. */
function savedStates(): Uint8Array[] {
  const core = openTestCore()
  const flags = { previous: false, ignoreValue: false, ignoreLease: false }
  const [key, value] = [utf8Encode('key'), utf8Encode('value')]
  const writes = [
    { kind: 'leaseGrant', id: 7n, ttlSeconds: 60 },
    { kind: 'put', key, value, lease: 7n, ...flags },
    { kind: 'deleteRange', key, rangeEnd: new Uint8Array(0), previous: false },
    { kind: 'put', key, value, lease: 0n, ...flags },
  ] as const
  for (const [at, write] of writes.entries()) {
    core.apply({ index: at + 1, term: 1, timeMs: 0, command: encodeCommand({ session: undefined, write }) })
  }
  const first = core.openSnapshot()
  const chunk = first.next() ?? new Uint8Array(0)
  first.done()
  const writer = new EtcdWriter({ storageVersion: '3.6.0', members: [] })
  const second = core.openSnapshot()
  const steps = writer.write(() => second.next())
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  second.done()
  const size = new Uint8Array(Uint32Array.of(chunk.length).buffer)
  return [
    Buffer.concat([utf8Encode('QRTSAVE1'), size, chunk, new Uint8Array(20)]),
    Buffer.concat([step.value, writer.take()]),
  ]
}
