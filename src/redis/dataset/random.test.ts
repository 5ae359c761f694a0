import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { CopyingReplica, contentsOf, Replica } from '../../../test/support/redis-replica.ts'
import {
  bytesFromLatin1,
  finish,
  SeededRandom,
  Span,
  SpanSource,
  spanSizeMax,
  type Text,
} from '../../base/util/index.ts'
import { type Reply, writeReply } from '../codec/index.ts'
import { findCommand, type Keyspace, start } from '../commands/index.ts'
import type { Effects } from './index.ts'

/** A lowercase letter stands for a random argument: see `requestOf`. */
const shared = `
SET s v|SET k v|SET s v PX t|SET s v KEEPTTL|SET s v NX GET|SET s v XX|SETNX s v|PSETEX s t v|GET s|GETSET s v|GETDEL s
GETEX s PX t|GETEX s PERSIST|MGET s k|MSET s v s v|MSETNX s v s v|STRLEN s|APPEND s v|APPEND s w|GETRANGE s o o
GETRANGE s n n|SETRANGE s o v|SETRANGE s o w|INCR s|DECRBY s n|INCRBY s 9223372036854775807|INCRBYFLOAT s 1.5|SETBIT s o 1
SETBIT s o 0|GETBIT s o|BITCOUNT s|BITCOUNT s n o|BITPOS s 1|BITOP XOR s s s|BITFIELD s INCRBY u8 o 77 GET i16 o
BITFIELD s SET u4 n 3 SET u4 o 1|BITFIELD s OVERFLOW FAIL INCRBY u2 o 9|PFADD p v|PFCOUNT p|DEL k|EXISTS k k|TYPE k
PEXPIRE k t|PEXPIRE k n|PEXPIRE k t GT|PTTL k|PERSIST k|RENAME k k|RENAMENX k k|COPY k k|COPY k k REPLACE|OBJECT ENCODING k
HSET h v v v v|HSET h v w|HSETNX h v v|HGET h v|HDEL h v v|HLEN h|HGETALL h|HKEYS h|HEXISTS h v|HINCRBY h v n
HINCRBYFLOAT h v 0.5|HSCAN h 1 COUNT 2|SADD e v v v|SREM e v v|SCARD e|SMEMBERS e|SISMEMBER e v|SMOVE e e v|SINTERSTORE e e e
SUNIONSTORE k e e|SDIFF e e|SORT e ALPHA STORE l|SORT l ALPHA DESC|ZADD z n v n v|ZADD z GT CH n v|ZADD z INCR inf v
ZINCRBY z n v|ZINCRBY z -inf v|ZREM z v|ZRANGE z n n WITHSCORES|ZRANK z v|ZPOPMIN z 2|ZPOPMAX z|ZCOUNT z n n
ZREMRANGEBYRANK z n n|ZREMRANGEBYSCORE z n n|ZUNIONSTORE z 2 z z|ZRANGESTORE z z n n|ZMPOP 2 z z MIN|LPUSH l v v v
RPUSH l v v v|RPUSH l w|LPUSHX l v|LPOP l|RPOP l 2|LMPOP 2 l l LEFT COUNT 2|LMOVE l l LEFT RIGHT|LMOVE l l LEFT LEFT
LMOVE l l RIGHT RIGHT|RPOPLPUSH l l|LRANGE l 0 -1|LTRIM l n n|LINDEX l n|LSET l n v|LINSERT l BEFORE v v|LINSERT l AFTER v v
LREM l n v|LPOS l v RANK -1|XADD x * v v|XADD x * v w|XADD x MAXLEN 3 * v v|XLEN x|XRANGE x - +|XREVRANGE x + - COUNT 2
XTRIM x MAXLEN 1|XDEL x i|XGROUP CREATE x g 0 MKSTREAM|XGROUP DESTROY x g|XGROUP DELCONSUMER x g v
XREADGROUP GROUP g v COUNT 2 STREAMS x >|XACK x g i|XPENDING x g|XAUTOCLAIM x g v 0 0|XCLAIM x g v 0 i|XINFO STREAM x FULL
XINFO GROUPS x`
  .slice(1)
  .split(/[|\n]/)
/** Only a dataset has these, or it has other replies. */
const own = `
HPEXPIRE h t FIELDS 2 v v|HPEXPIRE h t LT FIELDS 2 v v|HPEXPIRE h n FIELDS 1 v|HPERSIST h FIELDS 1 v|MOVE k d
COPY k k DB d REPLACE|SWAPDB d d|VSET s  v|VDEL s `
  .slice(1)
  .split(/[|\n]/)
/** Each walks all slots. */
const rare = ['KEYS *', 'DBSIZE', 'FLUSHDB']
const unordered = /^(HGETALL|HKEYS|SMEMBERS|SDIFF|KEYS)$/

function requestOf(random: SeededRandom, lines: readonly string[], nowMs: number): string[] {
  const words: Readonly<Record<string, () => string | number>> = {
    k: () => random.pick([...'sheelzx']) + random.between(0, 2),
    v: () => random.pick(['a', 'b', 'c', '1', '-7', '', '\xff\0']),
    w: () => `${random.between(0, 1_000)}`.repeat(random.pick([30, 30, 30, 100, 100, 2_000, 8_000])),
    n: () => random.between(-4, 5),
    o: () => random.between(0, random.pick([10, 300, 40_000])),
    t: () => random.between(1, 300),
    i: () => `${nowMs - random.between(0, 30)}-0`,
    d: () => random.between(0, 3),
    g: () => random.pick(['one', 'two']),
  }
  const line = random.pick(random.between(0, 300) === 0 ? rare : lines)
  return line
    .split(' ')
    .map((word) => `${words[word]?.() ?? (/^[a-z]$/.test(word) ? word + random.between(0, 2) : word)}`)
}

function shown(name: string, reply: Reply): string {
  const text = writeReply(reply, 2)
  return unordered.test(name) ? text.split('\r\n').sort().join() : text
}

/** The two modes encode a HyperLogLog differently, so only its counts are compared. */
function comparable(keyspace: Keyspace): unknown[] {
  return contentsOf(keyspace).filter((row) => !`${row}`.startsWith('p'))
}

test('random commands have the same replies as in the always-writable database', () => {
  for (const seed of [1]) {
    const [random, member, replica] = [new SeededRandom(seed), new Member(), new Replica()]
    for (let step = 0; step < 6_000; step++) {
      replica.nowMs = member.nowMs += random.between(0, 2)
      const args = requestOf(random, shared, member.nowMs)
      const [name = ''] = args
      const where = `seed ${seed}, step ${step}: ${args.join(' ').slice(0, 80)}`
      assert.equal(shown(name, replica.reply(...args)), shown(name, member.reply(...args)), where)
      if (step % 50 === 0) replica.dataset.expireSome(2)
      if (step % 1_000 === 999)
        assert.deepEqual(comparable(replica.dataset.keyspace(0)), comparable(member.keyspace), where)
    }
  }
})

/** It passes spans to each command that takes them. */
class SpanReplica extends Replica {
  spanCount = 0

  override reply(...args: readonly string[]): Reply {
    const asSpan = (arg: string, at: number): Text => {
      if (at === 0 || arg.length > spanSizeMax) return arg
      this.spanCount++
      return new Span(new SpanSource(bytesFromLatin1(`ab${arg}cd`), 1, arg.length + 4), 2, arg.length)
    }
    const texts = findCommand(args[0] ?? '')?.takesSpans === true ? args.map(asSpan) : args
    return finish(start(this.dataset.keyspace(this.selected), texts))
  }
}

test('commands with spans have the replies, the events and the data of those with strings', () => {
  const random = new SeededRandom(2)
  const [plain, spanned, follower] = [new Replica(), new SpanReplica(), new Replica()]
  const lines = [
    ...shared,
    ...own,
    'ZADD z n v',
    'ZADD z n w',
    'HSET h w v',
    'HMGET h v w',
    'HGET h w',
    'LPUSH l w',
    'SET s w',
  ]
  const likely = lines.filter((line) => findCommand(line.split(' ')[0] ?? '')?.takesSpans === true)
  // Keys of all lengths around a word, and one whose size takes two bytes.
  const lengthened = (word: string): string =>
    /^[a-z][01]$/.test(word) ? word + 'x'.repeat(random.pick([0, 0, 2, 7, 130])) : word
  for (const replica of [plain, spanned]) replica.events = []
  for (let step = 0; step < 8_000; step++) {
    spanned.nowMs = plain.nowMs += random.between(0, 2)
    const args = requestOf(random, random.chance(0.7) ? likely : lines, plain.nowMs).map(lengthened)
    const where = `step ${step}: ${args.join(' ').slice(0, 80)}`
    assert.deepEqual(spanned.reply(...args), plain.reply(...args), where)
    assert.deepEqual(spanned.events?.splice(0), plain.events?.splice(0), where)
    if (step % 10 < 9) continue
    const [effects, expected] = [spanned.dataset.seal(), plain.dataset.seal()]
    if (random.chance(0.2)) for (const one of [effects, expected]) one.undo()
    else follower.apply(effects.chunks())
    assert.equal(spanned.dataset.checksum, plain.dataset.checksum, where)
  }
  assert.ok(spanned.spanCount > 5_000)
  assert.deepEqual([spanned.contents(), follower.contents()], [plain.contents(), plain.contents()])
})

/** Runs a few random commands in some databases, and sometimes a transaction that fails. */
function runBatch(random: SeededRandom, leader: Replica): Effects {
  const run = (): void => {
    leader.selected = random.between(0, 3)
    leader.reply(...requestOf(random, random.between(0, 8) === 0 ? own : shared, leader.nowMs))
  }
  for (let left = random.between(1, 12); left > 0; left--) {
    leader.nowMs += random.between(0, 2)
    if (random.between(0, 10) > 0) leader.dataset.transact(run)
    else {
      const before = [leader.dataset.checksum, leader.dataset.pendingBytes]
      const fail = (): never => {
        for (let i = 0; i < 8; i++) leader.dataset.transact(run)
        throw new Error('undo')
      }
      assert.throws(() => leader.dataset.transact(fail), /undo$/)
      assert.deepEqual([leader.dataset.checksum, leader.dataset.pendingBytes], before)
    }
  }
  leader.dataset.expireSome(random.between(0, 2))
  return leader.dataset.seal()
}

test('a follower that applies the effects has the data of the leader, which can undo them', () => {
  const seed = 3
  const [random, leader, follower] = [new SeededRandom(seed), new CopyingReplica(), new Replica()]
  const log: Effects[] = []
  for (let round = 0; round < 300; round++) {
    const batches = Array.from({ length: 3 }, () => runBatch(random, leader))
    const lost = batches.splice(random.between(1, 6))
    for (const effects of lost.reverse()) effects.undo()
    log.push(...batches)
    // The fuzziest snapshot has seen all effects of the replay.
    const repeated = round % 20 === 19 ? log.splice(0) : []
    for (const effects of [...batches, ...repeated]) follower.apply(effects.chunks())
    assert.equal(follower.dataset.checksum, leader.dataset.checksum, `seed ${seed}, round ${round}`)
    if (round % 20 === 19)
      assert.deepEqual(follower.contents(), leader.contents(), `seed ${seed}, round ${round}`)
  }
})

test('a replay over a snapshot that was read during changes and undos gives the exact data', () => {
  const seed = 4
  const [random, leader, follower] = [new SeededRandom(seed), new CopyingReplica(), new Replica()]
  for (let round = 0; round < 12; round++) {
    // Long items make a snapshot pause inside of keys.
    for (let i = 0; i < 60; i++) {
      leader.selected = random.between(0, 3)
      const line = random.pick([
        'RPUSH l y',
        'HSET h v y',
        'XADD x * v y',
        'APPEND s y',
        'SADD e y',
        'ZADD z n y',
      ])
      leader.reply(
        ...requestOf(random, [line], 0).map((word) => (word.startsWith('y') ? `${i}`.padEnd(19_000) : word)),
      )
    }
    leader.dataset.seal()
    const log = [runBatch(random, leader)]
    let undoCount = round % 3
    for (const chunk of leader.dataset.snapshot()) {
      follower.apply([chunk])
      if (random.between(0, 5) === 0 && undoCount-- > 0) log.pop()?.undo()
      for (let i = 0; i < 3; i++) log.push(runBatch(random, leader))
    }
    for (const effects of log) follower.apply(effects.chunks())
    assert.deepEqual(follower.contents(), leader.contents(), `seed ${seed}, round ${round}`)
  }
})
