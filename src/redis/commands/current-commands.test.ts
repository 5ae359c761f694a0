import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, observe, recordedLines, requestIn } from '../../../test/support/redis-current.ts'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'

for (const product of ['redis-8.8', 'valkey-9.1'] as const) {
  test(`replies and events are those of ${product}, in both modes`, () => {
    const lines = recordedLines(product)
    const modes = [
      [new Replica().dataset.keyspace(0), lines],
      [new Member().keyspace, lines.filter((line) => !line.startsWith('H'))],
    ] as const
    for (const [keyspace, expected] of modes) {
      assert.deepEqual(
        expected.map(requestIn).map((args) => lineOf(args, observe(keyspace, args))),
        expected,
      )
    }
  })
}

test('an always-writable cluster has HGETDEL, and names the remedy for field TTLs and streams', () => {
  const member = Object.assign(new Member(), { isOnlyWriter: false })
  member.run('HSET', 'h', 'a', '1')
  for (const line of [
    'HSETEX h FXX FIELDS 1 a 2',
    'HGETEX h EX 0 FIELDS 1 a',
    'XDELEX x IDS 1 1',
    'XACKDEL x g IDS 1 1',
  ])
    assert.match(member.run(...line.split(' ')), /^-ERR .* Use a database from 1 to 15/)
  assert.equal(member.run('HGETDEL', 'h', 'FIELDS', '1', 'a'), '*1 $1 1')
})

test('HGETDEL deletes nothing if its reply would be too large', () => {
  const replica = new Replica()
  const fields = Array.from({ length: 33_000 }, (_, at) => `${at}`)
  const value = 'v'.repeat(4_096)
  // A real hash of this size would make the test slow.
  replica.run('HSET h 0 v')
  replica.dataset.keyspace(0).field = () => value
  assert.match(replica.run(`HGETDEL h FIELDS ${fields.length} ${fields.join(' ')}`), /too large/)
  assert.equal(replica.run('HLEN h'), ':1')
})

test('CLAIM takes the entries that have been idle longest, skips deleted ones, and then reads new ones', () => {
  const replica = new Replica()
  const claim = (options: string): string =>
    replica.run(`XREADGROUP GROUP g bob ${options} STREAMS x >`).replace(/[*$][0-9]+ |[xfv] /g, '')
  for (let id = 1; id <= 6; id++) replica.run(`XADD x ${id} f v`)
  replica.run('XGROUP CREATE x g 0')
  replica.run('XREADGROUP GROUP g ann COUNT 4 STREAMS x >')
  replica.run('XCLAIM x g ann 0 3 IDLE 50')
  replica.nowMs += 100
  assert.equal(claim('CLAIM 100 COUNT 1'), '3-0 :150 :2')
  replica.run('XDEL x 1')
  replica.run('XACK x g 2')
  assert.equal(claim('CLAIM 100 COUNT 2'), '4-0 :100 :1 5-0 :0 :0')
  replica.nowMs += 10
  assert.equal(claim('CLAIM 11'), '6-0 :0 :0')
  assert.equal(claim('CLAIM 10'), '3-0 :10 :3 4-0 :10 :2 5-0 :10 :1')
  assert.match(replica.run('XINFO CONSUMERS x g'), /ann .* inactive :110 .* bob .* inactive :0$/)
  assert.match(replica.run('XINFO STREAM x FULL'), /active-time :1000000 .* active-time :1000110 /)
})

test('an approximate trim with ACKED keeps pending entries, and at least MAXLEN', () => {
  const replica = new Replica()
  for (let id = 1; id <= 250; id++) replica.run(`XADD x ${id} f v`)
  replica.run('XGROUP CREATE x g 0')
  assert.equal(replica.run('XTRIM x ACKED MAXLEN ~ 50'), ':0')
  replica.run('XREADGROUP GROUP g ann COUNT 3 STREAMS x >')
  replica.run('XREADGROUP GROUP g ann NOACK STREAMS x >')
  assert.equal(replica.run('XTRIM x ACKED MAXLEN ~ 50'), ':197')
  assert.match(replica.run('XRANGE x - 200'), /^\*3 /)
})

test('the new operators of BITOP work across pages', () => {
  const replica = new Replica()
  for (const bit of ['a 9', 'a 600000', 'a 600001', 'b 600001', 'b 1200000']) replica.run(`SETBIT ${bit} 1`)
  const found = ['DIFF', 'DIFF1', 'ANDOR', 'ONE'].map((operation) => {
    replica.run(`BITOP ${operation} c a b`)
    return `${replica.run('BITCOUNT c')} ${replica.run('BITPOS c 1 2')}`
  })
  assert.deepEqual(found, [':2 :600000', ':1 :1200000', ':1 :600001', ':3 :600000'])
})
