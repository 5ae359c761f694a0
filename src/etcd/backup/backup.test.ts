import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { sparseBytes } from '../../../test/support/sparse-bytes.ts'
import {
  compareIds,
  isQuorateError,
  latin1FromBytes,
  SeededRandom,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  accessName,
  encodeAccess,
  encodeRole,
  encodeUser,
  rolePrefix,
  userPrefix,
} from '../../cluster/auth/index.ts'
import { type BoltSource, BoltWriter } from '../bbolt/index.ts'
import type { KeyValue } from '../codec/index.ts'
import { type ConsistentCore, encodeCommand, everyKey, plainRange, type WriteCommand } from '../mvcc/index.ts'
import { encodeChange, encodeRevision } from './etcd-schema.ts'
import { BackupContent, backupStatus, EtcdWriter, openBackup, restoredState } from './index.ts'
import type { RestoreChanges } from './restored-state.ts'

const cluster = {
  storageVersion: '3.6.0',
  members: [{ id: 2n ** 63n + 5n, name: 'n1', peerUrls: ['http://a:1'], clientUrls: [], isLearner: false }],
}
const verifier = {
  salt: Uint8Array.of(1),
  iterations: 4096,
  storedKey: Uint8Array.of(2),
  serverKey: Uint8Array.of(3),
}
const bcrypt = '$2a$10$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'
const unchanged = { bumpRevision: 0, digest: 0 }

function run(core: ConsistentCore, write: WriteCommand, timeMs = 0): void {
  const command = encodeCommand({ session: undefined, write })
  core.apply({ index: core.appliedIndex + 1, term: 1, timeMs, command })
}

function put(key: string, value: string, lease = 0n): WriteCommand {
  const flags = { previous: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'put', key: utf8Encode(key), value: utf8Encode(value), lease, ...flags }
}

function remove(key: string): WriteCommand {
  return { kind: 'deleteRange', key: utf8Encode(key), rangeEnd: new Uint8Array(0), previous: false }
}

function finish<T>(steps: Generator<unknown, T, void>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function sourceOf(bytes: Uint8Array): BoltSource {
  return { size: bytes.length, read: (position, count) => bytes.subarray(position, position + count) }
}

/** `meanwhile` runs after the first chunk of the snapshot. */
function save(core: ConsistentCore, meanwhile: () => void = () => undefined): BoltSource {
  const writer = new EtcdWriter(cluster)
  const snapshot = core.openSnapshot()
  const steps = writer.write(() => snapshot.next())
  steps.next()
  meanwhile()
  const head = finish(steps)
  snapshot.done()
  return sourceOf(Buffer.concat([head, writer.take()]))
}

function saveInFirstFormat(core: ConsistentCore): BoltSource {
  const parts: Uint8Array[] = [utf8Encode('QRTSAVE1')]
  const snapshot = core.openSnapshot()
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) {
    parts.push(new Uint8Array(Uint32Array.of(chunk.length).buffer), chunk)
  }
  snapshot.done()
  return sourceOf(Buffer.concat([...parts, new Uint8Array(300)]))
}

function restore(source: BoltSource, options: RestoreChanges = unchanged): ConsistentCore {
  const core = openTestCore()
  const sink = core.beginRestore()
  for (const chunk of restoredState(openBackup(source), options).encode()) sink.write(chunk)
  sink.finish()
  return core
}

/** Everything that clients can read. */
function contentOf(core: ConsistentCore): unknown {
  const revisions = Array.from(
    { length: core.revision - core.compactRevision },
    (_, at) => core.compactRevision + at + 1,
  )
  return {
    revision: core.revision,
    compactRevision: core.compactRevision,
    pairs: revisions.map((revision) => finish(core.range({ ...plainRange(everyKey), revision }))),
    leases: core
      .leaseIds()
      .toSorted(compareIds)
      .map((id) => core.lease(id, 0)),
  }
}

function randomState(seed: number, steps: number): ConsistentCore {
  const core = openTestCore()
  const random = new SeededRandom(seed)
  for (const id of [9n, 2n ** 63n + 1n, 4n])
    run(core, { kind: 'leaseGrant', id, ttlSeconds: 60 + Number(id % 10n) })
  for (let step = 0; step < steps; step++) {
    const key = `key${random.between(0, 12)}`
    if (random.chance(0.2)) run(core, remove(key))
    else run(core, put(key, 'v'.repeat(random.between(0, 30)), random.pick([0n, 0n, 4n, 9n])))
    if (step === steps >> 1) run(core, { kind: 'compact', revision: core.revision - 3 })
  }
  return core
}

test('a restored state has every key at every revision, and the leases, from both formats', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const core = randomState(seed, 60)
    const isCompacted = seed % 2 === 0
    while (isCompacted && core.maintain());
    const before = contentOf(core)
    assert.deepEqual(contentOf(restore(save(core))), before, `seed ${seed}`)
    assert.deepEqual(contentOf(restore(saveInFirstFormat(core))), before, `seed ${seed}`)
  }
})

function textOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): string {
  return [latin1FromBytes(key), latin1FromBytes(value), createRevision, modRevision, version, lease].join(' ')
}

test('a file that Quorate 0.1 has sent is restored', () => {
  const file = readFileSync(join(import.meta.dirname, 'testdata/first-format.txt'), 'utf8')
  const core = restore(sourceOf(sparseBytes(file)))
  const readAt = (revision: number): unknown => {
    const result = finish(core.range({ ...plainRange(everyKey), revision }))
    assert.ok('pairs' in result, 'the revision can be read')
    return result.pairs.map(textOf)
  }
  const lease = 0x462841c16c24155en
  assert.deepEqual(readAt(7), ['a 2 2 3 2 0', 'c 3 6 6 1 0', `d 4 7 7 1 ${lease}`])
  assert.deepEqual(readAt(4), ['a 2 2 3 2 0', 'b 1 4 4 1 0'])
  assert.deepEqual(core.leaseIds().toSorted(compareIds), [0x3caec85d66fe9955n, lease])
  assert.equal(core.compactRevision, 3)
})

/** Users and roles, and a topic. */
function controlledState(revision: number): ConsistentCore {
  const credentials = { scramSha256: verifier }
  const core = openTestCore()
  const permissions = [{ type: 'readwrite', key: utf8Encode('a'), rangeEnd: utf8Encode('b') }] as const
  const entries: readonly (readonly [string, Uint8Array])[] = [
    [accessName, encodeAccess({ isEnabled: true, revision, tokenKey: Uint8Array.of(1, 2) }, undefined)],
    [`${userPrefix}ann`, encodeUser({ roles: ['reader'], credentials: undefined }, undefined)],
    [`${userPrefix}eve`, encodeUser({ roles: [], credentials: { bcrypt, ...credentials } }, undefined)],
    [`${userPrefix}root`, encodeUser({ roles: ['root'], credentials }, undefined)],
    [`${rolePrefix}reader`, encodeRole({ permissions }, undefined)],
    ['kafka-acl/1', utf8Encode('{}')],
    ['topic/orders', utf8Encode('{}')],
  ]
  run(core, {
    kind: 'catalog',
    changes: entries.map(([name, value]) => ({ name, value, expected: undefined })),
  })
  return core
}

function entriesOf(core: ConsistentCore): Record<string, unknown> {
  const entries = core.catalog.entries('')
  return Object.fromEntries(
    entries.map(({ name, value }) => [name, JSON.parse(Buffer.from(value).toString())]),
  )
}

test('the last revision of a backup is read without the others, in the order of the keys', () => {
  for (let seed = 1; seed <= 5; seed++) {
    const core = randomState(seed, 200)
    const content = new BackupContent(openBackup(save(core)))
    const expected = finish(core.range(plainRange(everyKey)))
    assert.ok('pairs' in expected && expected.pairs.length > 5, 'there are keys')
    assert.deepEqual(Array.from(content.pairs(), textOf), expected.pairs.map(textOf))
    assert.equal(content.revision, core.revision)
    assert.equal(content.leaseSeconds.size, core.leaseIds().length)
  }
  const { users, roles } = new BackupContent(openBackup(save(controlledState(5))))
  assert.deepEqual(users, [
    { name: 'ann', roles: ['reader'], hasPassword: false, hash: undefined },
    { name: 'eve', roles: [], hasPassword: true, hash: bcrypt },
    { name: 'root', roles: ['root'], hasPassword: true, hash: undefined },
  ])
  assert.deepEqual(
    roles.map(({ name, permissions }) => [name, permissions.length]),
    [['reader', 1]],
  )
})

test('users and roles are in a backup, but neither the key for tokens nor topics', () => {
  const core = controlledState(5)
  const { 'topic/orders': _, access, ...others } = entriesOf(core)
  const expected = { ...others, access: { isEnabled: true, revision: 5 } }
  assert.ok(JSON.stringify(access).includes('tokenKey'))
  const file = save(core)
  assert.ok(!Buffer.from(file.read(0, file.size)).includes('tokenKey'))
  assert.deepEqual(entriesOf(restore(file)), expected)
  const state = restoredState(openBackup(file), unchanged)
  assert.deepEqual([state.isAccessControlled, state.hasRootPassword], [true, true])
})

test('users that etcd has changed come from its own buckets, with its hashes of passwords', () => {
  const file = save(controlledState(5))
  // As if etcd had changed its users: its revision of them is another one.
  const bytes = Buffer.from(file.read(0, file.size))
  const at = bytes.indexOf('authRevision') + 'authRevision'.length
  bytes.writeBigUInt64BE(6n, at)
  const changed = sourceOf(bytes)
  const expected = {
    access: { isEnabled: true, revision: 6 },
    'role/reader': entriesOf(controlledState(5))['role/reader'],
    'user/ann': { roles: ['reader'] },
    'user/eve': { roles: [], credentials: { bcrypt } },
  }
  const { 'user/root': root, ...others } = entriesOf(restore(changed))
  assert.deepEqual(others, expected)
  // Root had no hash for etcd. It still has a password, so that it can be changed, but nobody knows it.
  assert.match(JSON.stringify(root), /"storedKey":"A+=","serverKey"/)
  assert.equal(restoredState(openBackup(changed), unchanged).hasRootPassword, false)
  const withPassword = entriesOf(
    restore(changed, { ...unchanged, rootCredentials: { scramSha256: verifier } }),
  )
  assert.match(JSON.stringify(withPassword['user/root']), /scramSha256/)
})

test('a restored lease keeps its deadline', () => {
  const core = openTestCore()
  run(core, { kind: 'leaseGrant', id: 1n, ttlSeconds: 60 })
  run(core, { kind: 'leaseGrant', id: 2n, ttlSeconds: 60, hasDeadline: true })
  const restored = restore(save(core)).leaseRecords()
  assert.deepEqual(
    restored.map(({ deadlineMs }) => deadlineMs),
    [undefined, 60_000],
  )
})

test('a lease that ends while the snapshot is read is in it, in the right place', () => {
  const core = openTestCore()
  for (let id = 1n; id <= 1_000n; id++) run(core, { kind: 'leaseGrant', id, ttlSeconds: 60 })
  run(core, put('a', '1', 3n))
  const before = contentOf(core)
  const file = save(core, () => {
    for (const id of [1_000n, 900n, 3n, 700n]) run(core, { kind: 'leaseRevoke', id, expired: false })
  })
  assert.deepEqual(contentOf(restore(file)), before)
})

test('a bumped revision hides all that was before from clients that saw it', () => {
  const core = restore(save(randomState(1, 20)), { bumpRevision: 1000, digest: 0 })
  assert.equal(core.compactRevision, core.revision)
  assert.ok(core.revision > 1000)
  const before = finish(core.range(plainRange(everyKey)))
  run(core, put('new', '1'))
  assert.equal(core.revision, core.compactRevision + 1)
  while (core.maintain());
  assert.deepEqual(finish(core.range({ ...plainRange(everyKey), revision: core.revision - 1 })), before)
  // etcd continues from such a file with the same revision.
  const again = restore(save(core))
  assert.equal(again.revision, core.revision)
})

const skipping = { ...unchanged, skipsRevisions: true }
const restoredMs = Date.UTC(2030, 0)

/** Restores, and puts one key at this time. */
function resumed(file: BoltSource, timeMs: number): ConsistentCore {
  const core = restore(file, skipping)
  run(core, put('new', '1'), timeMs)
  return core
}

/** Returns a function that lists the revisions of the new events, or the end of the watch. */
function watch(core: ConsistentCore, startRevision: number): () => (number | string)[] {
  const stream = core.openWatchStream(() => undefined)
  const flags = { previous: true, noPut: false, noDelete: false, progressNotify: false, fragment: false }
  stream.create({ ...everyKey, ...flags, watchId: 0, startRevision })
  return () => {
    const seen: (number | string)[] = []
    while (core.maintain());
    for (let output = stream.next(1e6); output !== undefined; output = stream.next(1e6)) {
      if (output.kind === 'events') seen.push(...output.events.map(({ pair }) => pair.modRevision))
      if (output.kind === 'compacted') seen.push(`compacted ${output.compactRevision}`)
    }
    return seen
  }
}

function readAt(core: ConsistentCore, revision: number): unknown {
  const result = finish(core.range({ ...plainRange(everyKey), revision }))
  return result.kind === 'refused' ? result.code : result.pairs
}

test('each later restore continues further, whichever backup it takes and whatever the clock says', () => {
  const old = save(randomState(1, 20))
  const first = resumed(old, restoredMs)
  assert.equal(resumed(old, restoredMs).digest, first.digest)
  const second = resumed(save(first), restoredMs + 1_000)
  assert.ok(second.revision > first.revision + 50_000)
  assert.ok(resumed(old, restoredMs + 2_000).revision > second.revision + 50_000)
  for (const file of [old, save(second)])
    assert.ok(resumed(file, 0).revision > backupStatus(openBackup(file)).revision + 1e9)
  const { revision } = first
  run(first, put('new', '2'), restoredMs + 5_000)
  assert.equal(first.revision, revision + 1)
})

test('skipped revisions are compacted and earlier ones are readable, also after the next backup', () => {
  const old = randomState(1, 20)
  const last = old.revision
  const first = resumed(save(old), restoredMs)
  const end = first.revision - 1
  for (const core of [first, restore(save(first)), restore(saveInFirstFormat(first))]) {
    for (const revision of [old.compactRevision, last])
      assert.deepEqual(readAt(core, revision), readAt(old, revision))
    assert.deepEqual(readAt(core, end), readAt(old, last))
    for (const revision of [last + 1, last + 2, end - 1]) {
      assert.equal(readAt(core, revision), 'revision-compacted')
      assert.deepEqual(watch(core, revision)(), [`compacted ${end}`])
    }
    assert.deepEqual(watch(core, last)(), [last, end + 1])
    assert.deepEqual(watch(core, end)(), [end + 1])
    assert.deepEqual(finish(core.hash(0)), finish(first.hash(0)))
  }
})

test('a watch from before the first command ends only if it has seen a lost revision', () => {
  const core = restore(save(randomState(1, 20)), skipping)
  const watches = [0, core.revision + 1, core.revision + 2].map((start) => watch(core, start))
  run(core, put('new', '1'), restoredMs)
  const { revision } = core
  assert.deepEqual(
    watches.map((seen) => seen()),
    [[revision], [revision], [`compacted ${revision - 1}`]],
  )
})

test('a compaction at a skipped revision goes to their end, and a later one removes their marks', () => {
  const old = randomState(1, 20)
  const core = resumed(save(old), restoredMs)
  const pairs = readAt(core, 0)
  for (const [revision, expected, marks] of [
    [old.revision + 5, core.revision - 1, 1],
    [core.revision, core.revision, 0],
  ] as const) {
    run(core, { kind: 'compact', revision })
    const hash = finish(core.hash(0))
    while (core.maintain());
    assert.equal(core.compactRevision, expected)
    assert.deepEqual(finish(core.hash(0)), hash)
    assert.equal(finish(core.load(false)), true)
    assert.deepEqual(readAt(restore(save(core)), 0), pairs)
    const items = [...openBackup(save(core)).items()]
    assert.equal(items.filter((item) => item.kind === 'change' && item.record.key.length === 0).length, marks)
  }
})

test('a state without keys is saved and restored', () => {
  const core = openTestCore()
  core.applyNothing({ index: 1, term: 1 })
  const file = save(core)
  assert.deepEqual([backupStatus(openBackup(file)).revision, backupStatus(openBackup(file)).totalKey], [1, 0])
  assert.equal(restore(file).revision, 1)
})

test('revisions that etcd skipped count, although they have no key', () => {
  const writer = new BoltWriter()
  const bucket = writer.beginBucket(utf8Encode('key'))
  bucket.put(encodeRevision(70, 0), new Uint8Array(0))
  bucket.end()
  const head = writer.finish()
  assert.equal(restore(sourceOf(Buffer.concat([head, writer.take()]))).revision, 70)
})

test('a backup that lacks a change is refused, unless its history is given up', () => {
  const writer = new BoltWriter()
  const bucket = writer.beginBucket(utf8Encode('key'))
  const key = utf8Encode('k')
  const record = { isPut: true, key, value: key, createRevision: 3, version: 1, lease: 0n }
  bucket.put(encodeRevision(3, 0), encodeChange({ kind: 'change', revision: 3, sub: 0, record }))
  bucket.end()
  const head = writer.finish()
  const file = sourceOf(Buffer.concat([head, writer.take()]))
  assert.throws(() => restoredState(openBackup(file), unchanged), /revision 2 is missing/)
  assert.equal(restore(file, { ...unchanged, bumpRevision: 10 }).revision, 13)
})

test('a file that is no backup is refused with the reason', () => {
  for (const text of ['', 'QRTSAVE1', 'hello '.repeat(5000)]) {
    const open = (): unknown => restoredState(openBackup(sourceOf(utf8Encode(text))), unchanged)
    assert.throws(open, (error) => isQuorateError(error, 'data-damaged'), JSON.stringify(text.slice(0, 20)))
  }
})

test('a restored cluster knows whether access control is on', () => {
  const core = controlledState(5)
  const isOn = (): boolean => restoredState(openBackup(save(core)), unchanged).isAccessControlled
  assert.equal(isOn(), true)
  const value = encodeAccess({ isEnabled: false, revision: 6, tokenKey: undefined }, undefined)
  run(core, { kind: 'catalog', changes: [{ name: accessName, value, expected: undefined }] })
  assert.equal(isOn(), false)
})
