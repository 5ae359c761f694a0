import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { gainWithin, ttlUntil } from './ttl.ts'

const nowMs = 1_000_000

test('the time gains half a percent of a TTL, but no more than it lags', () => {
  assert.deepEqual(
    [-5, 0, 1, 200, 201, 2_000, 60_000, 3_600_000].map((ttlMs) =>
      gainWithin({ nowMs, catchUpMs: 60_000 }, ttlMs),
    ),
    [0, 0, 0, 1, 1, 10, 300, 300],
  )
  assert.equal(gainWithin({ nowMs, catchUpMs: 0 }, 2_000), 0)
})

test('a TTL that was just set comes back unchanged', () => {
  for (const catchUpMs of [0, 1, 1_234, 100_000]) {
    const now = { nowMs, catchUpMs }
    for (let ttlMs = 1; ttlMs < 110_000; ttlMs++)
      assert.equal(ttlUntil(now, nowMs + ttlMs + gainWithin(now, ttlMs)), ttlMs)
  }
})

function lagging(): Replica {
  return Object.assign(new Replica(), { nowMs, catchUpMs: 100_000 })
}

test('each command that takes the TTL of a key adds the gain, and no reply shows it', () => {
  const lines = [
    'SET k 1 PX 4000',
    'SET k 1 EX 4',
    'SETEX k 4 1',
    'PSETEX k 4000 1',
    'MSETEX 1 k 1 PX 4000',
    'GETEX k PX 4000',
    'INCREX k PX 4000',
    'VSET k  1 PX 4000',
    'EXPIRE k 4',
    'PEXPIRE k 4000',
    'RESTORE k 4000 PAYLOAD REPLACE',
  ]
  for (const line of lines) {
    const replica = lagging()
    replica.run('SET k 1')
    replica.reply(
      ...line.split(' ').map((word) => (word === 'PAYLOAD' ? `${replica.reply('DUMP', 'k')}` : word)),
    )
    const shown = ['PEXPIRETIME', 'PTTL', 'TTL'].map((name) => replica.reply(name, 'k'))
    assert.deepEqual(shown, [nowMs + 4_020, 4_000, 4], line)
    assert.match(replica.run('PEEK k'), / :4000 /, line)
  }
})

test('so does each command that takes the TTL of a field', () => {
  const lines = [
    'HEXPIRE h 4 FIELDS 1 f',
    'HPEXPIRE h 4000 FIELDS 1 f',
    'HSETEX h PX 4000 FIELDS 1 f 1',
    'HGETEX h EX 4 FIELDS 1 f',
  ]
  for (const line of lines) {
    const replica = lagging()
    replica.run('HSET h f 1')
    replica.run(line)
    const shown = ['HPEXPIRETIME', 'HPTTL', 'HTTL'].map((name) =>
      replica.reply(name, 'h', 'FIELDS', '1', 'f'),
    )
    assert.deepEqual(shown, [[nowMs + 4_020], [4_000], [4]], line)
  }
})

test('a Unix time is stored as it is, and a TTL of 0 deletes', () => {
  const replica = lagging()
  replica.run('HSET h f 1')
  replica.run('PEXPIREAT h 2000000')
  replica.run('HPEXPIREAT h 1500000 FIELDS 1 f')
  assert.equal(replica.run('PEXPIRETIME h'), ':2000000')
  assert.equal(replica.run('HPEXPIRETIME h FIELDS 1 f'), '*1 :1500000')
  replica.run('PEXPIRE h 0')
  assert.equal(replica.run('EXISTS h'), ':0')
})
