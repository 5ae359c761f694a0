import assert from 'node:assert/strict'
import test from 'node:test'
import { writeReply } from '../codec/index.ts'
import type { Endpoint } from '../slots/index.ts'
import { eventsBetween, type SentinelFacts, type SentinelView, sentinelReply, viewOf } from './index.ts'

/** Nodes with these numbers. A negative one is down. */
function nodes(port: number, ...numbers: readonly number[]): readonly Endpoint[] {
  return numbers.map((number) => {
    const id = BigInt(Math.abs(number))
    return { id, host: `n${id}`, port, isSecure: false, isUp: number > 0 }
  })
}

function view(changes: Partial<SentinelFacts> = {}, before?: SentinelView): SentinelView {
  const addresses = { servers: nodes(6379, 4, 3, 2, 1), sentinels: nodes(26379, 2, 3, 4) }
  const group = { leader: 3n, term: 7, voters: [2n, 3n, 4n], isAlwaysWritable: false }
  return viewOf({ name: 'shop', self: 4n, nowMs: 0, ...addresses, ...group, ...changes }, before)
}

const ask = (at: SentinelView, line: string): string =>
  writeReply(sentinelReply(at, ['SENTINEL', ...line.split(' ')]), 2)
    .replace(/\r\n(\$\d+\r\n)?/g, ' ')
    .trim()
const events = (before: SentinelView, after: SentinelView): readonly string[] =>
  eventsBetween(before, after).map((event) => event.join(' '))

test('the master is the leader, and the replicas are the other voters', () => {
  assert.equal(ask(view(), 'get-master-addr-by-name shop'), '*2 n3 6379')
  assert.equal(ask(view(), 'Get-Primary-Addr-By-Name shop'), '*2 n3 6379')
  assert.match(
    ask(view(), 'masters'),
    /name shop ip n3 port 6379 runid \w{40} flags master .* num-slaves 2 num-other-sentinels 2/,
  )
  assert.deepEqual(ask(view(), 'slaves shop').match(/ip \w+/g), ['ip n2', 'ip n4'])
  assert.deepEqual(ask(view(), 'sentinels shop').match(/ip \w+ port \d+/g), [
    'ip n2 port 26379',
    'ip n3 port 26379',
  ])
})

test('a node stands in for a leader without an address: a voter if one is up', () => {
  assert.equal(view({ servers: nodes(6379, 4, 2, 1) }).master?.host, 'n2')
  assert.equal(view({ servers: nodes(6379, -2, 1) }).master?.host, 'n1')
  assert.equal(view({ leader: 'unused', voters: [] }).master?.host, 'n1')
  assert.match(ask(view({ servers: [] }), 'master shop'), /^-MASTERDOWN .*--advertise-redis-urls/)
})

test('a failover is announced once, when the next leader is known', () => {
  const servers = nodes(6379, 2, -3, 4)
  const electing = view({ leader: 'lost', servers }, view())
  const elected = view({ leader: 4n, servers }, electing)
  assert.equal(electing.state, 'electing')
  assert.deepEqual(events(view(), electing), ['+sdown master shop n3 6379'])
  assert.deepEqual(events(electing, elected), [
    '+sdown master shop n3 6379',
    '+switch-master shop n3 6379 n4 6379',
    '+slave slave n3:6379 n3 6379 @ shop n4 6379',
    '+sdown slave n3:6379 n3 6379 @ shop n4 6379',
  ])
  assert.deepEqual(events(elected, view({ leader: 4n }, elected)), [
    '-sdown slave n3:6379 n3 6379 @ shop n4 6379',
  ])
  assert.deepEqual(events(electing, view({}, electing)), ['-sdown master shop n3 6379'])
})

test('a node without a leader sends its clients to the next Sentinel, unless database 0 needs none', () => {
  const alone = { leader: 'lost', servers: nodes(6379, -2, -3, 4) } as const
  const electing = view(alone, view())
  const down = view({ ...alone, nowMs: 2_000 }, electing)
  assert.equal(down.state, 'down')
  assert.equal(ask(down, 'get-master-addr-by-name shop'), '*-1')
  assert.match(ask(down, 'master shop'), /^-MASTERDOWN This node reaches no leader/)
  assert.match(ask(down, 'masters'), /flags s_down,master/)
  assert.match(ask(down, 'ckquorum shop'), /^-NOQUORUM/)
  assert.equal(view({ ...alone, isAlwaysWritable: true, nowMs: 1_999 }, electing).state, 'electing')
  assert.equal(view({ ...alone, isAlwaysWritable: true, nowMs: 2_000 }, electing).master?.host, 'n4')
})

test('an unknown name and a change of the topology are refused with the reason', () => {
  for (const word of ['get-master-addr-by-name', 'master', 'replicas', 'sentinels', 'ckquorum'])
    assert.match(ask(view(), `${word} Shop`), /^-ERR No such master with that name.*'shop'/)
  for (const line of [
    'failover shop',
    'monitor a n1 1 2',
    'remove shop',
    'reset *',
    'set shop quorum 1',
    'config set a b',
  ])
    assert.match(ask(view(), line), /^-ERR SENTINEL \w+ is refused: ./)
  assert.match(ask(view(), 'master'), /wrong number of arguments for 'sentinel\|master'/)
  assert.match(ask(view(), 'constructor'), /unknown subcommand 'constructor'/)
})
