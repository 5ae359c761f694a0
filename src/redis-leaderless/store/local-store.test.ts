import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually } from '../../../test/processes/harness/eventually.ts'
import { openStore, startMember } from '../../../test/support/local-store.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { createMemoryDisk } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { writeReply } from '../../redis/codec/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import type { SnapshotSource } from '../../replication/groups/index.ts'
import { CrdtMachine } from './crdt-machine.ts'
import type { LocalStore } from './index.ts'

/** The reply in one line, when it may be sent. */
async function run(store: LocalStore, line: string): Promise<string> {
  const reply = writeReply(store.execute(line.split(' ')), 2)
    .trimEnd()
    .replaceAll('\r\n', ' ')
  if (!store.isDurable) await new Promise<void>((resolve) => store.whenDurable(resolve))
  return reply
}

test('after a restart, every acknowledged write is there, also when snapshots have replaced the log', async (t) => {
  const disk = createMemoryDisk()
  const node = await startMember(disk)
  const store = await openStore(node)
  await run(store, 'SADD friends ada bob')
  await run(store, 'SET gone x')
  await run(store, 'DEL gone')
  const text = 'x'.repeat(2_000)
  for (let round = 0; round < 400; round++) {
    await run(store, `SET key:${round % 50} ${round}${text}`)
    await run(store, 'INCR counter')
  }
  await node.stop()
  assert.ok((await disk.list('/data/snapshots')).length > 0)

  const later = await startMember(disk)
  t.after(() => later.stop())
  const again = await openStore(later)
  assert.equal(await run(again, 'GET counter'), '$3 400')
  assert.equal(await run(again, 'DBSIZE'), ':52')
  for (let key = 0; key < 50; key++)
    assert.equal(await run(again, `GETRANGE key:${key} 0 2`), `$3 ${350 + key}`)
  assert.equal(await run(again, 'SCARD friends'), ':2')
  assert.equal(await run(again, 'INCR counter'), ':401')
})

test('a few hundred large writes of one key do not stay in the log', async (t) => {
  const disk = createMemoryDisk()
  const node = await startMember(disk)
  t.after(() => node.stop())
  const store = await openStore(node)
  // Each fills a file of the log.
  const write = (): Promise<string> => run(store, `SET page ${'x'.repeat(60_000)}`)
  for (let round = 0; round < 200; round++) await write()
  // On a disk in memory, a hundred writes can be faster than two snapshots. So they go on at the pace of the probe.
  const shortLog = async (): Promise<true> => {
    await write()
    const { length } = await disk.list('/data/wal')
    assert(length < 100, `${length} files`)
    return true
  }
  await eventually('short log', shortLog, 10_000)
})

test('changes that come in one turn after the other share an entry, up to a time and a number', async (t) => {
  const sizeOfFirstEntry = async (turnCount: number, turnMs: number): Promise<number> => {
    const node = await startMember(createMemoryDisk())
    t.after(() => node.stop())
    let [changeCount, first] = [0, 0]
    const startGroup: typeof node.startGroup = async (definition) => {
      const group = await node.startGroup(definition)
      const propose: typeof group.propose = (command, options) => {
        first ||= changeCount
        return group.propose(command, options)
      }
      return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
    }
    const store = await openStore({ group: node.group, startGroup }, () => changeCount * turnMs)
    while (changeCount < turnCount) {
      store.execute(['SET', 'a', `${changeCount++}`])
      await new Promise(setImmediate)
    }
    await store.durable()
    return first
  }
  assert.equal(await sizeOfFirstEntry(20, 0), 20)
  assert.equal(await sizeOfFirstEntry(20, 0.25), 5)
  assert.equal(await sizeOfFirstEntry(200, 0), 128)
})

test('on a full disk, changes wait or are refused, and reads work', async (t) => {
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  let refusals = 0
  const store = await openStore({
    group: node.group,
    startGroup: async (definition) => {
      const group = await node.startGroup(definition)
      const propose: typeof group.propose = async (command, options) => {
        if (refusals-- > 0) throw new QuorateError('disk-full', 'no space')
        return group.propose(command, options)
      }
      return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
    },
  })
  await run(store, 'SET a 1')
  refusals = 1
  const waiting = run(store, 'SET a 2')
  while (refusals > 0) await new Promise(setImmediate)
  await new Promise(setImmediate)
  assert.match(writeReply(store.execute(['SET', 'a', '3']), 2), /^-MISCONF /)
  assert.equal(writeReply(store.execute(['GET', 'a']), 2), '$1\r\n2\r\n')
  await waiting
  assert.equal(await run(store, 'SET a 4'), '+OK')
})

test('the largest change is durable, also after others that belong to it', async (t) => {
  if (isLeftOut(t)) return
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  const text = 'x'.repeat(2 * 1024 * 1024)
  let refuse: (error: unknown) => void = () => undefined
  const refused = new Promise<never>((_, reject) => {
    refuse = reject
  })
  const store = await openStore({
    group: node.group,
    startGroup: async (definition) => {
      const group = await node.startGroup(definition)
      const propose: typeof group.propose = (command, options) => {
        const answer = group.propose(command, options)
        answer.catch(refuse)
        return answer
      }
      return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
    },
  })
  store.atOnce(() => {
    for (const key of ['a', 'b']) store.execute(['SET', key, text.slice(0, 1_500_000)])
    store.execute(['HSET', text, text, text])
  })
  // Five members that were cut off from each other have written it.
  const writes = [2, 3, 4, 5, 6].map((actor) => ({ actor, timestamp: actor, value: text }))
  const seen = writes.map(({ actor, timestamp }) => ({ actor, through: timestamp }))
  store.merge([{ key: 'c', part: 'string', field: '', register: { seen, values: writes } }])
  await Promise.race([refused, store.durable()])
})

test('changes that belong together are in one entry', async (t) => {
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  const sizes: number[] = []
  const store = await openStore({
    group: node.group,
    startGroup: async (definition) => {
      const group = await node.startGroup(definition)
      const propose: typeof group.propose = (command, options) => {
        sizes.push(command.length)
        return group.propose(command, options)
      }
      return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
    },
  })
  const text = 'x'.repeat(700_000)
  const writes = (): void => {
    for (const key of ['a', 'b', 'c']) store.execute(['SET', key, text])
  }
  store.atOnce(writes)
  await new Promise<void>((resolve) => store.whenDurable(resolve))
  assert.equal(sizes.length, 1)
  writes()
  await new Promise<void>((resolve) => store.whenDurable(resolve))
  assert.equal(sizes.length, 3)
})

for (const code of ['timeout', 'disk-full'] as const) {
  test(`a snapshot with half of a change does not count while the log lacks it (${code})`, async (t) => {
    const disk = createMemoryDisk()
    const node = await startMember(disk)
    let isRefusing = false
    const decided = Promise.withResolvers<void>()
    const openSnapshot = CrdtMachine.prototype.openSnapshot
    // The snapshot waits for the log, or has ended in some way.
    t.mock.method(CrdtMachine.prototype, 'openSnapshot', function (this: CrdtMachine): SnapshotSource {
      const source = openSnapshot.call(this)
      const isLogged = (): boolean => {
        if (source.isLogged?.() !== false) return true
        if (isRefusing) decided.resolve()
        return false
      }
      return { ...source, isLogged, done: () => decided.resolve() }
    })
    const store = await openStore({
      group: node.group,
      startGroup: async (options) => {
        const group = await node.startGroup(options)
        const propose = group.propose.bind(group)
        group.propose = (...given) =>
          isRefusing ? Promise.reject(new QuorateError(code, 'not now')) : propose(...given)
        return group
      },
    })
    await run(store, 'SET a kept')
    // The snapshot has passed the slot of the new name when the key gets it.
    assert(slotOf('b') < slotOf('a'))
    const renamed = Promise.withResolvers<void>()
    const updatesOf = store.data.updatesOf.bind(store.data)
    store.data.updatesOf = (slot) => {
      if (slot === slotOf('a') && !isRefusing) {
        isRefusing = true
        store.execute(['RENAME', 'a', 'b'])
        renamed.resolve()
      }
      return updatesOf(slot)
    }
    while (!isRefusing) await Promise.race([run(store, `SET page ${'x'.repeat(10_000)}`), renamed.promise])
    await decided.promise
    await node.stop()
    isRefusing = false

    const later = await startMember(disk)
    t.after(() => later.stop())
    assert.equal(await run(await openStore(later), 'MGET a b'), '*2 $4 kept $-1')
  })
}
