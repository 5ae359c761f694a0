import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { commitRandomly, databaseCount, writeRandomly } from '../../../test/support/redis-renames.ts'
import { CopyingReplica, contentsOf, Replica } from '../../../test/support/redis-replica.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { bytesFromHex, finish, hexFromBytes, SeededRandom } from '../../base/util/index.ts'
import { type Effects, effectsInChunks, systemDatabase } from './index.ts'

const long = 'x'.repeat(5_000)

function kindsOf({ dataset }: Replica): string[] {
  const effects = dataset.seal()
  const kinds = Array.from(effectsInChunks(effects.chunks()), ({ kind }) => kind)
  effects.commit()
  return kinds
}

function assertNoLeak(replica: Replica): void {
  const { dataset, cells } = replica
  replica.run('FLUSHALL')
  dataset.seal().commit()
  while (dataset.tidySome());
  assert.equal(cells.count, dataset.counts(systemDatabase).keys, 'only the count of the renames is left')
}

test('only a large value is renamed without a copy', () => {
  const leader = new Replica()
  leader.run(`MSET small 1 large ${long}`)
  kindsOf(leader)
  leader.run('MOVE small 1')
  assert.deepEqual(kindsOf(leader), ['string', 'delete'])
  leader.run('MOVE large 1')
  assert.deepEqual(kindsOf(leader), ['rename', 'string'])
})

test('the chunk of a rename is written and read as ever', () => {
  const [leader, follower] = [new Replica(), new Replica()]
  leader.run(`SET a ${long} PXAT 2000000`)
  follower.apply(leader.dataset.seal().chunks())
  const lines = readFileSync(new URL('./testdata/renames-1.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n')
  for (const [line = '', hex = ''] of lines.map((text) => text.split(' => '))) {
    leader.run(line)
    assert.equal(Array.from(leader.dataset.seal().chunks(), hexFromBytes).join(), hex, line)
    follower.apply([bytesFromHex(hex)])
  }
  follower.selected = 2
  assert.deepEqual([follower.run('STRLEN b'), follower.run('PEXPIRETIME b')], [':5000', ':2000000'])
  assert.deepEqual(follower.contents(), leader.contents())
  const toSystemDatabase = bytesFromHex('018f02016200000000000030400162')
  assert.throws(() => follower.apply([toSystemDatabase]), { code: 'frame-malformed' })
})

test('watches, the owner and a frozen dataset hear of both names, also on a follower', () => {
  const [leader, follower] = [new Replica(), new Replica()]
  leader.run(`SET a ${long}`)
  follower.apply(leader.dataset.seal().chunks())
  const { keys } = leader.dataset.freeze()
  const watches = [leader, follower].flatMap(({ dataset }) =>
    ['a', 'b'].map((key) => {
      const watch = dataset.watch(() => 0)
      watch.add(key)
      return watch
    }),
  )
  const applied: string[] = []
  follower.dataset.applied = (database, key) => database === 0 && applied.push(`changed 0 ${key}`)
  leader.events = []
  leader.run('RENAME a b')
  follower.apply(leader.dataset.seal().chunks())
  for (const events of [leader.events, applied]) assert.deepEqual(events, ['changed 0 a', 'changed 0 b'])
  assert.ok(watches.every(({ isBroken }) => isBroken))
  assert.deepEqual([finish(keys.next())?.key, finish(keys.next())], ['a', undefined])
})

test('a renamed key and its fields still expire', () => {
  const leader = new Replica()
  for (const line of [`HSET a f ${long} g 1`, 'HPEXPIRE a 5 FIELDS 1 g', 'PEXPIRE a 9', 'MOVE a 1'])
    leader.run(line)
  leader.events = []
  for (const stepMs of [5, 4]) {
    leader.nowMs += stepMs
    leader.dataset.expireSome(9)
  }
  assert.deepEqual(
    leader.events.filter((event) => event.startsWith('expired')),
    ['expired 1 a: fields', 'expired 1 a: key'],
  )
})

test('renames have the replies and the data of copies, can be undone, and leak no memory', () => {
  const [random, leader, copier] = [new SeededRandom(1), new Replica(), new CopyingReplica()]
  for (let round = 0; round < 200; round++) {
    for (let left = 5; left > 0; left--)
      assert.equal(...(writeRandomly(random, leader, copier) as [string, string]))
    const end = random.chance(0.2) ? 'undo' : 'commit'
    for (const { dataset } of [leader, copier]) dataset.seal()[end]()
    if (round % 40 < 39) continue
    for (let number = 0; number < databaseCount; number++)
      assert.deepEqual(
        contentsOf(leader.dataset.keyspace(number)),
        contentsOf(copier.dataset.keyspace(number)),
      )
  }
  assertNoLeak(leader)
})

test('a replay over a snapshot is exact, whatever is renamed before and while it is read', () => {
  for (let seed = 1; seed <= (isThorough ? 300 : 25); seed++) {
    const [random, leader, follower] = [new SeededRandom(seed), new Replica(), new Replica()]
    commitRandomly(random, leader, 40)
    const log: Effects[] = []
    const fail = (): never => {
      for (let left = 4; left > 0; left--) writeRandomly(random, leader)
      throw new Error('undo')
    }
    const write = (): void => {
      if (random.chance(0.2)) assert.throws(() => leader.dataset.transact(fail), /undo$/)
      for (let left = random.between(0, 5); left > 0; left--) writeRandomly(random, leader)
      log.push(leader.dataset.seal())
    }
    // These are not committed when the snapshot begins.
    write()
    const chunks = leader.dataset.snapshot(1_000)
    write()
    let undoCount = seed % 3
    for (const chunk of chunks) {
      follower.apply([chunk])
      if (random.chance(0.1) && undoCount-- > 0) log.pop()?.undo()
      if (log.length < 100) write()
    }
    for (const effects of log) follower.apply(effects.chunks())
    assert.equal(follower.dataset.checksum, leader.dataset.checksum, `seed ${seed}`)
    if (seed % 10 === 0) assert.deepEqual(follower.contents(), leader.contents(), `seed ${seed}`)
    assertNoLeak(follower)
  }
})
