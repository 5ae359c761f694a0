import assert from 'node:assert/strict'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'

/** Commands that no other test runs, in an order in which each has something to do. */
const cases: readonly (readonly [request: string, answer: string | RegExp])[] = [
  ['ECHO hello', '$5 hello'],
  ['SELECT 0', '+OK'],
  ['SELECT 1', '-ERR DB index is out of range'],
  ['PING a b', "-ERR wrong number of arguments for 'ping' command"],
  ['MULTI\r\nSAVE\r\nEXEC', /^\+OK -ERR Command not allowed inside a transaction -EXECABORT /],
  ['LOLWUT', /Redis ver\. 7/],
  ['MODULE LIST', '*0'],
  ...[
    'ASKING,BGREWRITEAOF,DEBUG SLEEP 1,FAILOVER',
    'MODULE LOAD x,PFDEBUG GETREG k,PFSELFTEST,PSYNC ? -1,REPLICAOF NO ONE,SLAVEOF h 1',
  ]
    .flatMap((requests) => requests.split(','))
    .map((request) => [request, /^-ERR [A-Z]+ is refused: /] as const),
  ['OBJECT HELP', /^\*11 \+OBJECT <subcommand>/],
  ['XGROUP HELP', /\+DESTROY <key> <group>/],
  ['XINFO HELP x', "-ERR wrong number of arguments for 'xinfo|help' command"],
  ['SET a hello', '+OK'],
  ['SUBSTR a 0 1', '$2 he'],
  ['TOUCH a b', ':1'],
  ['PEXPIREAT a 4102444800000', ':1'],
  ['PEXPIRETIME a', ':4102444800000'],
  ['HSET h f 1', ':1'],
  ['HRANDFIELD h', '$1 f'],
  ['SADD s x', ':1'],
  ['SPOP s', '$1 x'],
  ['ZADD z 1 m', ':1'],
  ['ZRANDMEMBER z', '$1 m'],
  ['WATCH a', '+OK'],
  ['UNWATCH', '+OK'],
  ['MULTI\r\nDISCARD', '+OK +OK'],
  ['RANDOMKEY', /^\$1 [ahz]$/],
  ['EVALSHA_RO x 0', '-NOSCRIPT No matching script. Please use EVAL.'],
  ['RPUSH l 1 2 3', ':3'],
  ['BRPOP l 1', '*2 $1 l $1 3'],
  ['BRPOPLPUSH l m 1', '$1 2'],
  ['SCRIPT LOAD "return 7"', /^\$40 [0-9a-f]{40}$/],
  ['PUBSUB NUMPAT', ':0'],
  ['ACL WHOAMI', '$7 default'],
  ['CLUSTER INFO', '-ERR This instance has cluster support disabled'],
  ['ROLE', '*3 $6 master :0 *0'],
  ['COMMAND COUNT', /^:3\d\d$/],
  ['TIME', /^\*2 \$10 \d+ \$\d \d+$/],
  ['SAVE', /^-ERR Quorate writes no RDB file/],
  ['BGSAVE SCHEDULE', /^-ERR Quorate writes no RDB file/],
  [
    'COMMAND INFO mset none',
    '*2 *10 $4 mset :-3 *2 +write +denyoom :1 :-1 :2 *3 +@write +@string +@slow *0 *0 *0 $-1',
  ],
  ['COMMAND LIST FILTERBY PATTERN ms*x', '*2 $6 msetnx $6 msetex'],
  ['WAIT 0 10', ':0'],
  ['LASTSAVE', /^:\d{10}$/],
  ['FLUSHDB', '+OK'],
  ['FLUSHALL ASYNC', '+OK'],
  ['DBSIZE', ':0'],
  ['UNSUBSCRIBE', '*3 $11 unsubscribe $-1 :0'],
  ['PUNSUBSCRIBE', '*3 $12 punsubscribe $-1 :0'],
  ['RESET', '+RESET'],
]

test('each command has its reply over a connection', async (t) => {
  const client = await (await serveRedis(t))()
  for (const [request, answer] of cases) {
    const found = await client.run(request)
    if (typeof answer === 'string') assert.equal(found, answer, request)
    else assert.match(found, answer, request)
  }
  client.send('QUIT\r\n')
  assert.equal(await client.closed(), '+OK\r\n')
})

test('SET takes the last of repeated expiries, and the largest one stays a 64-bit integer', async (t) => {
  const client = await (await serveRedis(t))()
  const repeated = ['set a 1 exat x exat 9000000000', 'set a 2 keepttl keepttl', 'expiretime a']
  assert.equal(await client.run(...repeated), '+OK +OK :9000000000')
  for (const options of ['ex 1 px 2', 'ex 1 keepttl', 'ex x nx xx'])
    assert.equal(await client.run(`set a 1 ${options}`), '-ERR syntax error')
  const largest = 2n ** 63n - 1n
  assert.equal(await client.run(`set a 1 pxat ${largest}`, 'pexpiretime a'), `+OK :${largest}`)
})
