import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { openStore, startMember, time } from '../../../test/support/local-store.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type Disk, silentLogger, unlimitedBudget } from '../../base/io/index.ts'
import { createMemoryDisk } from '../../base/platform/index.ts'
import { freeMemory, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { HybridClock, LoneValue } from '../../redis/clocks/index.ts'
import { TooLargeError } from '../../redis/commands/index.ts'
import { CrdtMap, slotOf } from '../../redis/crdt/index.ts'
import { SlotAcceptors } from '../paxos/index.ts'
import { everywhere } from '../ring/index.ts'
import { CrdtMachine, writeEntryHead } from './crdt-machine.ts'
import { LocalStore } from './index.ts'
import { LogEntry } from './log-entry.ts'
import { Writer } from './writer.ts'

const mebibyte = 1024 * 1024

/** A store whose log takes an entry only if `admit` does not throw. */
async function open(
  t: TestContext,
  disk: Disk = createMemoryDisk(),
  admit: (entry: Uint8Array) => void = () => undefined,
): Promise<{ store: LocalStore; stop(): Promise<void> }> {
  const node = await startMember(disk)
  t.after(() => node.stop())
  const store = await openStore({
    group: node.group,
    startGroup: async (definition) => {
      const group = await node.startGroup(definition)
      const propose: typeof group.propose = async (entry, options) => {
        admit(entry)
        return group.propose(entry, options)
      }
      return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
    },
  })
  return { store, stop: () => node.stop() }
}

function machineOn(data: CrdtMap): CrdtMachine {
  const [clock, acceptors, writer] = [new HybridClock(0), new SlotAcceptors(true), new Writer(1, () => 2)]
  const placed = { placement: everywhere }
  return new CrdtMachine({ data, clock, run: 1, acceptors, writer, placed, followLog: () => () => true })
}

test('a transaction that throws leaves data, indexes and digests as they were, and replicates nothing', async (t) => {
  const { store } = await open(t)
  const run = (line: string): unknown => store.execute(line.split(' '))
  const writes = [
    ...[
      'SET s 1',
      'APPEND s 2',
      'INCR n',
      'PEXPIREAT s 4000000000000',
      'PERSIST s',
      'HSET h a 1 b 2',
      'HDEL h a',
    ],
    ...[
      'SADD e a b',
      'SPOP e',
      'ZADD z 1 a 2 b',
      'ZINCRBY z 5 a',
      'ZPOPMIN z',
      'RPUSH l a b',
      'LPOP l',
      'SET l x',
    ],
    ...['XADD x * a 1', 'XGROUP CREATE x g 0', 'XREADGROUP GROUP g c STREAMS x >', 'XGROUP DESTROY x g'],
    ...['RENAME z h', 'COPY e s REPLACE', 'DEL s n', 'DEL h e', 'DEL z l x'],
  ]
  const keys = ['s', 'n', 'h', 'e', 'z', 'l', 'x']
  const reads = [
    'MGET s n',
    'PEXPIRETIME s',
    'HLEN h',
    'SCARD e',
    'ZRANGE z 0 -1 WITHSCORES',
    'LRANGE l 0 -1',
  ]
  reads.push('XRANGE x - +', 'XPENDING x g', 'XINFO GROUPS x', 'DBSIZE')
  const state = (): unknown => [reads.map(run), keys.map((key) => store.data.digestOf(slotOf(key)))]
  let heard = 0
  store.followKeys(() => heard++)
  const random = new SeededRandom(1)
  const write = (): unknown => run(writes[Math.floor(random.unit() * writes.length)] as string)
  for (let round = 0; round < 100; round++) {
    store.atOnce(() => {
      write()
      const before = state()
      const ended = (): never => {
        for (let count = 0; count < 8; count++) write()
        throw new Error('ended')
      }
      heard = 0
      assert.throws(() => store.atOnce(ended), /ended/)
      assert.deepEqual(state(), before)
      assert.equal(heard, 0)
    })
  }
})

test('a write past a limit is refused, and others go on', async (t) => {
  const { store } = await open(t)
  const text = 'x'.repeat(2 * mebibyte)
  assert.match(JSON.stringify(store.execute(['SET', 'a', text.repeat(8)])), /less than 16 MiB/)
  const pairs = Array.from({ length: 257 }, (_, at) => [`k${at}`, text]).flat()
  assert.match(JSON.stringify(store.execute(['MSET', ...pairs])), /at most 512 MiB/)
  const both = (): void => {
    store.execute(['SET', 'b', '1'])
    store.execute(['MSET', ...pairs])
  }
  assert.throws(() => store.atOnce(both), TooLargeError)
  assert.equal(store.execute(['DBSIZE']), 0)
  assert.equal(store.isDurable, true)
})

test('a large value gets its own snapshot chunk, so that the largest one fits', () => {
  const data = new CrdtMap()
  for (const [key, size] of [
    ['{a}1', 10_000],
    ['{a}2', 2 * mebibyte],
    ['{a}3', 20_000],
  ] as const)
    data.merge({ key, part: 'string', field: '', register: new LoneValue(1, 1, 'x'.repeat(size)) })
  const source = machineOn(data).openSnapshot()
  const sizes: number[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sizes.push(chunk.length)
  assert.deepEqual(
    sizes.map((size) => Math.floor(size / 1_000)),
    [0, 10, 2_097, 20],
  )
})

test('a snapshot leaves no garbage in buffers, and its reader may free each chunk', () => {
  const [data, restored] = [new CrdtMap(), new CrdtMap()]
  for (let i = 0; i < 400; i++) {
    const register = new LoneValue(1, 1, 'x'.repeat(i === 201 ? mebibyte : 50_000))
    data.merge({ key: `{a}${i}`, part: 'string', field: '', register })
  }
  const readAll = (take: (chunk: Uint8Array) => void): void => {
    const source = machineOn(data).openSnapshot()
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) {
      take(chunk)
      if (source.givesChunks === true) freeMemory(chunk)
    }
  }
  let [least, growth] = [Number.POSITIVE_INFINITY, 0]
  readAll(() => {
    const { arrayBuffers } = process.memoryUsage()
    least = Math.min(least, arrayBuffers)
    growth = Math.max(growth, arrayBuffers - least)
  })
  assert.ok(growth < 8 * mebibyte, `the buffers grew by ${growth} bytes`)

  const sink = machineOn(restored).beginRestore()
  readAll((chunk) => sink.write(chunk))
  for (let i = 0; i < 400; i++) assert.equal(restored.digestOfKey(`{a}${i}`), data.digestOfKey(`{a}${i}`))
})

test('a node with little memory allows smaller transactions', async (t) => {
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  const budget = { ...unlimitedBudget, bufferBytesMax: () => 20 * mebibyte }
  const store = await LocalStore.open({
    node,
    time,
    budget,
    logger: silentLogger,
    random: () => 0.5,
    failed: assert.ifError,
  })
  const pairs = Array.from({ length: 11 }, (_, at) => [`k${at}`, 'x'.repeat(2 * mebibyte)]).flat()
  assert.match(JSON.stringify(store.execute(['MSET', ...pairs])), /less on a small node/)
  assert.equal(store.execute(['DBSIZE']), 0)
})

test('one command, or a transaction over several turns, is one entry', async (t) => {
  let entryCount = 0
  const { store } = await open(t, undefined, () => entryCount++)
  const text = 'x'.repeat(600_000)
  store.execute(['MSET', 'a', text, 'b', text, 'c', text])
  await store.durable()
  assert.equal(entryCount, 1)
  const end = store.hold()
  for (const key of ['a', 'b', 'c', 'd']) {
    store.execute(['SET', key, text])
    for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
  }
  assert.equal(entryCount, 1)
  end()
  await store.durable()
  assert.equal(entryCount, 2)
})

test('a transaction that is larger than a log entry is there after a restart, whole or not at all', async (t) => {
  if (isLeftOut(t)) return
  const pairs = Array.from({ length: 9 }, (_, at) => [`k${at}`, 'x'.repeat(2 * mebibyte)]).flat()
  for (const [partCount, keyCount] of [
    [Number.POSITIVE_INFINITY, 10],
    [10, 1],
  ] as const) {
    const disk = createMemoryDisk()
    const cut = Promise.withResolvers<void>()
    let count = 0
    const first = await open(t, disk, () => {
      if (++count <= partCount) return
      cut.resolve()
      throw new QuorateError('stopped', 'the power is gone')
    })
    first.store.execute(['MSET', ...pairs])
    await Promise.race([cut.promise, first.store.durable()])
    await first.stop()
    const second = await open(t, disk)
    second.store.execute(['SET', 'later', '1'])
    await second.store.durable()
    await second.stop()
    assert.equal((await open(t, disk)).store.execute(['DBSIZE']), keyCount)
  }
})

test('parts count once all are there, also with retries, and no snapshot replaces some of them', () => {
  const entry = new LogEntry()
  entry.add((writer) => writeEntryHead(writer, 7, 0))
  const texts = [...'abcdefghijkl'].map((letter, at) => letter.repeat(at % 3 === 0 ? 1 : 2 * mebibyte))
  for (const [at, text] of texts.entries())
    entry.add({ key: `${at}`, part: 'string', field: '', register: new LoneValue(1, 1, text) })
  const parts = [...entry.commands(7)]
  const data = new CrdtMap()
  const machine = machineOn(data)
  let index = 0
  const apply = (command: Uint8Array): void =>
    machine.apply({ index: ++index, term: 1, command } as Parameters<CrdtMachine['apply']>[0])
  // The end of an entry that a snapshot has.
  for (const part of parts.slice(2)) apply(part)
  for (const part of parts.slice(0, -1)) for (const again of [part, part]) apply(again)
  assert.equal(data.isEmpty, true)
  assert.throws(() => machine.openSnapshot().next(), /being replayed/)
  apply(parts.at(-1) as Uint8Array)
  for (const [at, text] of texts.entries()) assert(data.key(`${at}`)?.string === text)
  assert.notEqual(machine.openSnapshot().next(), undefined)
})

test('large values that several members wrote at once are in separate chunks of a snapshot', () => {
  const values = [2, 3, 4].map((actor) => ({ actor, timestamp: actor, value: `${actor}`.repeat(mebibyte) }))
  const seen = [1, 2, 3, 4].map((actor) => ({ actor, through: actor }))
  const [data, restored] = [new CrdtMap(), new CrdtMap()]
  data.merge({ key: 'a', part: 'string', field: '', register: { seen, values } })
  const [source, sink] = [machineOn(data).openSnapshot(), machineOn(restored).beginRestore()]
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) {
    assert(chunk.length < 2 * mebibyte)
    sink.write(chunk)
  }
  assert.equal(restored.digestOfKey('a'), data.digestOfKey('a'))
})
