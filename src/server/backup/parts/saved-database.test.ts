import assert from 'node:assert/strict'
import test from 'node:test'
import { type Effect, encodeEffects } from '../../../redis/dataset/index.ts'
import { slotCount, slotOf } from '../../../redis/structures/index.ts'
import type { Spool } from '../increments/index.ts'
import { databaseOfImage } from './index.ts'

function effect(kind: Effect['kind'], database: number, key = '', value?: string): Effect {
  return { kind, database, key, field: '', value }
}

function keysIn(effects: readonly Effect[], slots = { first: 0, end: slotCount }): string[] {
  const chunks = new Map<string, Uint8Array[]>()
  const spool: Spool = {
    append: (name, chunk) => void chunks.set(name, [...(chunks.get(name) ?? []), chunk]),
    clear: (name) => void chunks.delete(name),
    read: (name) => chunks.get(name) ?? [],
  }
  const database = databaseOfImage(
    [...encodeEffects(effects)],
    { physical: 1, bytes: 30, ...slots },
    { spool, bytesMax: 10 },
  )
  return Array.from(database(0), ({ key }) => key).sort()
}

test('keys that were flushed after the base stay away, also if they are sorted into a bucket by then', () => {
  const old = [effect('string', 1, 'stored', 'x'.repeat(5_000_000)), effect('string', 1, 'waiting', 'x')]
  const later = [effect('string', 1, 'new', 'x'), effect('string', 2, 'other', 'x'), effect('flush', 2)]
  assert.deepEqual(keysIn([...old, effect('flush', 1), ...later]), ['new'])
  assert.deepEqual(keysIn([...old.slice(1), effect('reset', 0), ...later]), ['new'])
})

test('a shard gives only the keys of its hash slots', () => {
  const effects = ['a', 'b', '{a}c'].map((key) => effect('string', 1, key, 'x'))
  assert.deepEqual(keysIn(effects, { first: slotOf('a'), end: slotOf('a') + 1 }), ['a', '{a}c'])
})
