import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError, SeededRandom, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { createMemoryBackend, type MemoryBackend } from '../../replication/tables/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import type { StateStore } from './contract.ts'
import { Stores } from './stores.ts'

/** A disk whose commits take 5 ms, and that outlives its workers. */
class Machine {
  readonly scheduler = new Scheduler()
  readonly backends = new Map<string, MemoryBackend>()
  readonly random = new SeededRandom(1)
  readonly #machine = new SimulatedMachine({
    ...{ name: 'worker', scheduler: this.scheduler, random: this.random },
    network: new SimulatedNetwork({ scheduler: this.scheduler, random: this.random }),
  })
  fault: QuorateError | undefined

  /** Cuts the power if a worker runs. */
  start(): Stores {
    if (this.#machine.isRunning) this.#machine.crash()
    const { time } = this.#machine.boot()
    const schedule = async (finish: () => void): Promise<void> => {
      await this.pause(5)
      finish()
    }
    const open = async (name: string): Promise<MemoryBackend> => {
      const options = { schedule, random: this.random, fault: () => this.fault }
      const backend = this.backends.get(name)?.crash() ?? createMemoryBackend(options)
      this.backends.set(name, backend)
      return backend
    }
    const nothing = async (): Promise<void> => undefined
    const remove = async (name: string): Promise<void> => void this.backends.delete(name)
    const names = [...this.backends.keys()]
    this.pause = (ms) => new Promise((resolve) => time.startTimer(ms, resolve))
    return new Stores({ names, open, remove, closedCleanly: nothing, close: nothing }, time)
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
    assert.deepEqual([stores.tasks(), [...machine.backends.keys()]], [['stays'], ['stays']])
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
    while (store.offset < 20) await write()
    assert.ok((machine.backends.get('task')?.sizeBytes().used ?? 0) >= 12 * value.length)
    machine.fault = new QuorateError('disk-full', 'no space')
    const writeOn = async (): Promise<void> => {
      while (store.offset < 40) await write()
    }
    await assert.rejects(writeOn, { code: 'disk-full' })
  })
})
