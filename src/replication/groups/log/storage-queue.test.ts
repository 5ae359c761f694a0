import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import type { InstallOperation, StorageOperation, WriteOperation } from '../../raft/index.ts'
import type { LogWrite, WriteAheadLog } from '../../wal/index.ts'
import { StorageQueue } from './storage-queue.ts'

const end = { index: 0, term: 0, chain: 0 }
const hardState = (term: number) => ({ term, vote: 0n, commit: 0 })
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

const write = (sequence: number): WriteOperation => ({
  kind: 'write',
  sequence,
  hardState: hardState(sequence),
  truncateAfter: undefined,
  entries: [],
  end,
})
const install = (sequence: number): InstallOperation => ({
  kind: 'install',
  sequence,
  keepsLog: false,
  hardState: undefined,
  snapshot: {
    end,
    configuration: { voters: [], outgoing: [], learners: [], context: new Uint8Array() },
    configurationIndex: 0,
  },
  end,
})

/** A queue whose writes and installs are ended by the test. `log` has the events, and names writes by their term. */
function createQueue() {
  const log: string[] = []
  const writes: { term: number; resolve: () => void; reject: (error: Error) => void }[] = []
  const installs: { resolve: () => void; reject: (error: Error) => void }[] = []
  const queue = new StorageQueue({
    group: 0,
    log: {
      write: (request: LogWrite) =>
        new Promise<void>((resolve, reject) => {
          const term = request.hardState?.term ?? 0
          log.push(`write ${term}`)
          writes.push({ term, resolve, reject })
        }),
    } as unknown as WriteAheadLog,
    logger: silentLogger,
    install: (operation) =>
      new Promise((resolve, reject) => {
        log.push(`install ${operation.sequence}`)
        installs.push({ resolve, reject })
      }),
    completed: (operation: StorageOperation) => log.push(`completed ${operation.sequence}`),
    diskFull: () => log.push(queue.isDiskFull ? 'full' : 'has space'),
    failed: () => log.push('failed'),
  })
  const full = (slot: number): void => writes[slot]?.reject(new QuorateError('disk-full', 'full'))
  return { queue, log, writes, installs, full }
}

test('writes go to the log at once and complete in order', async () => {
  const { queue, log, writes } = createQueue()
  queue.push(write(1))
  queue.push(write(2))
  assert.deepEqual(log, ['write 1', 'write 2'])
  writes[0]?.resolve()
  writes[1]?.resolve()
  await settled()
  assert.deepEqual(log.slice(2), ['completed 1', 'completed 2'])
  assert.equal(queue.size, 0)
})

test('an install waits for earlier operations, and later operations wait for it', async () => {
  const { queue, log, writes, installs } = createQueue()
  queue.push(write(1))
  queue.push(install(2))
  queue.push(write(3))
  assert.deepEqual(log, ['write 1'])
  writes[0]?.resolve()
  await settled()
  queue.push(write(4))
  assert.deepEqual(log.slice(1), ['completed 1', 'install 2'])
  installs[0]?.resolve()
  await settled()
  assert.deepEqual(log.slice(3), ['completed 2', 'write 3', 'write 4'])
})

test('while the disk is full, nothing is reported as durable, and all writes are retried in order', async () => {
  const { queue, log, writes, full } = createQueue()
  queue.push(write(1))
  queue.push(write(2))
  full(0)
  full(1)
  await settled()
  queue.push(write(3))
  assert.deepEqual(log, ['write 1', 'write 2', 'full'])
  assert.equal(queue.isDiskFull, true)
  queue.tick()
  // Only the oldest write is retried, and only once at a time.
  queue.tick()
  full(2)
  await settled()
  assert.deepEqual(log.slice(3), ['write 1'])
  queue.tick()
  writes[3]?.resolve()
  await settled()
  assert.deepEqual(log.slice(4), ['write 1', 'has space', 'completed 1', 'write 2', 'write 3'])
  assert.equal(queue.isDiskFull, false)
})

test('an install that a full disk refuses is retried before later operations', async () => {
  const { queue, log, installs } = createQueue()
  queue.push(install(1))
  queue.push(write(2))
  installs[0]?.reject(new QuorateError('disk-full', 'full'))
  await settled()
  assert.deepEqual([log, queue.hasInstall], [['install 1', 'full'], true])
  for (let tick = 0; installs.length === 1 && tick < 100; tick++) queue.tick()
  queue.tick()
  assert.deepEqual(log.slice(2), ['install 1'])
  installs[1]?.resolve()
  await settled()
  assert.deepEqual(log.slice(3), ['has space', 'completed 1', 'write 2'])
})

test('ticks are counted while a write is unfinished, from the last completed write', async () => {
  const { queue, writes } = createQueue()
  queue.tick()
  assert.equal(queue.ticksUnderWay, 0)
  queue.push(write(1))
  queue.push(write(2))
  for (let i = 0; i < 3; i++) queue.tick()
  assert.equal(queue.ticksUnderWay, 3)
  writes[0]?.resolve()
  await settled()
  queue.tick()
  assert.equal(queue.ticksUnderWay, 1)
  writes[1]?.resolve()
  await settled()
  queue.tick()
  assert.equal(queue.ticksUnderWay, 0)
})

test('any failure but a full disk ends the queue without a retry', async () => {
  const { queue, log, writes } = createQueue()
  queue.push(write(1))
  writes[0]?.reject(new QuorateError('disk-failed', 'input/output error'))
  await settled()
  queue.push(write(2))
  queue.tick()
  await settled()
  assert.deepEqual(log, ['write 1', 'failed'])
})

test('a stopped queue reports nothing', async () => {
  const { queue, log, writes } = createQueue()
  queue.push(write(1))
  queue.stop()
  writes[0]?.resolve()
  await settled()
  assert.deepEqual(log, ['write 1'])
})

test('settle waits for a running install', async () => {
  const { queue, log, installs } = createQueue()
  queue.push(install(1))
  queue.stop()
  const ended = queue.settle().then(() => log.push('settled'))
  await settled()
  assert.deepEqual(log, ['install 1'])
  installs[0]?.resolve()
  await ended
  assert.deepEqual(log, ['install 1', 'settled'])
})
