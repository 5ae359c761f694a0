import assert from 'node:assert/strict'
import test from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { ByteReader, SeededRandom } from '../../base/util/index.ts'
import { readUpdate, type Update } from '../../redis/crdt/index.ts'
import { slotsWhere } from './messages.ts'
import { Scan } from './scan.ts'

/** A node whose data is scanned, and the one that gets the pieces. */
class Scanned {
  readonly source = new Member()
  readonly restored = new Member(2)
  readonly store = { data: this.source.data, followers: new Set<(update: Update) => void>(), isHeld: false }

  run(...args: readonly string[]): void {
    this.source.run(...args)
    for (const update of this.source.kept.splice(0)) for (const follow of this.store.followers) follow(update)
  }

  open(): Scan {
    return new Scan(
      this.store,
      slotsWhere(() => true),
      () => this.source.nowMs,
      'follow',
    )
  }

  /** Returns whether it was the last piece. */
  take(scan: Scan): boolean {
    const { updates, isLast } = scan.next()
    for (const reader = new ByteReader(updates); reader.remaining > 0;)
      this.restored.data.merge(readUpdate(reader))
    return isLast
  }
}

test('a scan shows the data of one moment, although clients move it between slots and tombstones are collected', () => {
  const scanned = new Scanned()
  const { source, restored } = scanned
  const random = new SeededRandom(1)
  const lists = Array.from({ length: 10 }, (_, at) => `list${at}`)
  const names = Array.from({ length: 10 }, (_, at) => `name${at}`)
  for (let job = 0; job < 3_000; job++) scanned.run('RPUSH', random.pick(lists), `job${job}`)
  scanned.run('SET', 'name0', 'the only one', 'PX', '5000')
  const scan = scanned.open()
  while (!scanned.take(scan)) {
    for (let count = 0; count < 20; count++) {
      scanned.run('RPOPLPUSH', random.pick(lists), random.pick(lists))
      scanned.run('RENAME', random.pick(names), random.pick(names))
      scanned.run('INCR', 'count')
    }
    source.data.collectTombstonesBefore(Number.MAX_SAFE_INTEGER)
  }
  const reads = [
    ...lists.map((list) => ['LRANGE', list, '0', '-1']),
    ...names.map((name) => ['PTTL', name]),
    ['MGET', 'count', ...names],
  ]
  for (const args of reads) assert.equal(restored.run(...args), source.run(...args))
  scan.close()
  assert.equal(scanned.store.followers.size, 0)
})

test('one step reads a small part of a large key', () => {
  const scanned = new Scanned()
  scanned.run('SADD', 'large', ...Array.from({ length: 5_000 }, (_, at) => `${at}`))
  const scan = scanned.open()
  for (let [before, isLast] = [0, false]; !isLast;) {
    isLast = scanned.take(scan)
    const count = Number(scanned.restored.reply('SCARD', 'large'))
    assert(count - before <= 1_000)
    before = count
  }
  assert.equal(scanned.restored.reply('SCARD', 'large'), 5_000)
})

test('a large value gets its own piece, so that a piece always fits into a snapshot chunk', () => {
  const scanned = new Scanned()
  const scan = scanned.open()
  scanned.take(scan)
  // These keys are in the first slot, which the scan has passed.
  scanned.run('SET', '', 'x'.repeat(1_000_000))
  scanned.run('SET', '', 'x'.repeat(3_000_000))
  const sizes = [scan.next(), scan.next()].map(({ updates }) => Math.round(updates.length / 1_000_000))
  assert.deepEqual(sizes, [1, 3])
})

test('a scan does not end inside a transaction', () => {
  const scanned = new Scanned()
  const scan = scanned.open()
  scanned.store.isHeld = true
  for (let step = 0; step < 100; step++) assert.equal(scanned.take(scan), false)
})

test('a scan gives up when changes pile up, and clients go on', () => {
  const scanned = new Scanned()
  const scan = scanned.open()
  scanned.take(scan)
  // The empty key is in the first slot.
  const value = 'x'.repeat(2 * 1024 * 1024)
  for (let count = 0; count < 40; count++) scanned.run('SET', '', value)
  assert.equal(scanned.store.followers.size, 0)
  assert.throws(() => scan.next(), { code: 'overloaded' })
})

test('large values that nodes wrote at the same time are in different pieces', () => {
  const scanned = new Scanned()
  const size = 3 * 1024 * 1024
  scanned.run('SET', 'key', 'a'.repeat(size))
  const other = new Member(3)
  other.run('SET', 'key', 'b'.repeat(size))
  for (const update of other.kept) scanned.source.data.merge(update)
  const [measured, scan] = [scanned.open(), scanned.open()]
  for (let isLast = false; !isLast; isLast = scanned.take(scan))
    assert.ok(measured.next().updates.length < 1.1 * size)
  assert.equal(scanned.restored.run('VGET', 'key'), scanned.source.run('VGET', 'key'))
})
