import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryAccess } from '../../../test/support/kafka/memory-access.ts'
import { time } from '../../../test/support/local-store.ts'
import { keyCountAt, lineOf, startSharded } from '../../../test/support/sharded-cluster.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { planSetUser, readSetUser } from '../../redis/acl/index.ts'

const keys = Array.from({ length: 60 }, (_, index) => `key:${index}`)

test('any node serves all keys, and each has three replicas', async () => {
  const { cluster, clientAt } = await startSharded(5)
  const [one, other] = [await clientAt(cluster.members[0]), await clientAt(cluster.members[4])]
  assert.equal(await one(['MSET', ...keys.flatMap((key) => [key, key])]), '+OK')
  await cluster.until(() => cluster.isEqual, 'the keepers have the same')
  const counts = cluster.members.map(keyCountAt)
  assert.equal(
    counts.reduce((sum, count) => sum + count),
    3 * keys.length,
  )
  assert.equal(await other(['MGET', 'missing', ...keys]), `*61 $-1 ${keys.join(' ')}`)
  assert.equal(await other('DBSIZE'), ':60')
  assert.deepEqual((await other('KEYS key:*')).split(' ').slice(1).sort(), keys.toSorted())
  assert(keys.includes(await other('RANDOMKEY')))
  const found: string[] = []
  let cursor = '0'
  do {
    const [, next = '', , ...some] = (await other(`SCAN ${cursor} COUNT 4`)).split(' ')
    found.push(...some)
    cursor = next
  } while (cursor !== '0')
  assert.deepEqual(found.sort(), keys.toSorted())
  assert.equal(await other(['DEL', ...keys.slice(0, 10), 'missing']), ':10')
  assert.equal(await other('FLUSHALL'), '+OK')
  assert.equal(await one('DBSIZE'), ':0')
})

test('scripts, transactions and blocking commands run at a replica of their keys', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(5)
  const { replicas, others } = placeOf('a')
  const [far, near] = [await clientAt(others[0]), await clientAt(replicas[0])]
  const sha = await far(['SCRIPT', 'LOAD', "return redis.call('incrby', KEYS[1], ARGV[1])"])
  assert.equal(await far(`EVALSHA ${sha} 1 a 5`), ':5')
  assert.match(await far(['EVAL', "return redis.call('get', 'b')", '1', 'a']), /only use keys in the slot/)
  assert.match(await near(['EVAL', "return redis.call('dbsize')", '0']), /only use keys in the slot/)
  const transaction = async (...lines: readonly string[]): Promise<string> => {
    for (const line of ['MULTI', ...lines]) await far(line)
    return far('EXEC')
  }
  assert.equal(await transaction('INCR a', 'SET {a}2 two', 'GET {a}2'), '*3 :6 +OK two')
  assert.match(await transaction('INCR a', 'INCR b'), /^-CROSSSLOT/)
  assert.equal(await far('WATCH a'), '+OK')
  assert.equal(await transaction('INCR a'), '*1 :7')
  assert.equal(await far('WATCH a'), '+OK')
  assert.equal(await near('INCR a'), ':8')
  assert.match(await transaction('INCR a'), /^(\*|\$)-1$/)
  assert.equal(await far('GET a'), '8')

  assert.match(await far('BZPOPMIN {a}jobs 0.5'), /^(\*|\$)-1$/)
  const taken = (await cluster.connect(present(others[1], 'two do not keep it'))).call(
    'BZPOPMIN',
    '{a}jobs',
    '0',
  )
  await scheduler.run(5_000)
  assert.equal(await near('ZADD {a}jobs 1 first'), ':1')
  assert.equal(lineOf(await scheduler.complete(taken)), '*3 {a}jobs first 1')
})

test('the next keeper answers while one is away, and a write without an answer is not repeated', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(5)
  const { replicas, others } = placeOf('a')
  const [first, asking] = [present(replicas[0], 'a keeper'), present(others[0], 'another one')]
  const far = await clientAt(asking)
  assert.equal(await far('INCR a'), ':1')
  cluster.cutOneWay(first, asking)
  assert.match(await far('INCR a'), /^-OUTCOMEUNKNOWN/)
  const beganMs = scheduler.now
  assert.equal(await far('INCR a'), ':3')
  assert(scheduler.now - beganMs < 2_000)
  assert.equal(await far('WAIT 2 100'), ':0')
  cluster.heal()
  assert.equal(await far('WAIT 2 20000'), ':2')
  assert.equal(await far('WAITAOF 1 2 20000'), '*2 :1 :2')
})

test('a client of a node without a replica reads its own write before the replicas have exchanged it', async () => {
  const { cluster, clientAt, placeOf } = await startSharded(5)
  const { replicas, others } = placeOf('a')
  const far = await clientAt(others[0])
  for (const replica of replicas) cluster.cut([replica], replicas)
  assert.equal(await far('SET a new'), '+OK')
  assert.equal(await far('GET a'), 'new')
})

test('a client reads its own write when its node loses the first replica for a moment, and when it returns there', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(5)
  const { replicas, others } = placeOf('a')
  const { store } = present(replicas[0]?.running, 'it runs')
  const far = await clientAt(others[0])
  for (const value of ['at the first', 'at the second']) {
    for (const replica of replicas) cluster.cut([replica], replicas)
    assert.equal(await far(['SET', 'a', value]), '+OK')
    store.isDiskFull = !store.isDiskFull
    scheduler.after(200, () => cluster.heal())
    assert.equal(await far('GET a'), value)
  }
})

test('a replica with a full disk leaves its requests to the next one, until it has caught up', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(4)
  const { replicas, others } = placeOf('a')
  const { store } = present(replicas[0]?.running, 'it runs')
  const far = await clientAt(others[0])
  store.isDiskFull = true
  const beganMs = scheduler.now
  for (const count of [1, 2, 3]) assert.equal(await far('INCR a'), `:${count}`)
  assert(scheduler.now - beganMs < 500, 'no request waits for a handoff to the full one')
  store.isDiskFull = false
  for (let count = 4; count < 40; count++) {
    assert.equal(await far('INCR a'), `:${count}`)
    await scheduler.run(100)
  }
  for (const replica of replicas) cluster.cut([replica], replicas)
  await far('INCR a')
  assert.equal(await (await clientAt(replicas[0]))('GET a'), '40')
})

test('a member without a keeper takes writes, says nothing false, and gives the writes to the keepers later', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(5)
  const alone = present(placeOf('a').others[0], 'a member does not keep it')
  const far = await clientAt(alone)
  await far('SET {a}old there')
  for (const round of [1, 2]) {
    await scheduler.run(1_000)
    cluster.cut([alone], cluster.members)
    assert.equal(await far('INCRBY a 10'), ':10')
    assert.equal(await far(`SET {a}new ${round} EX 1000`), '+OK')
    assert.equal(await far('GET {a}new'), `${round}`)
    for (const line of [
      'GET {a}old',
      'DEL {a}old',
      'GET a',
      'DBSIZE',
      'SCAN 0 COUNT 100',
      'SET {a}lock me NX',
    ]) {
      assert.match(await far(line), /^-NOREPLICAS/, line)
    }
    cluster.heal()
    await cluster.until(() => cluster.isEqual, 'the member has dropped what the keepers have')
    assert.equal(await far('MGET a {a}new {a}old'), `*3 ${10 * round} ${round} there`)
  }
  cluster.crash(alone)
  await scheduler.complete(cluster.start(alone))
  assert.equal(keyCountAt(alone), 0)
})

test('quorums and majorities count the replicas of a key, whichever other nodes are down', async () => {
  const { cluster, clientAt, placeOf } = await startSharded(7, { reads: 'quorum', writes: 'quorum' })
  const { replicas, others } = placeOf('a')
  for (const member of [...others.slice(1), ...replicas.slice(0, 1)]) cluster.crash(member)
  const [far, near] = [await clientAt(others[0]), await clientAt(replicas[2])]
  assert.equal(await far('SET a 1'), '+OK')
  assert.equal(await near('GET a'), '1')
  assert.equal(await far('SET {a}lock me NX'), '+OK')
  assert.equal(await near('SET {a}lock you NX'), '$-1')
  cluster.crash(present(replicas[1], 'a second keeper'))
  assert.match(await near('SET a 2'), /^-NOREPLICAS/)
  assert.match(await near('DEL {a}lock'), /^-NOQUORUM/)
})

test('a replica checks what a script does with the permissions of the client of the other member', async () => {
  const access = new MemoryAccess(time)
  const permission = { type: 'readwrite', key: utf8Encode('{a}own'), rangeEnd: new Uint8Array(0) } as const
  access.request({ kind: 'addRole', role: 'app' })
  access.request({ kind: 'grantPermission', role: 'app', permission })
  await access.addUser('ann', 'pencil', ['app'])
  await access.addUser('root', 'secret', ['root'])
  access.request({ kind: 'enable' })
  const { cluster, clientAt, placeOf } = await startSharded(4)
  cluster.access = {
    control: access.users,
    authenticator: { verifyPassword: async () => true, hashForRedis: String },
  }
  for (const member of cluster.members) cluster.crash(member)
  await cluster.startAll()
  const far = await clientAt(placeOf('a').others[0])
  assert.match(await far('GET {a}own'), /^-NOAUTH/)
  assert.equal(await far('AUTH ann pencil'), '+OK')
  assert.equal(await far(['EVAL', "return redis.call('incr', KEYS[1])", '1', '{a}own']), ':1')
  assert.match(await far(['EVAL', "return redis.pcall('get', '{a}secret')", '1', '{a}own']), /^-NOPERM/)

  // The replica gets an EVAL, and a transaction for each poll.
  const read = readSetUser('ann -@all +script|load +evalsha +get +bzpopmin ~{a}*'.split(' '))
  assert('rules' in read)
  await access.change((catalog) => planSetUser(catalog, 'ann', read.rules, new Map()).changes)
  const sha = await far(['SCRIPT', 'LOAD', 'return redis.pcall(ARGV[1], KEYS[1])'])
  assert.equal(await far(`EVALSHA ${sha} 1 {a}own get`), '1')
  assert.match(await far(`EVALSHA ${sha} 1 {a}own incr`), /^-NOPERM/)
  assert.match(await far(['EVAL', 'return 1', '1', '{a}own']), /^-NOPERM/)
  assert.equal(await far('BZPOPMIN {a}jobs 0.1'), '$-1')
})

test('the subscribers of all members are counted', async () => {
  const { cluster, clientAt } = await startSharded(3, { kept: 'all' })
  for (const member of cluster.members.slice(1)) await (await clientAt(member))('SUBSCRIBE news')
  const client = await clientAt(cluster.members[0])
  assert.equal(await client('PUBSUB NUMSUB other news'), '*4 other :0 news :2')
  assert.equal(await client('pubsub channels n*'), '*1 news')
})
