import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { ByteReader, ByteWriter, isQuorateError, SeededRandom } from '../../base/util/index.ts'
import { timestampAt } from '../clocks/index.ts'
import {
  addToScore,
  addToString,
  CrdtMap,
  digestOfRegister,
  emptyRegister,
  hasValue,
  type Register,
  readUpdate,
  remove,
  scoreOf,
  slotCount,
  slotOf,
  stringOf,
  type Update,
  type Write,
  write,
  writeUpdate,
} from './index.ts'

/** A replica that a test partitions and heals. It applies each change at once and keeps it for the others. */
class Replica {
  readonly data = new CrdtMap()
  readonly log: Update[] = []
  readonly #actor: number
  #timestamp = 0

  constructor(actor: number) {
    this.#actor = actor
  }

  set(key: string, text: string): void {
    this.#change({
      key,
      part: 'string',
      field: '',
      register: write(this.#register(key, 'string'), this.#name(), text),
    })
  }

  add(key: string, amount: bigint): boolean {
    const register = addToString(this.#register(key, 'string'), this.#name(), amount)
    if (register !== undefined) this.#change({ key, part: 'string', field: '', register })
    return register !== undefined
  }

  addMember(key: string, field: string): void {
    const register = this.#register(key, 'set', field)
    this.#change({
      key,
      part: 'set',
      field,
      register: write(register, this.#name(), true),
    })
  }

  removeMember(key: string, field: string): void {
    this.#change({
      key,
      part: 'set',
      field,
      register: remove(this.#register(key, 'set', field), this.#name()),
    })
  }

  setScore(key: string, field: string, score: number): void {
    const register = write(this.#register(key, 'sortedSet', field), this.#name(), score)
    this.#change({ key, part: 'sortedSet', field, register })
  }

  addScore(key: string, field: string, amount: number): void {
    const register = addToScore(this.#register(key, 'sortedSet', field), this.#name(), amount)
    assert(register !== undefined)
    this.#change({ key, part: 'sortedSet', field, register })
  }

  expireAt(key: string, wallMs: number): void {
    const register = this.#register(key, 'expiry')
    this.#change({
      key,
      part: 'expiry',
      field: '',
      register: write(register, this.#name(), wallMs),
    })
  }

  remove(key: string): void {
    const crdtKey = this.data.key(key)
    for (const part of crdtKey?.parts ?? []) {
      for (const [field, register] of crdtKey?.registers(part) ?? []) {
        this.#change({
          key,
          part,
          field,
          register: remove(register as Register<unknown>, this.#name()),
        } as Update)
      }
    }
  }

  text(key: string): string | undefined {
    return stringOf(this.#register(key, 'string'))
  }

  members(key: string): string[] {
    const registers = [...(this.data.key(key)?.registers('set') ?? [])]
    return registers.filter(([, register]) => hasValue(register)).map(([field]) => field)
  }

  score(key: string, field: string): number | undefined {
    return scoreOf(this.#register(key, 'sortedSet', field))
  }

  #register<P extends Update['part']>(key: string, part: P, field = ''): Update<P>['register'] {
    return this.data.key(key)?.register(part, field) ?? emptyRegister
  }

  #name(): { actor: number; timestamp: number } {
    this.#timestamp = Math.max(this.#timestamp + 1, timestampAt(clock++))
    return { actor: this.#actor, timestamp: this.#timestamp }
  }

  #change(update: Update): void {
    this.data.merge(update)
    this.log.push(update)
  }
}

let clock = 1_000
/** Every replica gets every update, as after a network partition. */
function heal(...replicas: readonly Replica[]): void {
  const updates = replicas.flatMap(({ log }) => log)
  for (const { data } of replicas) for (const update of updates) data.merge(update)
}

function pair(): [Replica, Replica] {
  return [new Replica(1), new Replica(2)]
}

test('the later of two strings wins', () => {
  const [left, right] = pair()
  left.set('name', 'first')
  right.set('name', 'second')
  heal(left, right)
  assert.deepEqual([left.text('name'), right.text('name')], ['second', 'second'])
})

test('increments on both sides of a network partition add up, also after another string', () => {
  const [left, right] = pair()
  left.set('visits', '10')
  heal(left, right)
  left.add('visits', 1n)
  right.add('visits', 5n)
  left.add('visits', 1n)
  heal(left, right)
  assert.deepEqual([left.text('visits'), right.text('visits')], ['17', '17'])
  right.set('visits', '0')
  left.add('visits', 3n)
  heal(left, right)
  assert.equal(left.text('visits'), '3', 'the three were added without knowledge of the zero')
  assert.equal(right.add('visits', 2n ** 63n - 1n), false, 'more than 64 bits')
  right.set('visits', 'none')
  assert.equal(right.add('visits', 1n), false, 'no number')
})

test('a member that is added to a set while it is removed elsewhere stays', () => {
  const [left, right] = pair()
  left.addMember('online', 'ada')
  left.addMember('online', 'bob')
  heal(left, right)
  left.remove('online')
  right.addMember('online', 'ada')
  heal(left, right)
  assert.deepEqual([left.members('online'), right.members('online')], [['ada'], ['ada']])
})

test('scores: the last one wins, and increments add up', () => {
  const [left, right] = pair()
  left.setScore('game', 'ada', 10)
  heal(left, right)
  left.addScore('game', 'ada', 0.5)
  right.addScore('game', 'ada', 2)
  heal(left, right)
  assert.deepEqual([left.score('game', 'ada'), right.score('game', 'ada')], [12.5, 12.5])
  left.addScore('game', 'bob', 0.1)
  left.setScore('game', 'bob', 1)
  left.addScore('game', 'bob', 0.2)
  assert.equal(left.score('game', 'bob'), 1.2, 'as if nothing had been added before')
})

test('the later expiry wins, and afterwards an earlier one can be set', () => {
  const [left, right] = pair()
  left.set('session', 'x')
  heal(left, right)
  left.expireAt('session', 5_000)
  right.expireAt('session', 3_000)
  heal(left, right)
  assert.equal(right.data.key('session')?.expiresAt, 5_000)
  right.expireAt('session', 1_000)
  heal(left, right)
  assert.equal(left.data.key('session')?.expiresAt, 1_000)
})

test('a key with two types shows the one that was changed last', () => {
  const [left, right] = pair()
  left.set('thing', 'string')
  right.addMember('thing', 'member')
  heal(left, right)
  assert.deepEqual([left.data.key('thing')?.type, right.data.key('thing')?.type], ['set', 'set'])
  left.remove('thing')
  heal(left, right)
  assert.equal(right.data.key('thing')?.type, undefined)
})

test('of two types that were written in the same moment, all replicas show the same one', () => {
  const [left, right] = pair()
  left.addMember('thing', 'member')
  clock--
  right.setScore('thing', 'member', 1)
  heal(left, right)
  assert.equal(left.data.key('thing')?.type, right.data.key('thing')?.type)
})

test('the type of a key does not depend on tombstones, because replicas collect them at different times', () => {
  const [left, right] = pair()
  left.addMember('thing', 'first')
  left.addMember('thing', 'second')
  right.set('thing', 'string')
  heal(left, right)
  left.removeMember('thing', 'first')
  heal(left, right)
  assert.deepEqual([left.data.key('thing')?.type, right.data.key('thing')?.type], ['string', 'string'])
  left.addMember('thing', 'third')
  heal(left, right)
  assert.equal(right.data.key('thing')?.type, 'set')
  left.removeMember('thing', 'third')
  heal(left, right)
  assert.equal(right.data.key('thing')?.type, 'string', 'the last write that is left')
})

test('scores that have grown to infinity, up here and down there, leave a number', () => {
  const [left, right] = pair()
  for (let i = 0; i < 2; i++) {
    left.addScore('game', 'ada', 1.7e308)
    right.addScore('game', 'ada', -1.7e308)
  }
  heal(left, right)
  assert.deepEqual([left.score('game', 'ada'), right.score('game', 'ada')], [0, 0])
})

test('an update that no node can have written is refused', () => {
  const seen = [{ actor: 1, through: 5 }]
  const sum = { actor: 1, since: 3, timestamp: 5, total: 2, replacedThrough: 0, replaced: 0 }
  const updates: readonly unknown[] = [
    { key: 'k', part: 'string', field: 'f', register: { seen, values: [] } },
    { key: 'k', part: 'expiry', field: '', register: { seen, values: [], sums: [sum] } },
    {
      key: 'k',
      part: 'sortedSet',
      field: 'm',
      register: { seen, values: [], sums: [{ ...sum, replacedThrough: 6 }] },
    },
  ]
  for (const update of updates) {
    assert.throws(
      () => decoded(update as Update),
      (error) => isQuorateError(error, 'frame-malformed'),
    )
  }
})

test('a tombstone is collected when all replicas have it', () => {
  const replica = new Replica(1)
  const { data } = replica
  replica.set('k', 'v')
  replica.remove('k')
  replica.set('again', 'v')
  replica.remove('again')
  const watermark = timestampAt(clock + 1_000)
  data.collectTombstonesBefore(timestampAt(clock - 1_000))
  assert.notEqual(data.digestOf(slotOf('k')), 0, 'not yet')
  replica.set('again', 'w')
  data.collectTombstonesBefore(watermark)
  assert.equal(data.key('k'), undefined)
  assert.equal(data.digestOf(slotOf('k')), 0)
  assert.equal(replica.text('again'), 'w')
})

test('keys with the same hash tag share a slot, and slots are those of Redis Cluster', () => {
  assert.equal(slotOf('123456789'), 0x31c3)
  assert.equal(slotOf('{user7}:name'), slotOf('{user7}:cart'))
  assert.notEqual(slotOf('foo{}{bar}'), slotOf('bar'))
  assert.equal(slotOf('foo{{bar}}zap'), slotOf('{bar'))
})

test('random changes on three replicas, merged in any order: all converge, and no increment is lost', () => {
  for (let seed = 1; seed <= (isThorough ? 40 : 10); seed++) {
    const random = new SeededRandom(seed)
    const replicas = [new Replica(1), new Replica(2), new Replica(3)]
    // Its digests follow the changes from the start. Those of the others are made at the end.
    for (const { data } of replicas.slice(0, 1)) data.keepsDigests = true
    let sum = 0n
    for (let step = 0; step < 150; step++) {
      const one = random.pick(replicas)
      const key = random.pick(['a', 'b', 'c'])
      const field = random.pick(['x', 'y'])
      const amount = BigInt(random.between(-5, 10))
      if (one.add('counter', amount)) sum += amount
      const actions = [
        () => one.set(key, `${step}`),
        () => one.add(key, amount),
        () => one.addMember(key, field),
        () => one.addScore(key, field, step / 3),
        () => one.expireAt(key, step),
        () => one.remove(key),
        // One update arrives early, and perhaps again later.
        () => random.pick(replicas).data.merge(random.pick(one.log)),
      ]
      random.pick(actions)()
    }
    const updates = replicas.flatMap(({ log }) => log)
    for (const { data } of replicas) {
      for (let left = updates.length * 2; left > 0; left--) data.merge(decoded(random.pick(updates)))
      for (const update of updates) data.merge(update)
    }
    for (const { data } of replicas) {
      for (let slot = 0; slot < slotCount; slot++) {
        assert.equal(data.digestOf(slot), replicas[0]?.data.digestOf(slot), `seed ${seed}`)
      }
    }
    for (const replica of replicas) assert.equal(replica.text('counter'), `${sum}`, `seed ${seed}`)
    const views = replicas.map((replica) =>
      ['a', 'b', 'c'].map((key) => [
        replica.data.key(key)?.type,
        replica.data.key(key)?.expiresAt,
        replica.text(key),
        replica.members(key).sort(),
        replica.score(key, 'x'),
      ]),
    )
    assert.deepEqual(views[1], views[0], `seed ${seed}`)
    assert.deepEqual(views[2], views[0], `seed ${seed}`)
  }
})

test('the compact forms of a string, a counter and a score have the bytes of their lists', () => {
  const replica = new Replica(1)
  replica.set('string', 'v')
  for (const amount of [5n, -12n]) replica.add('counter', amount)
  for (const amount of [0.5, 2]) replica.addScore('scores', 'ann', amount)
  const bytesOf = (update: Update): Uint8Array => {
    const writer = new ByteWriter()
    writeUpdate(writer, update)
    return writer.copy()
  }
  for (const update of replica.log) {
    const { seen, values, sums } = update.register
    assert.notEqual(update.register.constructor, Object)
    assert.deepEqual(bytesOf(update), bytesOf({ ...update, register: { seen, values, sums } } as Update))
  }
})

test('the digest of a register is the same in every build, because nodes compare it', () => {
  const by = (actor: number, later: number): Write => ({ actor, timestamp: 2 ** 51 + later })
  const text = write(emptyRegister, by(7, 1), 'x')
  const registers = [
    text,
    write(text, by(9, 2), 'y'),
    addToString(emptyRegister, by(7, 3), 5n),
    remove(text, by(7, 4)),
  ]
  assert.deepEqual(
    registers.map((register = emptyRegister) =>
      digestOfRegister({ key: 'cart', part: 'hash', field: 'pears', register }),
    ),
    [4166253989758863, 340103665718926, 396113142190935, 289405872423128],
  )
})

function decoded(update: Update): Update {
  const writer = new ByteWriter()
  writeUpdate(writer, update)
  const reader = new ByteReader(writer.copy())
  const read = readUpdate(reader)
  reader.finish('an update')
  return read
}

test('a key that is written and deleted all the time has one tombstone', () => {
  const data = new CrdtMap()
  const name = { key: 'lock', part: 'string', field: '' } as const
  for (let second = 1; second <= 1_000; second++) {
    const timestamp = timestampAt(second * 1_000)
    const register = data.key('lock')?.register('string', '') ?? emptyRegister
    const written = write(register, { actor: 1, timestamp }, 'x')
    data.merge({ ...name, register: written })
    data.merge({ ...name, register: remove(written, { actor: 1, timestamp: timestamp + 1 }) })
  }
  let lookedAt = 0
  const key = data.key.bind(data)
  data.key = (text) => {
    lookedAt++
    return key(text)
  }
  data.collectTombstonesBefore(timestampAt(2_000_000))
  assert.equal(lookedAt, 1)
  assert.equal(key('lock'), undefined)
})
