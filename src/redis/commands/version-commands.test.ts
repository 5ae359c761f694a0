import assert from 'node:assert/strict'
import { test } from 'node:test'
import { heal, Member } from '../../../test/support/redis-member.ts'
import { ByteReader, ByteWriter, bytesFromLatin1, crc32c, SeededRandom } from '../../base/util/index.ts'
import type { Seen } from '../clocks/index.ts'
import { readUpdate, slotOf, writeUpdate } from '../crdt/index.ts'

function read(member: Member, key = 'cart'): { readonly context: string; readonly texts: readonly string[] } {
  const [context, versions] = member.reply('VGET', key) as [string, [string, number][]]
  return { context, texts: versions.map(([text]) => text) }
}

/** A context as a client could forge it. */
function forge(key: string, seen: readonly Seen[]): string {
  const text = seen.map(({ actor, through }) => `${actor.toString(36)}.${through.toString(36)}.`).join('')
  return text + crc32c(bytesFromLatin1(`${text} ${key}`)).toString(36)
}

test('strings that two nodes wrote concurrently are both there, until a write has seen both', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('SET', 'cart', 'apple')
  right.run('VSET', 'cart', read(right).context, 'pear')
  heal(left, right)
  assert.deepEqual(read(left), read(right))
  assert.deepEqual(read(left).texts, ['apple', 'pear'])
  assert.equal(left.run('GET', 'cart'), '$4 pear')
  assert.equal(right.run('VSET', 'cart', read(left).context, 'both'), ':1')
  heal(left, right)
  assert.deepEqual([read(left).texts, read(right).texts], [['both'], ['both']])
})

test('a write or delete keeps what its context has not seen, also from the same node', () => {
  const member = new Member()
  member.run('SET', 'cart', 'first')
  const { context } = read(member)
  assert.equal(member.run('VSET', 'cart', context, 'second'), ':1')
  assert.equal(member.run('VSET', 'cart', context, 'third'), ':2')
  const both = read(member).context
  assert.equal(member.run('VSET', 'cart', '', 'fourth'), ':3')
  const count = member.kept.length
  assert.equal(member.run('VDEL', 'cart', context), ':3')
  assert.equal(member.kept.length, count, 'nothing has changed')
  assert.equal(member.run('VDEL', 'cart', both), ':1')
  assert.deepEqual(read(member).texts, ['fourth'])
  assert.equal(member.run('VDEL', 'cart', read(member).context), ':0')
  assert.equal(member.run('EXISTS', 'cart'), ':0')
})

test('a context replaces older strings on a node that is behind, and what arrives later stays', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('SET', 'cart', 'first')
  heal(left, right)
  left.run('SET', 'cart', 'second')
  assert.equal(right.run('VSET', 'cart', read(left).context, 'third'), ':1')
  heal(left, right)
  assert.deepEqual(read(left).texts.toSorted(), ['second', 'third'])
})

test('a forged context removes no later write and adds no actor', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('SET', 'cart', 'first')
  const context = forge(
    'cart',
    [0, 1, 2, 3].map((actor) => ({ actor, through: Number.MAX_SAFE_INTEGER })),
  )
  assert.equal(left.run('VSET', 'cart', context, 'forged'), ':1')
  assert.deepEqual(left.kept.at(-1)?.register.seen, [{ actor: 1, through: 2 }])
  right.run('SET', 'cart', 'later')
  heal(left, right)
  assert.deepEqual(read(left).texts.toSorted(), ['forged', 'later'])
})

test('the context of another key, a damaged one and wrong options are refused, and nothing changes', () => {
  const member = new Member()
  member.run('MSET', 'cart', 'apple', 'other', 'pear')
  member.run('SADD', 'set', 'x')
  const { context } = read(member)
  const count = member.kept.length
  const long = forge('cart', new Array(20_000).fill({ actor: 1, through: 1 }))
  for (const bad of [
    read(member, 'other').context,
    context.slice(1),
    `${context}.`,
    'NaN.NaN.0',
    '.',
    long,
  ]) {
    assert.match(member.run('VSET', 'cart', bad, 'x'), /^-BADCONTEXT /)
    assert.match(member.run('VDEL', 'cart', bad), /^-BADCONTEXT /)
  }
  for (const options of ['EX', 'EX 0', 'PX -1', 'EX soon', 'NX 1', 'EX 1 PX 1']) {
    assert.match(member.run('VSET', 'cart', context, 'x', ...options.split(' ')), /^-ERR /, options)
  }
  for (const args of [['VGET'], ['VSET', '', 'x'], ['VDEL', '']]) {
    assert.match(member.run(...args.toSpliced(1, 0, 'set')), /^-WRONGTYPE /)
  }
  assert.equal(member.kept.length, count)
})

test('the versions of a key are limited in number and in bytes, and a write that has seen them all passes', (t) => {
  const member = new Member()
  for (let count = 1; count <= 100; count++) assert.equal(member.run('VSET', 'cart', '', 'x'), `:${count}`)
  assert.match(member.run('VSET', 'cart', '', 'x'), /^-CONFLICT /)
  t.mock.getter(member.keyspace, 'stringSizeMax', () => 10)
  assert.equal(member.run('VSET', 'cart', read(member).context, '123456'), ':1')
  assert.match(member.run('VSET', 'cart', '', '12345'), /^-CONFLICT /)
  assert.equal(member.run('VSET', 'cart', '', '1234'), ':2')
})

test('a counter is one version, and only a context that has seen its increments replaces them', () => {
  const [left, right] = [new Member(1), new Member(2)]
  left.run('INCRBY', 'cart', '5')
  const old = read(left)
  assert.deepEqual(old.texts, ['5'])
  left.run('INCR', 'cart')
  assert.match(left.run('VSET', 'cart', old.context, '0'), /^-CONFLICT /)
  assert.match(left.run('VDEL', 'cart', old.context), /^-CONFLICT /)
  assert.equal(left.run('VSET', 'cart', read(left).context, '100'), ':1')
  right.run('INCR', 'cart')
  heal(left, right)
  assert.deepEqual(read(right).texts, ['101'])
})

test('the versions of a key share its expiry, which a write keeps unless it sets another', () => {
  const member = new Member()
  member.run('VSET', 'cart', '', 'first', 'ex', '10')
  const { context } = read(member)
  member.run('VSET', 'cart', '', 'second')
  member.run('VDEL', 'cart', context)
  assert.equal(member.run('TTL', 'cart'), ':10')
  member.nowMs += 10_000
  assert.deepEqual(read(member).texts, [])
  assert.equal(member.run('VSET', 'cart', '', 'third'), ':1')
  assert.equal(member.run('TTL', 'cart'), ':-1')
})

test('a context from before a collected tombstone resurrects nothing and removes nothing new', () => {
  const member = new Member()
  member.run('SET', 'cart', 'first')
  const { context } = read(member)
  member.run('DEL', 'cart')
  member.data.collectTombstonesBefore(2 ** 40)
  assert.equal(member.run('VDEL', 'cart', context), ':0')
  assert.equal(member.data.isEmpty, true)
  member.run('SET', 'cart', 'second')
  member.run('VSET', 'cart', context, 'third')
  assert.deepEqual(read(member).texts, ['second', 'third'])
})

test('a hidden type does not reappear when the last of several siblings is removed', () => {
  const [left, middle, right] = [new Member(1), new Member(2), new Member(3)]
  left.run('SET', 'cart', 'first')
  middle.run('SADD', 'cart', 'x')
  right.run('SET', 'cart', 'unused')
  right.run('SET', 'cart', 'last')
  const { context } = read(right)
  heal(left, middle, right)
  assert.equal(right.run('VDEL', 'cart', context), ':1')
  assert.equal(right.run('GET', 'cart'), '$5 first')
})

test('1,000 writes of four clients through random nodes leave at most four versions, a short context, and lose no item', () => {
  const random = new SeededRandom(7)
  const members = [1, 2, 3].map((actor) => new Member(actor))
  const anyMember = (): Member => members[Math.floor(random.unit() * members.length)] as Member
  const itemsOf = (texts: readonly string[]): Set<string> => new Set(texts.flatMap((text) => text.split(' ')))
  const clients = [0, 1, 2, 3].map(() => read(anyMember()))
  let countMax = 0
  for (let item = 0; item < 1_000; item++) {
    const index = Math.floor(random.unit() * clients.length)
    const { context, texts } = clients[index] as ReturnType<typeof read>
    const member = anyMember()
    member.run('VSET', 'cart', context, [...itemsOf(texts), item].join(' '))
    for (const update of member.kept.splice(0)) {
      const writer = new ByteWriter()
      writeUpdate(writer, update)
      for (const { data } of members) data.merge(readUpdate(new ByteReader(writer.view())))
    }
    const found = read(anyMember())
    clients[index] = found
    countMax = Math.max(countMax, found.texts.length)
    assert.ok(found.context.length < 30, found.context)
  }
  assert.equal(countMax, 4)
  assert.equal(itemsOf(read(anyMember()).texts).size, 1_000)
  assert.equal(new Set(members.map(({ data }) => data.digestOf(slotOf('cart')))).size, 1)
})
