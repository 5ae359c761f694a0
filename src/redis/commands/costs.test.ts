import assert from 'node:assert/strict'
import test from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { isSteps } from '../../base/util/index.ts'
import { start } from './execute.ts'
import { Glob } from './glob.ts'

/** A string that counts its bytes that are read, also by `startsWith`, whose loop `countWork` cannot see. */
class CountedString extends String {
  readCount = 0

  override charCodeAt(at: number): number {
    this.readCount++
    return super.charCodeAt(at)
  }

  override startsWith(part: string, at?: number): boolean {
    this.readCount += part.length
    return super.startsWith(part, at)
  }
}

test('the search for a long part of a pattern reads each byte of the text about once', () => {
  for (const pattern of [`*${'a'.repeat(200)}b*`, `*${'?'.repeat(200)}b*`]) {
    const glob = Glob.parse(pattern)
    assert.ok(glob instanceof Glob)
    const text = new CountedString('a'.repeat(2_000))
    assert.equal(glob.matches(text as unknown as string), false)
    assert.ok(text.readCount > text.length / 2 && text.readCount < 2 * text.length, `${text.readCount} reads`)
  }
})

test('the size of an intersection is counted only up to its limit', (t) => {
  const member = new Member()
  const names = Array.from({ length: 100 }, (_, at) => `${at}`)
  member.run('SADD', 'set', ...names.slice(0, 60))
  member.run('SADD', 'other', ...names.slice(10))
  member.run('ZADD', 'scores', ...names.slice(20).flatMap((name) => ['1', name]))
  assert.equal(member.run('SINTERCARD', '3', 'set', 'other', 'set'), ':50')
  assert.equal(member.run('ZINTERCARD', '3', 'other', 'scores', 'set', 'LIMIT', '41'), ':40')
  assert.equal(member.run('ZINTERCARD', '2', 'scores', 'missing'), ':0')
  const lookups = t.mock.method(member.keyspace, 'has')
  assert.equal(member.run('ZINTERCARD', '2', 'other', 'scores', 'LIMIT', '3'), ':3')
  assert.equal(lookups.mock.callCount(), 3)
})

test('a request that deletes many small keys works in short steps', () => {
  const member = new Member()
  const keys = Array.from({ length: 1_000 }, (_, at) => `${at}`)
  for (const args of [['DEL', ...keys], ['UNLINK', ...keys], ['FLUSHALL']]) {
    for (const key of keys) member.keyspace.setString(key, '')
    const { journal } = member.keyspace
    const work = start(member.keyspace, args)
    assert.ok(isSteps(work))
    for (let isDone = false; !isDone;) {
      const before = journal.changeCount
      isDone = work.next().done === true
      assert.ok(journal.changeCount - before < keys.length / 4, args[0])
    }
    assert.equal(member.run('DBSIZE'), ':0')
  }
})
