import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import type { StoreBackend } from '../../tables/index.ts'
import type { StateMachine } from '../contract/state-machine.ts'
import { StoreFlusher } from './applier.ts'

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** A flusher with a state machine that only counts operations. The test ends the commits of the store. */
function createFlusher(files?: object) {
  let nowMs = 0
  let appliedIndex = 10
  let operations = 0
  let isCommitting = false
  const timers: (() => void)[] = []
  const commits: { resolve: () => void; reject: (error: Error) => void }[] = []
  const failures: unknown[] = []
  const reports: string[] = []
  let bytesPerOperation = 0
  const time: Time = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    startTimer: (_delayMs, callback) => {
      timers.push(callback)
      return { cancel: () => undefined }
    },
    yieldTurn: () => Promise.resolve(),
    yieldBulkTurn: () => Promise.resolve(),
  }
  const machine = {
    get appliedIndex() {
      return appliedIndex
    },
    get pending() {
      return { operations, bytes: operations * bytesPerOperation }
    },
    takeBatch: () => {
      if (operations === 0 || isCommitting) return undefined
      isCommitting = true
      operations = 0
      return { batch: [], appliedIndex }
    },
    flushed: () => {
      isCommitting = false
    },
  } as unknown as StateMachine<unknown>
  const backend = {
    commit: () => new Promise<void>((resolve, reject) => commits.push({ resolve, reject })),
  } as unknown as StoreBackend
  const flusher = new StoreFlusher({
    machine,
    backend,
    files,
    time,
    limits: { flushOperations: 5, flushBytes: 1_000, flushIntervalMs: 100 },
    flushed: () => undefined,
    diskFull: () => reports.push(flusher.isDiskFull ? 'full' : 'has space'),
    failed: (error) => failures.push(error),
  })
  return {
    flusher,
    commits,
    failures,
    reports,
    timers,
    apply: (count: number, bytesEach = 0) => {
      operations += count
      bytesPerOperation = bytesEach
      appliedIndex += count
    },
    pass: (ms: number) => {
      nowMs += ms
    },
  }
}

test('a commit starts after enough operations or enough time, and only one runs at a time', async () => {
  const { flusher, commits, apply, pass } = createFlusher()
  apply(4)
  flusher.poll()
  assert.equal(commits.length, 0)
  apply(1)
  flusher.poll()
  assert.equal(commits.length, 1)
  apply(9)
  pass(1_000)
  flusher.poll()
  assert.equal(commits.length, 1)
  commits[0]?.resolve()
  await settled()
  flusher.poll()
  assert.equal(commits.length, 2)
})

test('a commit starts after enough bytes, even if there are few operations', () => {
  const { flusher, commits, apply } = createFlusher()
  apply(3, 333)
  flusher.poll()
  assert.equal(commits.length, 0)
  apply(1, 333)
  flusher.poll()
  assert.equal(commits.length, 1)
})

test('the durable index is that of the last successful commit', async () => {
  const { flusher, commits, apply } = createFlusher()
  assert.equal(flusher.durableIndex, 10)
  apply(5)
  flusher.poll()
  apply(3)
  assert.equal(flusher.durableIndex, 10)
  commits[0]?.resolve()
  await settled()
  assert.equal(flusher.durableIndex, 15)
})

test('a commit to a full disk is retried without a loss, and any other failure is final', async () => {
  const { flusher, commits, failures, timers, apply } = createFlusher()
  apply(5)
  flusher.poll()
  commits[0]?.reject(new QuorateError('disk-full', 'full'))
  await settled()
  assert.deepEqual([flusher.isDiskFull, flusher.durableIndex, failures.length], [true, 10, 0])
  timers[0]?.()
  await settled()
  commits[1]?.resolve()
  await settled()
  assert.deepEqual([flusher.isDiskFull, flusher.durableIndex], [false, 15])
  apply(5)
  flusher.poll()
  commits[2]?.reject(new QuorateError('disk-failed', 'input/output error'))
  await settled()
  assert.equal(failures.length, 1)
  assert.equal(commits.length, 3)
  assert.equal(flusher.durableIndex, 15)
})

test('a stop commits the remaining changes, but does not wait for a full disk', async () => {
  const first = createFlusher()
  first.apply(2)
  const drained = first.flusher.drain()
  await settled()
  first.commits[0]?.resolve()
  await drained
  assert.equal(first.flusher.durableIndex, 12)

  const second = createFlusher()
  second.apply(5)
  second.flusher.poll()
  second.commits[0]?.reject(new QuorateError('disk-full', 'full'))
  await settled()
  const ended = second.flusher.drain()
  second.timers[0]?.()
  await settled()
  second.commits[1]?.reject(new QuorateError('disk-full', 'full'))
  await ended
  assert.equal(second.flusher.durableIndex, 10)
})

test('before the state is replaced, a full store gives up its batch, and files complete theirs', async () => {
  for (const files of [undefined, {}]) {
    const { flusher, commits, timers, apply } = createFlusher(files)
    apply(5)
    flusher.poll()
    commits[0]?.reject(new QuorateError('disk-full', 'full'))
    await settled()
    const ended = flusher.settle()
    timers[0]?.()
    await settled()
    commits[1]?.reject(new QuorateError('disk-full', 'full'))
    await settled()
    timers[1]?.()
    await settled()
    commits[2]?.resolve()
    await ended
    assert.deepEqual([flusher.isDiskFull, flusher.durableIndex], [false, files === undefined ? 10 : 15])
  }
})

test('a full disk is reported once, and so is its end', async () => {
  const { flusher, reports, commits, timers, apply } = createFlusher()
  apply(5)
  flusher.poll()
  for (let attempt = 0; attempt < 2; attempt++) {
    commits[attempt]?.reject(new QuorateError('disk-full', 'full'))
    await settled()
    assert.deepEqual([reports, flusher.isDiskFull], [['full'], true])
    timers[attempt]?.()
    await settled()
  }
  commits[2]?.resolve()
  await settled()
  assert.deepEqual([reports, flusher.isDiskFull], [['full', 'has space'], false])
})

test('a caller waits until an entry is durable, or learns that the group has stopped', async () => {
  const { flusher, commits, apply } = createFlusher()
  apply(1)
  flusher.flush()
  apply(1)
  let isReached = false
  const reached = flusher.reach(12).then(() => {
    isReached = true
  })
  commits.shift()?.resolve()
  await settled()
  assert.equal(isReached, false, 'the first commit has only the first entry')
  commits.shift()?.resolve()
  await reached
  apply(1)
  const stopped = flusher.reach(13)
  flusher.rejectWaiting()
  await assert.rejects(stopped, { code: 'stopped' })
})

test('while the state is replaced, no commit starts for a caller that waits', async () => {
  const { flusher, commits, apply } = createFlusher({})
  apply(5)
  flusher.poll()
  apply(1)
  const reached = flusher.reach(16)
  const ended = flusher.settle()
  commits[0]?.resolve()
  await ended
  flusher.flush()
  assert.equal(commits.length, 1)
  flusher.replaced(16)
  await reached
  apply(5)
  flusher.poll()
  assert.equal(commits.length, 2)
})
