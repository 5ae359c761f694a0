import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { Replica } from '../../../test/support/redis-replica.ts'
import { finish, SeededRandom } from '../../base/util/index.ts'
import { copyKey, TooLargeError } from '../commands/index.ts'
import { effectsInChunks, systemDatabase } from './index.ts'

/** Each line is a request with its reply, or `SELECT n`, or `WAIT ms`. */
function play(script: string, replica = new Replica()): Replica {
  for (const line of script.trim().split(/\n\s*/)) {
    const [request = '', expected] = line.split(' => ')
    const [name, number] = request.split(' ')
    if (name === 'SELECT') replica.selected = Number(number)
    else if (name === 'WAIT') replica.nowMs += Number(number)
    else if (expected === undefined) assert.doesNotMatch(replica.run(request), /^-/, request)
    else assert.equal(replica.run(request), expected, request)
  }
  return replica
}

function followerOf(leader: Replica): Replica {
  return Object.assign(new Replica(), { isWritable: false, nowMs: leader.nowMs }).apply(
    leader.dataset.snapshot(),
  )
}

test('a follower hides an expired key, and only the leader deletes it', () => {
  const leader = play('SET a 1 PX 10\nSET b 1 PX 10\nSET c 1\nWAIT 10')
  leader.dataset.seal()
  const follower = play('GET a => $-1\nDBSIZE => :1\nKEYS * => *1 $1 c', followerOf(leader))
  assert.deepEqual(
    [follower.dataset.expireSome(9), follower.dataset.isDirty, follower.dataset.counts(0).keys],
    [true, false, 3],
  )
  for (const listing of ['DBSIZE', 'KEYS *', 'SCAN 0']) {
    leader.run(listing)
    assert.deepEqual([leader.dataset.isDirty, [...leader.dataset.seal().chunks()]], [true, []], listing)
  }
  leader.events = []
  play('GET a => $-1', leader)
  assert.deepEqual([leader.dataset.expireSome(1), leader.dataset.expireSome(1)], [false, true])
  assert.deepEqual(leader.events, ['changed 0 a', 'expired 0 a: key', 'changed 0 b', 'expired 0 b: key'])
  assert.deepEqual(follower.apply(leader.dataset.seal().chunks()).contents(), leader.contents())
})

test('MOVE, COPY, SWAPDB and FLUSHALL reach the other databases, but not that of the system', () => {
  const replica = new Replica()
  replica.dataset.keyspace(systemDatabase).setString('script', 'return 1')
  play(
    `HSET h a 1 b 2
    HPEXPIRE h 50 FIELDS 1 a
    PEXPIRE h 90
    MOVE h 0 => -ERR source and destination objects are the same
    MOVE h 16 => -ERR DB index is out of range
    MOVE h x => -ERR value is not an integer or out of range
    COPY h h DB 2 => :1
    MOVE h 2 => :0
    MOVE h 1 => :1
    EXISTS h => :0
    SWAPDB 0 16 => -ERR DB index is out of range
    SWAPDB 0 x => -ERR invalid second DB index
    SWAPDB 0 1 => +OK
    PTTL h => :90
    HPTTL h FIELDS 2 a b => *2 :50 :-1
    SELECT 1
    DBSIZE => :0
    FLUSHALL
    SELECT 2
    DBSIZE => :0
    SELECT 16
    DBSIZE => :1`,
    replica,
  )
})

test('the always-writable database exchanges no keys with others and has no field TTLs', () => {
  const [member, replica] = [new Member(), Object.assign(new Replica(), { firstDatabase: 1, selected: 1 })]
  for (const line of [
    'MOVE a 1',
    'COPY a b DB 1',
    'SWAPDB 1 2',
    'HEXPIRE h 1 FIELDS 1 a',
    'HTTL h FIELDS 1 a',
  ])
    assert.match(member.run(...line.split(' ')), /^-ERR .* --redis-mode consistent$/, line)
  for (const line of ['MOVE a 0', 'COPY a b DB 0', 'SWAPDB 1 0'])
    assert.match(replica.run(line), /^-ERR The always-writable/, line)
})

test('hash fields expire', () => {
  play(`HSET h a 1 b 2 c 3 d 4
    HEXPIRE h 2 XX FIELDS 2 a x => *2 :0 :-2
    HEXPIRE h 2 GT FIELDS 1 a => *1 :0
    HPEXPIRE h 1500 NX FIELDS 3 a b c => *3 :1 :1 :1
    HEXPIREAT h 1009 LT FIELDS 2 a d => *2 :0 :1
    HTTL h FIELDS 2 a d => *2 :2 :9
    HEXPIRETIME h FIELDS 1 a => *1 :1002
    HPERSIST h FIELDS 3 d d x => *3 :1 :-1 :-2
    HINCRBY h a 1
    HINCRBYFLOAT h b 0.5
    HSET h c 5
    HPEXPIRETIME h FIELDS 3 a b c => *3 :1001500 :1001500 :-1
    WAIT 1500
    HLEN h => :2
    HKEYS h => *2 $1 c $1 d
    HDEL h a => :0
    HINCRBY h a 7 => :7
    HSETNX h b 8 => :1
    HPTTL h FIELDS 2 a b => *2 :-1 :-1
    HPEXPIREAT h 0 FIELDS 2 a b => *2 :2 :2
    HPEXPIRE h 1 FIELDS 2 c d
    WAIT 1
    EXISTS h => :0
    HEXPIRE h -1 FIELDS 1 a => -ERR invalid expire time, must be >= 0
    HPEXPIREAT h 70368744177664 FIELDS 1 a => -ERR invalid expire time in 'hpexpireat' command
    HTTL h FIELDS 2 a => -ERR The \`numfields\` parameter must match the number of arguments`)
})

test('active expiry deletes many fields a few at a time, and no read shows them meanwhile', () => {
  const leader = play('HSET small a 1\nHPEXPIRE small 5 FIELDS 1 a')
  for (let i = 0; i < 1_000; i++) play(`HSET h ${i} x\nHPEXPIRE h ${i < 800 ? 5 : 6} FIELDS 1 ${i}`, leader)
  play('WAIT 5\nHLEN h => :200', leader)
  for (const replica of [followerOf(leader), Object.assign(followerOf(leader), { isWritable: true })]) {
    const [, scanned] = replica.reply('HSCAN', 'h', '1', 'COUNT', '900') as [string, string[]]
    assert.equal(scanned.length, 2 * 200)
  }
  leader.dataset.seal()
  play('DEL h', leader).dataset.seal().undo()
  leader.events = []
  let calls = 1
  while (!leader.dataset.expireSome(100)) calls++
  assert.deepEqual([calls, leader.dataset.counts(0).keys], [9, 1])
  play('WAIT 1', leader).dataset.expireSome(100)
  assert.deepEqual([leader.dataset.usedBytes, leader.events.at(-1)], [0, 'expired 0 h: last fields'])
})

test('a watch breaks when its key changes in its database', () => {
  const cases = {
    'SELECT 1\nSET a 2': true,
    'SET a 2\nFLUSHDB\nSWAPDB 0 3': false,
    'SET a 2\nSET absent 2\nMOVE absent 1': true,
    'SWAPDB 1 3': true,
    FLUSHALL: true,
    'WAIT 100': true,
    'SELECT 1\nGET expired': false,
  }
  for (const [script, isBroken] of Object.entries(cases)) {
    const replica = play('SELECT 1\nSET a 1 PX 101\nSET expired 1 PX 1\nSELECT 0\nWAIT 1')
    const watch = replica.dataset.watch(() => replica.nowMs)
    for (const key of ['a', 'absent', 'expired']) watch.add(key, 1)
    play(script, replica)
    assert.equal(watch.isBroken, isBroken, script)
  }
})

test('a write with a stale context keeps the versions that it has not seen', () => {
  const replica = play('SET k plain')
  const read = (key = 'k'): [string, [string, number][]] => replica.reply('VGET', key) as never
  const [stale] = read()
  play(`VSET k ${stale} one => :1\nVSET k ${stale} one => :2\nGET k => $3 one`, replica)
  const [both] = read()
  play(`VSET k ${stale} two => :3\nVDEL k ${stale} => :3\nCOPY k other\nVDEL k ${both} => :1`, replica)
  assert.deepEqual([read()[1], read('other')[1].length], [[['two', replica.nowMs + 2]], 3])
  play(`VDEL k ${read()[0]} => :0\nEXISTS k => :0`, replica)
  const member = new Member()
  for (const value of ['a', 'b']) member.run('VSET', 'k', '', value)
  finish(
    copyKey({ keyspace: member.keyspace, key: 'k' }, { keyspace: replica.dataset.keyspace(0), key: 'k' }),
  )
  assert.deepEqual(
    read()[1].map(([value]) => value),
    ['a', 'b'],
  )
})

test('a small change of a large key has a small effect', () => {
  const replica = play('SETRANGE s 9000000 x')
  replica.reply('RPUSH', 'l', ...Array.from({ length: 20_000 }, (_, i) => `${i}`))
  const lines = ['APPEND s y', 'SETRANGE s 70 y', 'SETBIT s 99999 1', 'BITFIELD s INCRBY u8 #5000 1', 'DEL s']
  for (const line of [...lines, 'LPOP l', 'LINSERT l AFTER 9000 x', 'LREM l 1 12000', 'FLUSHDB']) {
    replica.dataset.seal()
    const { pendingBytes } = play(line, replica).dataset
    assert.ok(pendingBytes > 0 && pendingBytes < 20, line)
  }
})

test('a long list has the elements of an array, also after many inserts at one place, on a follower and after undo', () => {
  const seed = 5
  const [random, leader] = [new SeededRandom(seed), new Replica()]
  const expected = Array.from({ length: 1_500 }, (_, i) => `old${i}`)
  leader.reply('RPUSH', 'l', ...expected)
  leader.dataset.seal()
  const [before, follower] = [leader.contents(), followerOf(leader)]
  for (let step = 0; step < 4_000; step++) {
    const text = `${step}`
    const index =
      step % 2 === 0 ? Math.max(0, expected.indexOf('old700')) : random.between(0, expected.length)
    const pivot = expected[index] as string
    const actions = [
      () => leader.run(`RPUSH l ${text}`) && expected.push(text),
      () => leader.run(`LPUSH l ${text}`) && expected.unshift(text),
      () => leader.run('LPOP l') && expected.shift(),
      () => leader.run('RPOP l') && expected.pop(),
      () => leader.run(`LINSERT l AFTER ${pivot} ${text}`) && expected.splice(index + 1, 0, text),
      () => leader.run(`LINSERT l BEFORE ${pivot} ${text}`) && expected.splice(index, 0, text),
      () => pivot !== 'old700' && leader.run(`LREM l 1 ${pivot}`) && expected.splice(index, 1),
    ]
    random.pick(actions)()
  }
  assert.deepEqual(leader.reply('LRANGE', 'l', '0', '-1'), expected, `seed ${seed}`)
  const effects = leader.dataset.seal()
  assert.deepEqual(follower.apply(effects.chunks()).contents(), leader.contents())
  assert.deepEqual(followerOf(leader).contents(), leader.contents())
  effects.undo()
  assert.deepEqual(leader.contents(), before)
})

test('a snapshot has all entries of a stream that stay while it is read', () => {
  const [leader, follower] = [new Replica(), new Replica()]
  for (let i = 1; i <= 900; i++) leader.run(`XADD x ${i} f ${'v'.repeat(1_000)}`)
  leader.dataset.seal()
  for (const chunk of leader.dataset.snapshot()) {
    follower.apply([chunk])
    play(`XTRIM x MAXLEN ${Number(leader.reply('XLEN', 'x')) - 100}\nXADD x * f v`, leader)
  }
  assert.deepEqual(follower.apply(leader.dataset.seal().chunks()).contents(), leader.contents())
})

test('long keys, fields and values span chunks of at most 256 KiB', () => {
  const leader = new Replica()
  const long = (letter: string, size: number): string => `${letter}123456`.repeat(size / 7)
  leader.reply(
    'HSET',
    long('k', 300_000),
    long('f', 21_000),
    long('v', 900_000),
    'a',
    'b',
    'c',
    long('v', 70_000),
  )
  for (let i = 0; i < 20; i++)
    leader.reply('HSET', long(`${i % 9}`, 20_480), long('f', 20_480), long('v', 20_480))
  for (const chunks of [[...leader.dataset.seal().chunks()], [...leader.dataset.snapshot()]]) {
    assert.ok(chunks.every(({ length }) => length <= 256 * 1024))
    assert.deepEqual(new Replica().apply(chunks).contents(), leader.contents())
    assert.throws(() => new Replica().apply(chunks.filter((_, at) => at !== 3)).contents(), {
      code: 'frame-malformed',
    })
  }
})

test('many small changes are sealed in short chunks, which do not each repeat a long key', () => {
  const chunkSizes = (key: string, count: number): number[] => {
    const leader = new Replica()
    leader.reply('RPUSH', key, ...Array.from({ length: count }, (_, at) => `item ${at}`))
    return Array.from(leader.dataset.seal().chunks(), ({ length }) => length)
  }
  assert.ok(Math.max(...chunkSizes('list', 10_000)) < 50_000)
  assert.equal(chunkSizes('k'.repeat(40_000), 100).length, 1)
})

test('a transaction that writes too much changes nothing, but it may write one key any number of times', () => {
  const replica = play('SET a 1')
  replica.dataset.shareOf = () => 0
  const [before, value] = [replica.contents(), 'x'.repeat(1024 * 1024)]
  const write = (keyOf: (i: number) => string): void =>
    replica.dataset.transact(() => {
      for (let i = 0; i < 17; i++) replica.reply('SET', keyOf(i), value)
    })
  assert.throws(() => write(String), TooLargeError)
  assert.deepEqual(replica.contents(), before)
  write(() => 'a')
  play(`STRLEN a => :${value.length}`, replica)
})

test('a transaction with steps lasts until they end, and is undone if they throw or are closed', () => {
  for (const end of ['commit', 'throw', 'close', 'close during the undo']) {
    const replica = play('SET a 1')
    const { dataset } = replica
    const [before, pendingBytes] = [replica.contents(), dataset.pendingBytes]
    const steps = dataset.transact(function* () {
      for (let i = 0; i < 200; i++) replica.reply('RPUSH', 'list', `${i}`)
      yield
      replica.reply('DEL', 'a')
      if (end !== 'commit') throw new RangeError()
    })
    steps.next()
    assert.ok(dataset.hasOpenChanges)
    if (end === 'commit') finish(steps)
    else if (end === 'throw') assert.throws(() => finish(steps), RangeError)
    else {
      if (end !== 'close') assert.ok(!steps.next().done && dataset.hasOpenChanges)
      steps.return()
    }
    assert.equal(dataset.hasOpenChanges, false)
    if (end === 'commit') play('LLEN list => :200\nEXISTS a => :0', replica)
    else assert.deepEqual([replica.contents(), dataset.pendingBytes], [before, pendingBytes])
    assert.deepEqual(new Replica().apply(dataset.seal().chunks()).contents(), replica.contents())
  }
})

test('HSET logs the fields that change, and one if none does', () => {
  const replica = play('HSET h a 1 b 2 c 3')
  const fieldsOf = (line: string): unknown => {
    replica.dataset.seal().commit()
    play(line, replica)
    return Array.from(effectsInChunks(replica.dataset.seal().chunks()), ({ field }) => field)
  }
  assert.deepEqual(fieldsOf('HSET h a 1 b 9 c 3 => :0'), ['b'])
  assert.deepEqual(fieldsOf('HSET h a 1 b 9 c 3 => :0'), ['c'])
})

test('a stream forgets its last entry after an undo, and the sizes of its first ones after their removal', () => {
  const replica = new Replica()
  const add = (id: string, value = 'v'): string => replica.run(`XADD s MAXLEN ~ 60 ${id} f ${value}`)
  for (let at = 1; at <= 80; at++) add(`${at}-0`)
  replica.dataset.seal().commit()
  add('90-0')
  replica.run('XDEL s 1-0')
  replica.dataset.seal().undo()
  assert.equal(add('80-*'), '$4 80-1')
  replica.run('DEL s')
  for (const [at, size] of [1, 1, 3_000, 3_000, 1].entries()) add(`${at + 1}-0`, 'v'.repeat(size))
  // Only the two long entries together are more than a batch.
  play('XTRIM s MAXLEN ~ 4 => :0\nXDEL s 1-0 2-0 => :2\nXTRIM s MAXLEN ~ 2 => :1', replica)
})

test('a trim of a stream reaches a follower and can be undone, whatever the sizes of its entries', () => {
  for (const kept of [0, 1, 1_500, 2_999]) {
    const leader = new Replica()
    for (let at = 1; at <= 3_000; at++)
      leader.reply('XADD', 'x', `${at}-1`, 'f', 'v'.repeat(at % 700 === 0 ? 40_000 : at % 300))
    const follower = new Replica().apply(leader.dataset.seal().chunks())
    const before = leader.contents()
    const rest = leader.reply('XRANGE', 'x', `${3_001 - kept}`, '+')
    assert.equal(leader.reply('XTRIM', 'x', 'MAXLEN', `${kept}`), 3_000 - kept)
    assert.deepEqual(leader.reply('XRANGE', 'x', '-', '+'), rest)
    const effects = leader.dataset.seal()
    assert.deepEqual(follower.apply(effects.chunks()).contents(), leader.contents())
    assert.equal(follower.dataset.checksum, leader.dataset.checksum)
    effects.undo()
    assert.deepEqual(leader.contents(), before)
  }
})

test('large sets have the right intersection, also if their sizes differ widely', () => {
  const replica = new Replica()
  const multiples = (factor: number): string[] =>
    Array.from({ length: Math.floor(12_000 / factor) }, (_, at) => `m${factor * (at + 1)}`)
  for (const factor of [2, 3, 5, 70, 7_001]) replica.reply('SADD', `${factor}`, ...multiples(factor))
  for (const [keys, common] of [
    [[2, 3], 6],
    [[5, 2, 3, 5], 30],
    [[2, 70], 70],
    [[70, 3, 5], 210],
    [[3, 3], 3],
    [[2, 7_001], 14_002],
  ] as const) {
    const { set } = replica.reply('SINTER', ...keys.map(String)) as { set: string[] }
    assert.deepEqual(set.toSorted(), multiples(common).sort(), `${keys}`)
  }
})

test('the checksum tells apart data that differs', () => {
  const scripts = [
    ...'SET a 1|SET a 2|SET b 1|SET a 1 PX 5|SET a 1 PX 6|SELECT 1\nSET a 1|SADD a 1|RPUSH a 1 2|RPUSH a 2 1'.split(
      '|',
    ),
    ...'HSET a x 1 y 2|HSET a x 2 y 1|HSET a x 1 y 2\nHEXPIRE a 1 FIELDS 1 x|ZADD a 1 x|ZADD a 1.5 x'.split(
      '|',
    ),
  ]
  assert.equal(new Set(scripts.map((script) => play(script).dataset.checksum)).size, scripts.length)
})

test('a sample has the idle time and the frequency of a random key', () => {
  const replica = new Replica()
  const { dataset } = replica
  dataset.lfu = { logFactor: 0, decayMinutes: 1 }
  play('SET hot 1\nSET cold 1 EX 900\nGET hot\nGET hot\nGET hot\nWAIT 120000\nTTL hot', replica)
  const keys = (among: 'all' | 'expiring'): unknown =>
    new Set(dataset.sample(0, among, 50).map(({ key }) => key))
  assert.deepEqual([keys('all'), keys('expiring')], [new Set(['hot', 'cold']), new Set(['cold'])])
  const [hot, cold] = [dataset.describe(0, 'hot'), dataset.describe(0, 'cold')]
  assert.deepEqual([hot?.idleMs, hot?.frequency, cold?.frequency], [120_000, 6, 3])
  assert.deepEqual(dataset.counts(0), { keys: 2, expiring: 1, bytes: (hot?.bytes ?? 0) + (cold?.bytes ?? 0) })
})

test('on a follower, a key is idle since its last write or since the restore', () => {
  const leader = play('SET a 1\nSET b 1')
  const follower = Object.assign(new Replica(), { nowMs: 0 }).apply(leader.dataset.seal().chunks())
  for (const nowMs of [1_000_000, 1_005_000]) {
    follower.nowMs = nowMs
    follower.apply(play('INCR a', leader).dataset.seal().chunks())
  }
  play('OBJECT IDLETIME a => :0\nOBJECT IDLETIME b => :5', follower)
})

test('the leader counts the uses that a follower has noted', () => {
  const leader = play('SET a 1\nSET b 1\nSET c 1\nWAIT 5000')
  const used: string[] = []
  const follower = Object.assign(followerOf(leader), { used: (_: number, key: string) => used.push(key) })
  play('WAIT 100\nGET a\nGET a\nGET none\nEXISTS b\nMGET c', follower)
  assert.deepEqual(used, ['a', 'c'])
  follower.dataset.lfu = { logFactor: 0, decayMinutes: 1 }
  play('GET a', follower)
  assert.deepEqual(used, ['a', 'c', 'a'])
  for (const key of ['a', 'none']) leader.dataset.use(0, key)
  play('OBJECT IDLETIME a => :0\nOBJECT IDLETIME b => :5', leader)
})

test('a key counts as expired from its own expiry or that of a field on, whatever other keys do', () => {
  const { dataset } = play(`
    SET plain 1
    SET string 1 PXAT 1000010
    HSET hash a 1 b 2 c 3
    PEXPIREAT hash 1000050
    HPEXPIREAT hash 1000030 FIELDS 1 a
    HPEXPIREAT hash 1000020 FIELDS 1 b
    WAIT 100`)
  const expiredAt = (nowMs: number): readonly string[] =>
    ['none', 'plain', 'string', 'hash'].filter((key) => dataset.hasExpiredAny(0, [key], nowMs))
  assert.deepEqual([1_000_009, 1_000_010, 1_000_020].map(expiredAt), [[], ['string'], ['string', 'hash']])
  const onlyField = play('HSET hash a 1\nHPEXPIREAT hash 1000030 FIELDS 1 a').dataset
  assert.equal(onlyField.hasExpiredAny(0, ['none', 'hash'], 1_000_030), true)
  // A follower checks the keys of a read only if the database has something that has expired.
  assert.deepEqual([dataset.hasExpired(0, 1_000_009), dataset.hasExpired(0, 1_000_010)], [false, true])
  assert.deepEqual([onlyField.hasExpired(0, 1_000_029), onlyField.hasExpired(0, 1_000_030)], [false, true])
})
