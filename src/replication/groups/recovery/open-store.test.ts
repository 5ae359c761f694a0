import assert from 'node:assert/strict'
import test from 'node:test'
import type { LogFields, Time } from '../../../base/io/index.ts'
import { createNodeEntropy, createNodeNetwork } from '../../../base/platform/index.ts'
import { QuorateError, SeededRandom, utf8Encode } from '../../../base/util/index.ts'
import {
  type ConsistentCore,
  createConsistentCore,
  encodeCommand,
  everyKey,
  plainRange,
} from '../../../etcd/mvcc/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../../testing/simulator/index.ts'
import { CheckedBackend, createMemoryBackend, createStore, type MemoryBackend } from '../../tables/index.ts'
import type { NodeOptions } from '../contract/node-options.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import { type OpenedStore, openNodeStore, recordCleanClose } from './open-store.ts'

const keysPath = '/data/live-keys'
const alone = { isStateLost: false, isReplicated: false }

/** A data directory. Its disk and store survive a restart of the node. */
class DataDirectory {
  readonly disk: SimulatedDisk
  readonly events: { event: string; fields: LogFields }[] = []
  backend: MemoryBackend
  stepMs = 0
  #nowMs = 0

  constructor(seed = 1) {
    this.disk = createSimulatedDisk({ random: new SeededRandom(seed) })
    this.backend = createMemoryBackend({
      random: new SeededRandom(seed),
      schedule: async (finish) => finish(),
    })
  }

  options(): NodeOptions<unknown> {
    const logger = {
      log: (_: unknown, event: string, fields: LogFields = {}) => void this.events.push({ event, fields }),
    }
    const time: Time = {
      monotonicMs: () => {
        this.#nowMs += this.stepMs
        return this.#nowMs
      },
      wallMs: () => 0,
      startTimer: () => ({ cancel: () => undefined }),
      yieldTurn: () => Promise.resolve(),
      yieldBulkTurn: () => Promise.resolve(),
    }
    return {
      disk: this.disk.mount(),
      network: createNodeNetwork({ logger }),
      time,
      entropy: createNodeEntropy(),
      logger,
      dataDirectory: '/data',
      name: 'n1',
      peerUrls: [],
      clientUrls: [],
      listenPeerAddresses: [],
      initialCluster: [],
      initialToken: '',
      initialState: 'new',
      dialAddresses: new Map(),
      limits: defaultGroupLimits,
      segmentBytesMax: 65_536,
      openBackend: async () => {
        this.backend = this.backend.crash()
        return this.backend
      },
      createMachine: (backend) => createConsistentCore({ store: createStore(backend) }),
      failed: (error) => assert.fail(String(error)),
    }
  }

  async open(): Promise<ConsistentCore> {
    this.events.length = 0
    const opened: OpenedStore<unknown> = await openNodeStore(this.options(), alone)
    return opened.machine as ConsistentCore
  }

  async close(core: ConsistentCore): Promise<void> {
    const state = core.storedState
    await this.backend.close()
    await recordCleanClose(this.options(), core, state)
  }

  /** The fields of a log line since the last `open`. */
  logged(event: string): LogFields | undefined {
    return this.events.find((one) => one.event === event)?.fields
  }
}

async function put(
  directory: DataDirectory,
  core: ConsistentCore,
  from: number,
  count: number,
): Promise<void> {
  for (let i = from; i < from + count; i++) {
    const kept = { lease: 0n, previous: false, ignoreValue: false, ignoreLease: false }
    const key = utf8Encode(`key ${(i * 7_919) % 10_007}`)
    const write = { kind: 'put', key, value: utf8Encode(`${i}`), ...kept } as const
    const payload = encodeCommand({ session: undefined, write })
    core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command: payload })
  }
  const taken = core.takeBatch()
  assert.ok(taken)
  await new CheckedBackend(directory.backend).commit(taken.batch)
  core.flushed()
}

function contentOf(core: ConsistentCore): unknown {
  const steps = core.range(plainRange(everyKey))
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value
}

async function closedDirectory(seed = 1): Promise<{ directory: DataDirectory; content: unknown }> {
  const directory = new DataDirectory(seed)
  await directory.disk.makeDirectory('/data')
  const core = await directory.open()
  await put(directory, core, 0, 1_000)
  const content = contentOf(core)
  await directory.close(core)
  return { directory, content }
}

test('a store of an unknown format is deleted, so that it is rebuilt', async () => {
  const { directory } = await closedDirectory()
  const options = directory.options()
  await options.disk.makeDirectory('/data/store')
  const openBackend: typeof options.openBackend = async (path, wasClosedCleanly) => {
    if (await options.disk.exists(path))
      throw new QuorateError('format-unsupported', 'the store has format 66')
    return options.openBackend(path, wasClosedCleanly)
  }
  assert.equal((await openNodeStore({ ...options, openBackend }, alone)).machine, undefined)
  assert.match(String(directory.logged('store-damaged')?.cause), /format 66/)
})

test('after a clean close, the live keys are read from their file, once', async () => {
  const { directory, content } = await closedDirectory()
  const core = await directory.open()
  assert.deepEqual(directory.logged('store-loaded'), { isSaved: true, ms: 0 })
  assert.deepEqual(contentOf(core), content)
  assert.ok(!(await directory.disk.exists(keysPath)), 'the file is deleted when it is read')
  await put(directory, core, 500, 1_000)
  const changed = contentOf(core)
  await directory.close(core)
  assert.deepEqual(contentOf(await directory.open()), changed)
})

test('after a kill, the store is verified, and a file with live keys is ignored', async () => {
  const { directory } = await closedDirectory()
  const old = directory.disk.cachedBytes(keysPath)
  assert.ok(old)
  const core = await directory.open()
  await put(directory, core, 500, 1_000)
  const content = contentOf(core)
  await writeFile(directory, old)
  const again = await directory.open()
  assert.deepEqual(directory.logged('store-verified'), { isSaved: false, ms: 0 })
  assert.deepEqual(contentOf(again), content)
  assert.ok(!(await directory.disk.exists(keysPath)))
})

test('live keys of another state, cut short or changed at any byte, are not used', async () => {
  const { directory: other } = await closedDirectory()
  const foreign = other.disk.cachedBytes(keysPath) as Uint8Array
  const core = await other.open()
  await put(other, core, 2_000, 1)
  const content = contentOf(core)
  await other.close(core)
  const right = other.disk.cachedBytes(keysPath) as Uint8Array
  const changed = (at: number): Uint8Array => right.with(at, (right[at] as number) ^ 0x10)
  const places = Array.from({ length: 40 }, (_, i) => Math.floor((i * right.length) / 40))
  const files: [string, Uint8Array][] = [
    ['of an earlier state', foreign],
    ['empty', new Uint8Array(0)],
    ['with an extra byte', Uint8Array.from([...right, 0])],
    ...places.map((at): [string, Uint8Array] => [`cut at ${at}`, right.slice(0, at)]),
    ...[...places, right.length - 1].map((at): [string, Uint8Array] => [`changed at ${at}`, changed(at)]),
  ]
  for (const [name, bytes] of files) {
    await writeFile(other, bytes)
    const opened = await other.open()
    assert.ok(other.logged('live-keys-unused'), name)
    assert.equal(other.logged('store-loaded')?.isSaved, false, name)
    assert.deepEqual(contentOf(opened), content, name)
    await other.close(opened)
  }
})

test('a power failure at any step of a stop and a start costs only time', async () => {
  const found = new Set<string>()
  for (let k = 1; ; k++) {
    const { directory, content } = await closedDirectory(k)
    const work = async (): Promise<string> => {
      await directory.close(await directory.open())
      return 'done'
    }
    directory.disk.haltAt(directory.disk.operationCount + k)
    const outcome = await Promise.race([work(), directory.disk.halted])
    directory.disk.crash()
    assert.deepEqual(contentOf(await directory.open()), content)
    found.add(directory.events.map(({ event, fields }) => `${event} ${fields.isSaved}`).join(', '))
    if (outcome === 'done') break
  }
  assert.ok(found.has('store-verified false'), [...found].join('; '))
  assert.ok(found.size > 1, [...found].join('; '))
})

test('a store with a missing or unreadable row is deleted, and its applied index is kept', async () => {
  for (const [value, isClosed, text] of [
    [undefined, false, /lacks rows that were written/],
    [Uint8Array.of(9, 9), true, /unknown kind 9/],
  ] as const) {
    const { directory } = await closedDirectory()
    directory.backend = directory.backend.crash()
    const [row] = directory.backend.range('revisions', { limit: 1 })
    assert.ok(row)
    await new CheckedBackend(directory.backend).commit([
      { table: 'revisions', changes: [{ key: row.key, value }] },
    ])
    await directory.disk.remove(keysPath)
    if (!isClosed) await directory.disk.remove('/data/store-closed')
    const opened = await openNodeStore(directory.options(), alone)
    assert.equal(opened.machine, undefined)
    assert.deepEqual(opened.discarded, { appliedIndex: 1_000, appliedTerm: 1 })
    assert.match(String(directory.logged('store-damaged')?.cause), text)
  }
})

test('a stop that takes too long saves no live keys, and the next start reads the store', async () => {
  const { directory, content } = await closedDirectory()
  const core = await directory.open()
  directory.stepMs = 6_000
  await directory.close(core)
  assert.match(String(directory.logged('live-keys-not-saved')?.cause), /more than 5000 ms/)
  directory.stepMs = 0
  assert.deepEqual(contentOf(await directory.open()), content)
  assert.deepEqual(directory.logged('store-loaded'), { isSaved: false, ms: 0 })
})

test('a long start logs its progress', async () => {
  const { directory } = await closedDirectory()
  await directory.disk.remove(keysPath)
  directory.stepMs = 3_000
  await directory.open()
  const { rows, of } = directory.logged('store-loading') ?? {}
  assert.ok(Number(rows) > 0 && Number(rows) < 1_000 && of === 1_000, `${rows} of ${of}`)
})

async function writeFile(directory: DataDirectory, bytes: Uint8Array): Promise<void> {
  await directory.disk.remove(keysPath)
  const file = await directory.disk.open(keysPath, { create: true })
  await file.write(0, [bytes])
  await file.sync()
  await file.close()
}
