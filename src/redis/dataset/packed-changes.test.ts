import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { ChangeLog } from './change-log.ts'

const count = 20_000
const numbers = Array.from({ length: count }, (_, at) => `${at}`)

/** A leader and a follower with a large list and hash. */
function committed(): readonly [leader: Replica, follower: Replica] {
  const leader = new Replica()
  leader.reply('RPUSH', 'list', ...numbers)
  leader.reply('HSET', 'hash', ...numbers.slice(0, 4_000))
  const effects = leader.dataset.seal()
  const follower = new Replica().apply(effects.chunks())
  effects.commit()
  return [leader, follower]
}

function changeMany(replica: Replica): void {
  replica.run('LPOP list 17000')
  replica.reply('HSET', 'hash', ...numbers.flatMap((at) => [`${Number(at) % 300}`, at]).slice(0, 12_000))
  replica.reply('HEXPIRE', 'hash', '100', 'FIELDS', '2000', ...numbers.slice(0, 2_000))
  replica.run('COPY list copy')
}

test('very many changes are packed, and still reach a follower and can be undone', (t) => {
  const [leader, follower] = committed()
  const before = leader.contents()
  const take = t.mock.method(ChangeLog.prototype, 'take')
  changeMany(leader)
  const effects = leader.dataset.seal()
  const objectCount = take.mock.calls[0]?.result?.length ?? 0
  assert.ok(objectCount < 100 && leader.dataset.changeCount > count + 25_000, `${objectCount} objects`)
  assert.deepEqual(follower.apply(effects.chunks()).contents(), leader.contents())
  effects.undo()
  assert.deepEqual(leader.contents(), before)
})

test('a transaction that fails after packed changes undoes only its own', () => {
  const [leader, follower] = committed()
  leader.run('LPOP list 17000')
  const before = leader.contents()
  const fail = (): never => {
    leader.run('LPOP list 2900')
    throw new Error('failed')
  }
  assert.throws(() => leader.dataset.transact(fail), /failed/)
  assert.deepEqual(leader.contents(), before)
  assert.deepEqual(follower.apply(leader.dataset.seal().chunks()).contents(), before)
})

test('a page that serves later changes leaves the earlier ones whole', () => {
  const [leader, follower] = committed()
  const states = [leader.contents()]
  const units = [0, 1, 100, 4_096, 4_097, 9_000, 3].map((size) => {
    for (const key of numbers.slice(0, 20)) leader.reply('SET', key, `${size}`.repeat(size).slice(0, size))
    states.push(leader.contents())
    return leader.dataset.seal()
  })
  for (const effects of units.splice(0, 2)) {
    follower.apply(effects.chunks())
    effects.commit()
    assert.throws(() => [...effects.chunks()], /before their memory is used again/)
  }
  new Replica().reply('RPUSH', 'other', ...numbers)
  for (const [at, effects] of units.entries())
    assert.deepEqual(follower.apply(effects.chunks()).contents(), states[at + 3])
  for (const [at, effects] of [...units.entries()].reverse()) {
    effects.undo()
    assert.deepEqual(leader.contents(), states[at + 2])
  }
})
