import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { QuorateError, SeededRandom, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import type { StateStore } from './contract.ts'
import { type Folder, type MemoryFolders, memoryStorage } from './folder.ts'
import { countToMerge } from './layers.ts'
import { Stores } from './stores.ts'

/** A disk whose writes take 5 ms, and that outlives its workers. */
class Machine {
  readonly scheduler = new Scheduler()
  readonly folders: MemoryFolders = new Map()
  writtenBytes = 0
  readonly random = new SeededRandom(1)
  readonly #machine = new SimulatedMachine({
    name: 'worker',
    scheduler: this.scheduler,
    random: this.random,
    network: new SimulatedNetwork({ scheduler: this.scheduler, random: this.random }),
  })
  fault: QuorateError | undefined
  isUnreadable = false

  /** Cuts the power if a worker runs. */
  start(): Stores {
    if (this.#machine.isRunning) this.#machine.crash()
    const { time } = this.#machine.boot()
    const write = async (size: number): Promise<void> => {
      await this.pause(5)
      this.writtenBytes += size
      if (this.fault !== undefined) throw this.fault
    }
    this.pause = (ms) => new Promise((resolve) => time.startTimer(ms, resolve))
    const storage = memoryStorage(this.folders, write)
    const open = async (name: string): Promise<Folder> => {
      const folder = await storage.open(name)
      const read: Folder['read'] = (...place) => {
        if (this.isUnreadable) throw new QuorateError('disk-failed', 'a sector is bad')
        return folder.read(...place)
      }
      return { ...folder, read }
    }
    return new Stores({ ...storage, open }, time)
  }

  pause = async (_ms: number): Promise<void> => undefined

  run(story: () => Promise<void>): Promise<void> {
    return this.scheduler.complete(story(), 3_600_000)
  }
}

function set(store: StateStore, key: string, value: string | undefined): void {
  const change = { key: utf8Encode(key), value: value === undefined ? undefined : utf8Encode(value) }
  store.apply([change], store.offset + 1)
}

function contentOf(store: StateStore, limit = 100): string {
  const pairs = store.range(utf8Encode('a'), utf8Encode('z'), limit)
  return pairs.map(({ key, value }) => `${utf8Decode(key)}=${utf8Decode(value)}`).join(' ')
}

test('reads show saved and pending changes in order, and a crash leaves the state at its offset', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    const store = await machine.start().open('task', 'id')
    for (const key of ['d', 'b', 'z']) set(store, key, 'saved')
    await machine.pause(11_000)
    set(store, 'b', undefined)
    for (const key of ['e', 'c']) set(store, key, 'pending')
    assert.equal(contentOf(store, 2), 'c=pending d=saved')
    assert.equal(store.get(utf8Encode('b')), undefined)
    const found = await machine.start().open('task', 'id')
    assert.deepEqual([found.offset, contentOf(found)], [3, 'b=saved d=saved'])
  })
})

test('a store is empty for another changelog', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    const reopened = async (identity: string): Promise<[number, string]> => {
      const stores = machine.start()
      await stores.remove('task')
      set(await stores.open('task', 'id'), 'k', 'v')
      await stores.close()
      const store = await machine.start().open('task', identity)
      return [store.offset, contentOf(store)]
    }
    assert.deepEqual(await reopened('id'), [1, 'k=v'])
    assert.deepEqual(await reopened('other'), [0, ''])
  })
})

test('the store of a task that has moved away is removed after ten minutes', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    const stores = machine.start()
    await stores.open('stays', 'id')
    await (await stores.open('moves', 'id')).close()
    await machine.pause(9 * 60_000)
    assert.deepEqual(stores.tasks(), ['stays', 'moves'])
    await machine.pause(2 * 60_000)
    assert.deepEqual([stores.tasks(), [...machine.folders.keys()]], [['stays'], ['stays']])
  })
})

test('writers wait for the disk, and get its error', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    const store = await machine.start().open('task', 'id')
    const value = new Uint8Array(1024 * 1024)
    const write = async (): Promise<void> => {
      store.apply([{ key: Uint8Array.of(store.offset + 1), value }], store.offset + 1)
      await store.hasRoom()
    }
    while (store.offset < 20) {
      await write()
      assert.ok(machine.writtenBytes >= (store.offset - 4) * value.length, `after ${store.offset} MiB`)
    }
    machine.fault = new QuorateError('disk-full', 'no space')
    const writeOn = async (): Promise<void> => {
      while (store.offset < 40) await write()
    }
    await assert.rejects(writeOn, { code: 'disk-full' })
  })
})

test('a flipped bit in any file empties the store or fails the read, and never gives another value', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    const outcomes = new Set<string>()
    for (let at = 0; at < 200; at += 3) {
      machine.folders.clear()
      const first = machine.start()
      set(await first.open('task', 'id'), 'key', '12345')
      await first.close()
      const files = [...(machine.folders.get('task')?.values() ?? [])].flat()
      const { bytes } = files[at % 2] ?? assert.fail()
      bytes[at % bytes.length] = (bytes[at % bytes.length] ?? 0) ^ 1
      const stores = machine.start()
      let store = await stores.open('task', 'id')
      outcomes.add(store.offset === 0 ? 'at the open' : 'at the read')
      if (store.offset > 0) {
        assert.throws(() => contentOf(store), { retriable: true, message: /damaged/ })
        set(store, 'new', 'value')
        assert.throws(() => store.get(utf8Encode('new')), /damaged/)
        assert.ok(store.isDamaged)
        await store.close()
        store = await stores.open('task', 'id')
      }
      assert.deepEqual([store.offset, contentOf(store)], [0, ''])
    }
    assert.equal(outcomes.size, 2)
  })
})

test('a store whose files cannot be read is emptied, at its open or when it is closed', async () => {
  const machine = new Machine()
  await machine.run(async () => {
    for (const moment of ['open', 'read']) {
      const first = machine.start()
      set(await first.open('task', 'id'), 'key', 'value')
      await first.close()
      const stores = machine.start()
      machine.isUnreadable = moment === 'open'
      let store = await stores.open('task', 'id')
      if (moment === 'read') {
        machine.isUnreadable = true
        assert.throws(() => contentOf(store), { code: 'disk-failed' })
        await stores.close()
        machine.isUnreadable = false
        store = await machine.start().open('task', 'id')
      }
      assert.equal(store.offset, 0)
      machine.isUnreadable = false
    }
  })
})

test('merges write a byte only a few times, and leave few runs', () => {
  const sizes: number[] = []
  let written = 0
  for (let flushes = 1; flushes <= 10_000; flushes++) {
    for (let size = 1; size > 0; size = sizes.splice(0, countToMerge(sizes)).reduce((a, b) => a + b, 0)) {
      sizes.unshift(size)
      written += size
    }
    assert.ok(sizes.length <= 16 && written <= flushes * (2 + Math.log(flushes)))
  }
})

test('through merges, restarts and crashes, a store equals a map', async (t) => {
  if (isLeftOut(t)) return
  const machine = new Machine()
  const below = (end: number): number => machine.random.between(0, end)
  const keyOf = (n: number): string =>
    `k${String(n).padStart(4, '0')}${n % 97 === 0 ? 'x'.repeat(3_000) : ''}`
  const log: [string, string | undefined][] = []
  const model = new Map<string, string | undefined>()
  await machine.run(async () => {
    let stores = machine.start()
    let store = await stores.open('task', 'id')
    for (let round = 0; round < 250; round++) {
      // Whole ranges are deleted, as a queue does.
      const [first, isDeleting] = [below(3) * below(700), below(3) === 0]
      for (let i = below(400); i >= 0; i--) {
        const key = keyOf(isDeleting ? first + i : below(2_000))
        const value = isDeleting ? undefined : String(round).repeat(below(100))
        log.push([key, value])
        model.set(key, value)
        set(store, key, value)
      }
      await machine.pause(below(2) === 0 ? 10_000 + below(20) : below(10))
      if (below(12) === 0) {
        if (below(2) === 0) await stores.close()
        stores = machine.start()
        store = await stores.open('task', 'id')
        assert.ok(store.offset > log.length - 5_000)
        for (const [key, value] of log.slice(store.offset)) set(store, key, value)
      }
      const limit = 1 + below(600)
      const live = [...model.keys()].sort().filter((key) => model.get(key) !== undefined)
      const expected = live.slice(0, limit).map((key) => `${key}=${model.get(key)}`)
      assert.equal(contentOf(store, limit), expected.join(' '))
      for (let i = 0; i < 50; i++) {
        const key = keyOf(below(2_000))
        const value = store.get(utf8Encode(key))
        assert.equal(value && utf8Decode(value), model.get(key))
      }
    }
    assert.ok((machine.folders.get('task')?.size ?? 0) < 20)
  })
})
