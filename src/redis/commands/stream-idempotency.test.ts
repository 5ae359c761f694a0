import assert from 'node:assert/strict'
import test from 'node:test'
import { observe } from '../../../test/support/redis-current.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'

test('a retry gets the first id, raises no event and trims nothing, also after RENAME', () => {
  for (const keyspace of [new Replica().dataset.keyspace(0), new Member().keyspace]) {
    const run = (line: string) => observe(keyspace, line.split(' '))
    const [first, auto] = [run('XADD x IDMP p 1 * f v'), run('XADD x idmpauto p * a 1 b 2')]
    assert.deepEqual(first.events, ['new x', 'xadd x'])
    run('RENAME x y')
    assert.deepEqual(run('XADD y IDMP p 1 MAXLEN 0 * f w'), { reply: first.reply, events: [] })
    assert.equal(run('XADD y IDMPAUTO p * b 2 a 1').reply, auto.reply)
    for (const other of ['IDMP q 1 * f v', 'IDMPAUTO p * a 2 b 1']) run(`XADD y ${other}`)
    assert.equal(run('XLEN y').reply, ':4\r\n')
    run('DEL y')
    assert.deepEqual(run('XADD y IDMP p 1 * f v').events, ['new y', 'xadd y'])
  }
})

test('a stream forgets ids by their count for each producer, by their age, and after a changed setting', () => {
  const replica = new Replica()
  const add = (ids: string): string => replica.run(`XADD x IDMP ${ids} * f v`)
  const lost = add('q 1')
  replica.run('XCFGSET x IDMP-MAXSIZE 2 IDMP-DURATION 5')
  const [other, oldest, kept] = ['q 1', 'p 1', 'p 2', 'p 3'].map(add)
  assert.notEqual(other, lost)
  replica.run('XCFGSET x IDMP-MAXSIZE 2')
  replica.nowMs += 5_000
  assert.deepEqual([add('q 1'), add('p 2')], [other, kept])
  assert.notEqual(add('p 1'), oldest)
  replica.nowMs += 1
  assert.notEqual(add('q 1'), other)
  assert.match(
    replica.run('XINFO STREAM x'),
    /pids-tracked :2 .* iids-tracked :2 .* iids-added :7 .* iids-duplicates :2/,
  )
})
