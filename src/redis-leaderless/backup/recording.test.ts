import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { Member } from '../../../test/support/redis-member.ts'
import { ByteReader } from '../../base/util/index.ts'
import { readUpdate } from '../../redis/crdt/index.ts'
import { pieceBytes } from './pieces.ts'
import { type RecordedStore, Recording } from './recording.ts'

/** A node whose transactions are recorded. */
class Recorded implements RecordedStore {
  readonly recorders: RecordedStore['recorders'] = new Set()
  readonly recording = new Recording(this)
  isHeld = false
  accept = (): boolean => true
  released = (): Promise<void> => Promise.resolve()
  durable = (): Promise<void> => Promise.resolve()
  readonly #member = new Member()

  set(key: string, { before = 0, bytes = 1 } = {}): void {
    this.#member.run('SET', key, 'x'.repeat(bytes))
    for (const update of this.#member.kept.splice(0))
      for (const record of this.recorders) record(update, before)
  }

  keysByPiece(): string[][] {
    const { updates, isLast } = this.recording.next()
    const keys: string[] = []
    for (const reader = new ByteReader(updates); reader.remaining > 0;) keys.push(readUpdate(reader).key)
    return isLast ? [keys] : [keys, ...this.keysByPiece()]
  }
}

test('a cut keeps only the transactions that began before it', async () => {
  const node = new Recorded()
  node.set('early', { before: 4 })
  node.set('late', { before: 5 })
  await node.recording.cut(5)
  assert.deepEqual(node.keysByPiece(), [['early']])
})

test('a cut waits for the end of a running transaction', async () => {
  const node = new Recorded()
  node.set('debit')
  node.isHeld = true
  node.released = async () => {
    node.set('credit')
    node.isHeld = false
  }
  await node.recording.cut(1)
  assert.deepEqual(node.keysByPiece(), [['debit', 'credit']])
})

test('a cut waits until its writes are durable', async () => {
  const node = new Recorded()
  const sync = Promise.withResolvers<void>()
  node.durable = () => sync.promise
  const cut = node.recording.cut(1)
  assert.equal(await Promise.race([cut, setImmediate('waiting')]), 'waiting')
  sync.resolve()
  await cut
})

test('a cut fails if the clock refuses its timestamp', async () => {
  const node = new Recorded()
  node.accept = () => false
  await assert.rejects(node.recording.cut(1), /clocks differ/)
})

test('an update that is larger than a piece gets its own', async () => {
  const node = new Recorded()
  for (const key of ['a', 'b', 'large', 'c']) node.set(key, { bytes: key === 'large' ? pieceBytes : 1 })
  await node.recording.cut(1)
  assert.deepEqual(node.keysByPiece(), [['a', 'b'], ['large'], ['c']])
})

test('a recording stops at 32 MiB, and its cut fails', async () => {
  const node = new Recorded()
  const bytes = 1024 * 1024
  for (let count = 0; count < 31; count++) node.set('key', { bytes })
  assert.equal(node.recorders.size, 1)
  node.set('key', { bytes })
  assert.equal(node.recorders.size, 0)
  await assert.rejects(node.recording.cut(1), /write too fast/)
})
