// Restores a queue into a state machine. Real nodes and the command are in test/processes/job-backup.test.ts.
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import test from 'node:test'
import { JobCore } from '../../../../test/support/job-core.ts'
import { memorySpool } from '../../../../test/support/memory-spool.ts'
import { isThorough } from '../../../../test/support/slow.ts'
import { createNodeTime } from '../../../base/platform/index.ts'
import {
  type ErrorCode,
  isQuorateError,
  QuorateError,
  SeededRandom,
  utf8Encode,
} from '../../../base/util/index.ts'
import {
  decodeRestoreCommand,
  decodeRestoreQueueRequest,
  encodeRestoreQueueResponse,
  type JobOperation,
  jobPriority,
  jobState,
  type RestoreCommand,
  type RestoredEntry,
  stepKind,
} from '../../../etcd/codec/index.ts'
import { blankJob, validateRestore } from '../../../etcd/jobs/index.ts'
import { type PlanOptions, roomsOf } from '../part-plans/index.ts'
import type { PartRestore } from './part-restore.ts'
import { prepareQueue } from './queue-restore.ts'
import { type SavedQueue, savedQueueIn } from './saved-queue.ts'

const queue = 'orders'
const keepMs = 86_400_000
const retried = {
  error: 'broken',
  stack: 'at line 1',
  isPermanent: false,
  keepsAttempt: false,
  delayMs: 5_000,
  step: '',
}

class Target extends JobCore {
  quotaBytes = 1e9
  readonly steps: RestoreCommand[] = []
  /** The command is killed before this step. */
  killedAt = Number.POSITIVE_INFINITY

  take(restore: RestoreCommand): void {
    validateRestore(restore)
    if (restore.source === '') return
    const { error } = this.command({ task: { kind: 'restore', restore }, bytesMax: this.quotaBytes })[0] ?? {}
    if (error !== undefined) throw new QuorateError(error.code as ErrorCode, error.message)
  }

  prepare(
    from: JobCore,
    { target = queue, onConflict = 'refuse' as PlanOptions['onConflict'] } = {},
  ): Promise<PartRestore> {
    const call = async (_: string, request: Uint8Array): Promise<Uint8Array> => {
      const step = decodeRestoreCommand(decodeRestoreQueueRequest(request).step)
      if (this.steps.length >= this.killedAt) throw new QuorateError('stopped', 'killed')
      this.steps.push(step)
      this.take(step)
      return encodeRestoreQueueResponse({
        ...this.core.jobs.restoreProgress(step.queue),
        quotaBytes: this.quotaBytes,
      })
    }
    const digest = (pieces: Iterable<Uint8Array>): string => hash('sha256', Buffer.concat([...pieces]))
    const cluster = { time: createNodeTime(), rooms: roomsOf(undefined), call }
    return prepareQueue(cluster, { saved: savedOf(from), target, onConflict, digest })
  }

  async restore(...args: Parameters<Target['prepare']>): Promise<string> {
    const restore = await this.prepare(...args)
    assert.equal(restore.plan.refusal, undefined)
    await restore.run()
    return restore.plan.lines.join('\n')
  }

  /** Lets all background work happen. */
  settle(): void {
    while (this.core.jobs.dueMs <= this.nowMs) this.command({})
  }
}

function savedOf(jobs: JobCore): SavedQueue {
  const saved = savedQueueIn(jobs.rows(), queue, memorySpool())
  assert.ok('row' in saved)
  return saved
}

/** A queue with a job in each state, a flow within it, and flows into and out of it. */
function savedJobs(): JobCore {
  const jobs = new JobCore()
  const start = (id: string, name = queue): ReturnType<JobCore['run']> => {
    jobs.add(name, id, { keepMs, data: utf8Encode(id) })
    return jobs.run(name, 1n, id)
  }
  const spawn = (
    run: ReturnType<JobCore['run']>,
    name: string,
    into: string,
    ids: readonly string[],
  ): void => {
    const children = ids.map((id) => ({ ...blankJob, id }))
    jobs.write({
      kind: 'children',
      children: { run, name, queue: into, total: ids.length, first: 0, jobs: children },
    })
  }
  const wait = (run: ReturnType<JobCore['run']>, name: string, kind: number, delayMs?: number): void =>
    jobs.write({ kind: 'suspend', suspend: { run, waits: [{ name, kind, delayMs }] } })
  const keys = { inOrder: true, concurrency: 0, rate: undefined }
  jobs.write({
    kind: 'configure',
    configure: { queue, isPaused: false, concurrency: 50, rate: undefined, keys },
  })
  const timing = { cron: '', timeZone: '', everyMs: 60_000, nextMs: 2e6, lastMs: 9e5 }
  const rules = { addsAllMissed: false, skipsOverlap: true, priority: 0, keepMs: undefined }
  jobs.write({
    kind: 'schedule',
    schedule: { queue, schedule: { name: 'hourly', data: utf8Encode('1'), ...timing, ...rules } },
  })
  for (const name of [queue, 'above']) jobs.attach(name, 1n, 100)

  jobs.write({ kind: 'finish', finish: { run: start('finished'), result: '42' } })
  jobs.write({ kind: 'fail', fail: { ...retried, run: start('dead'), isPermanent: true } })
  jobs.write({ kind: 'fail', fail: { ...retried, run: start('delayed') } })
  const sleeping = start('sleeping')
  jobs.write({ kind: 'step', step: { run: sleeping, name: 'charge', value: '"paid"', isFailed: false } })
  jobs.write({ kind: 'send', send: { queue, id: 'sleeping', name: 'approved', value: 'true' } })
  wait(sleeping, 'night', stepKind.sleep, 50_000)
  jobs.add(queue, 'sleeping', { keepMs, data: utf8Encode('next') }, true)
  const parent = start('parent')
  spawn(parent, 'z first', queue, ['a'])
  spawn(parent, 'a second', queue, ['b', 'c'])
  for (const id of ['a', 'b'])
    jobs.write({ kind: 'finish', finish: { run: jobs.run(queue, 1n, id), result: `"${id}"` } })
  wait(parent, 'a second', stepKind.children)
  const abroad = start('abroad')
  spawn(abroad, 'away', 'below', ['x'])
  wait(abroad, 'away', stepKind.children)
  spawn(start('top', 'above'), 'down', queue, ['orphan'])
  jobs.write({ kind: 'progress', progress: { run: start('running'), value: '0.5' } })
  jobs.add(queue, 'k1', { key: 'k' })
  jobs.write({ kind: 'slots', slots: { queue, worker: 1n, slots: 0, leaves: false } })
  jobs.add(queue, 'moved', { delayMs: 10 })
  for (const id of ['cancelled', 'plain']) jobs.add(queue, id, { keepMs })
  jobs.add(queue, 'k2', { key: 'k', priority: jobPriority.high })
  jobs.add(queue, 'urgent', { priority: jobPriority.high, data: new Uint8Array(500_000) })
  jobs.write({ kind: 'cancel', cancel: { queue, id: 'cancelled' } })
  jobs.nowMs += 10
  jobs.command({})
  return jobs
}

/** All that clients can read of the jobs, in the order of their lists, without their numbers. */
function contentOf(from: JobCore, name: string): unknown[] {
  const { jobs } = from.core
  const listed = Object.values(jobState).flatMap(
    (state) => jobs.list({ queue: name, state, limit: 1_000, after: '', dataBytesMax: 0 }, from.nowMs).jobs,
  )
  return listed.map(({ status }) => {
    const number = status?.number ?? 0
    const { job, parent, ...rest } = jobs.inspect({ queue: name, id: '', number }, from.nowMs)
    const children = rest.steps.flatMap((step) =>
      jobs.children({ queue: name, number, step: step.name, first: 0, limit: 9 }),
    )
    return {
      ...job,
      ...rest,
      status: { ...status, number: 0 },
      parent: parent?.id,
      children: children.map((child) => ({
        ...child,
        number: 0,
        queue: child.queue === name ? 'own' : child.queue,
      })),
    }
  })
}

test('a restored queue has its settings, schedules and jobs as they were saved, also under another name', async () => {
  const saved = savedJobs()
  // What the restore changes on purpose is done here too.
  saved.write({ kind: 'slots', slots: { queue, worker: 1n, slots: 0, leaves: true } })
  saved.write(
    { kind: 'cancel', cancel: { queue: 'below', id: 'x' } },
    { kind: 'cancel', cancel: { queue, id: 'orphan' } },
  )
  const target = new Target()
  target.nowMs = saved.nowMs
  for (let at = 0; at < 5; at++) target.add('other', `${at}`)
  await target.restore(saved, { target: 'copy' })
  assert.deepEqual(contentOf(target, 'copy'), contentOf(saved, queue))
  const [before, after] = [saved.info(queue), target.info('copy')]
  assert.deepEqual(after?.schedules, before?.schedules)
  assert.deepEqual({ ...after?.settings, queue }, before?.settings)
})

test('restored jobs go on: runs wait again, keys keep their order, and flows end', async () => {
  const target = new Target()
  target.nowMs += 10
  const plan = await target.restore(savedJobs())
  assert.match(plan, /running jobs wait again: 4\n.*count as cancelled: 1\n.*go on without them: 1/)
  target.add(queue, 'new')
  target.attach(queue, 2n, 1)
  const ran: string[] = []
  const runAll = (): void => {
    for (let [next] = target.runs(queue, 2n); next !== undefined; [next] = target.runs(queue, 2n)) {
      ran.push(next[0])
      target.write({ kind: 'finish', finish: { run: next[1], result: undefined } })
    }
  }
  runAll()
  const unkeyed = ['urgent', 'c', 'orphan', 'running', 'plain', 'moved', 'abroad', 'new', 'parent']
  assert.deepEqual(
    [ran.filter((id) => !/^k/.test(id)), ran.filter((id) => /^k/.test(id))],
    [unkeyed, ['k1', 'k2']],
  )
  const { number = 0 } = target.core.jobs.status({ queue, id: 'abroad' }, target.nowMs) ?? {}
  assert.equal(
    target.core.jobs.children({ queue, number, step: 'away', first: 0, limit: 1 })[0]?.state,
    jobState.cancelled,
  )
  ran.length = 0
  target.nowMs += 50_000
  target.settle()
  runAll()
  assert.deepEqual(ran, ['delayed', 'sleeping', 'sleeping'])
})

test('the children of a job that was being removed are cancelled', async () => {
  const saved = new JobCore()
  saved.attach(queue, 1n, 1)
  saved.add(queue, 'parent')
  const run = saved.run(queue, 1n, 'parent')
  for (const first of [0, 1_000]) {
    const jobs = Array.from({ length: 1_000 }, (_, at) => ({ ...blankJob, id: `${first + at}` }))
    saved.write({ kind: 'children', children: { run, name: 'all', queue, total: 2_000, first, jobs } })
  }
  saved.write({ kind: 'cancel', cancel: { queue, id: 'parent' } }, { kind: 'release', release: run })
  assert.ok((saved.info(queue)?.waiting ?? 0) > 0)
  const target = new Target()
  await target.restore(saved)
  assert.equal(target.info(queue)?.waiting, 0)
})

test('a restore that is killed at any step continues, and late steps change nothing', async () => {
  const saved = savedJobs()
  for (let at = 0; at < 4; at++) saved.add(queue, `large ${at}`, { data: new Uint8Array(300_000) })
  const whole = new Target()
  await whole.restore(saved)
  assert.ok(whole.steps.length > 7)
  for (let killedAt = 2; killedAt < whole.steps.length; killedAt++) {
    const target = new Target()
    target.killedAt = killedAt
    await assert.rejects(target.restore(saved), { code: 'stopped' })
    for (const step of target.steps.toReversed()) target.take(step)
    target.killedAt = Number.POSITIVE_INFINITY
    assert.match(await target.restore(saved), /continues the interrupted restore/)
    assert.equal(target.steps.length, whole.steps.length + 2)
    for (const step of target.steps) target.take(step)
    assert.deepEqual(target.table(), whole.table())
    assert.ok((await target.prepare(saved)).plan.isDone)
  }
})

test('a queue that is being restored refuses workers and changes, does nothing by itself, and can be given up', async () => {
  const target = new Target()
  target.killedAt = 3
  await assert.rejects(target.restore(savedJobs()))
  const operations: JobOperation[] = [
    { kind: 'add', add: { queue, job: { ...blankJob, id: 'new' }, replace: false } },
    { kind: 'cancel', cancel: { queue, id: 'delayed' } },
    { kind: 'send', send: { queue, id: 'sleeping', name: 'other', value: '' } },
    { kind: 'drain', drain: { queue, state: jobState.waiting } },
  ]
  for (const { error } of target.command({ operations }))
    assert.match(error?.message ?? '', /is being restored/)
  const copy = { queue, jobs: [], positions: [], settings: undefined, schedules: [], endsMigration: false }
  assert.equal(target.command({ task: { kind: 'copy', copy } })[0]?.error?.code, 'overloaded')
  assert.throws(() => target.attach(queue, 1n, 1), /is being restored/)
  target.nowMs += 2 * keepMs
  target.command({})
  assert.equal(target.stateOf(queue, 'delayed'), jobState.delayed)
  assert.deepEqual(savedQueueIn(target.rows(), queue, memorySpool()), [])
  target.write({ kind: 'obliterate', obliterate: { queue } })
  target.settle()
  assert.deepEqual([target.rows().length, target.core.jobs.usedBytes], [1, 0])
})

test('a queue that exists is refused, and replaced only on demand, without workers, and as the plan has seen it', async () => {
  const [saved, target] = [savedJobs(), new Target()]
  const early = await target.prepare(saved, { onConflict: 'replace' })
  target.add(queue, 'newer')
  await assert.rejects(early.run(), /a client has created the queue orders/)
  assert.match((await target.prepare(saved)).plan.refusal ?? '', /the queue orders exists/)
  const planned = await target.prepare(saved, { onConflict: 'replace' })
  target.attach(queue, 1n, 0)
  assert.match((await target.prepare(saved, { onConflict: 'replace' })).plan.refusal ?? '', /has 1 worker/)
  await assert.rejects(planned.run(), /has 1 workers/)
  target.apply({ kind: 'leaseRevoke', id: 1n, expired: false })
  const copy = { queue, jobs: [], positions: [], settings: undefined, schedules: [], endsMigration: true }
  target.command({ task: { kind: 'copy', copy } })
  assert.match(await target.restore(saved, { onConflict: 'replace' }), /DELETES orders/)
  assert.ok(target.core.jobs.queue(queue)?.isMigrated)
  assert.deepEqual(
    [target.stateOf(queue, 'newer'), target.stateOf(queue, 'dead')],
    [undefined, jobState.dead],
  )
})

test('the quota refuses a restore in its plan and in each step, and it continues when there is room', async () => {
  const [saved, target] = [savedJobs(), new Target()]
  const planned = await target.prepare(saved)
  target.quotaBytes = 100_000
  assert.match((await target.prepare(saved)).plan.refusal ?? '', /does not fit: it needs about 5\d\d.\d kB/)
  await assert.rejects(planned.run(), { code: 'disk-full' })
  assert.ok(target.core.jobs.usedBytes < 100_000)
  target.quotaBytes = 550_000
  assert.match(await target.restore(saved), /continues/)
})

test('entries that are missing, repeated, misplaced or changed leave a queue that works and can be removed', () => {
  const whole = [...savedOf(savedJobs()).entries(queue)]
  for (let seed = 1; seed <= (isThorough ? 300 : 30); seed++) {
    const [random, target] = [new SeededRandom(seed), new Target()]
    const changed = (value: unknown): unknown => {
      if (typeof value === 'number') return random.chance(0.02) ? random.between(-1, 7) : value
      if (typeof value === 'boolean') return random.chance(0.05) !== value
      if (typeof value !== 'object' || value instanceof Uint8Array) return value
      if (Array.isArray(value)) return value
      return Object.fromEntries(Object.entries(value ?? {}).map(([name, field]) => [name, changed(field)]))
    }
    const step = { queue, source: 's', position: 0, entries: [], begin: undefined, end: undefined }
    target.take({
      ...step,
      begin: { settings: undefined, numberCount: 20, replacedNumber: 0, isMigrated: false },
    })
    const position = (): number => target.core.jobs.restoreProgress(queue).position
    for (const entry of whole.flatMap((each) =>
      random.chance(0.1) ? [random.pick(whole)] : random.chance(0.1) ? [each, each] : each,
    )) {
      try {
        target.take({ ...step, position: position(), entries: [changed(entry) as RestoredEntry] })
      } catch (error) {
        assert.ok(isQuorateError(error, 'invalid-argument'), `seed ${seed}: ${(error as Error).stack}`)
      }
    }
    target.take({ ...step, position: position(), end: { topicId: '', positions: [] } })
    contentOf(target, queue)
    for (let number = 1; number < 40; number++) target.write({ kind: 'retry', retry: { queue, number } })
    target.attach(queue, 1n, 3)
    for (let round = 0; round < 5; round++)
      for (const run of target.runs(queue, 1n).values())
        target.write({ kind: 'finish', finish: { run, result: undefined } })
    target.apply({ kind: 'leaseRevoke', id: 1n, expired: false })
    target.write({ kind: 'obliterate', obliterate: { queue } })
    target.settle()
    assert.deepEqual([target.rows().length, target.core.jobs.usedBytes], [1, 0], `seed ${seed}`)
  }
})
