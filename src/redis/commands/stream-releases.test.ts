import assert from 'node:assert/strict'
import test from 'node:test'
import { observe } from '../../../test/support/redis-current.ts'
import { Replica } from '../../../test/support/redis-replica.ts'

function withPending(): Replica {
  const replica = new Replica()
  for (const id of [1, 2, 3]) replica.run(`XADD x ${id} f v`)
  replica.run('XGROUP CREATE x g 0')
  replica.run('XREADGROUP GROUP g ann STREAMS x >')
  return replica
}

test('released entries are claimed in the order of their release, also in a copy', () => {
  const replica = withPending()
  replica.run('XNACK x g FAIL IDS 2 3 1')
  replica.run('COPY x y')
  replica.run('XNACK y g FAIL IDS 1 2')
  assert.match(replica.run('XREADGROUP GROUP g bob CLAIM 5000 STREAMS y >'), /3-0 .* 1-0 .* 2-0 /)
})

test('DUMP keeps released entries pending, with their counts', () => {
  const replica = withPending()
  const keyspace = replica.dataset.keyspace(0)
  replica.run('XNACK x g FATAL IDS 1 2')
  const payload = observe(keyspace, ['DUMP', 'x'])
    .reply.replace(/^\$\d+\r\n/, '')
    .slice(0, -2)
  observe(keyspace, ['RESTORE', 'y', '0', payload])
  assert.match(replica.run('XPENDING y g IDLE 5000 - + 9'), /^\*1 .* 2-0 .* :9223372036854775807$/)
})

test('an entry stays pending after XCLAIM with the largest RETRYCOUNT', () => {
  const replica = withPending()
  replica.run('XCLAIM x g bob 0 1 RETRYCOUNT 9223372036854775807')
  assert.match(replica.run('XPENDING x g - + 1'), /1-0 .* bob .* :9223372036854775807$/)
})
