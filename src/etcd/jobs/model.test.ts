// Applies random commands to two replicas, one of which keeps restarting, and checks the promises after each. SEED=n repeats one
// run.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkRows, StartChecker } from '../../../test/support/job-machine/checker.ts'
import { JobRows, MemoryJobTable } from '../../../test/support/job-machine/rows.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { finish, SeededRandom, stepsOf, utf8Encode } from '../../base/util/index.ts'
import {
  decodeJobsCommand,
  encodeJobsCommand,
  type JobOperation,
  type JobResult,
  type JobRow,
  type JobsCommand,
  type JobTask,
  type JobWait,
  jobState,
  type NewJob,
  type RunId,
  stepKind,
} from '../codec/index.ts'
import { blankJob, JobMachine, runOf, validateOperation, validateTransaction } from './index.ts'

const queues = ['a', 'b']
const retries = { attempts: 2, backoffMs: 20, backoffMsMax: 100, interruptions: 4 }
const noSettings = { isPaused: undefined, concurrency: undefined, rate: undefined, keys: undefined }

class Run {
  readonly #random: SeededRandom
  readonly #tables = [new MemoryJobTable(), new MemoryJobTable()] as const
  readonly #leases = new Set<bigint>()
  readonly #first = this.#open(this.#tables[0], 0)
  #second = this.#open(this.#tables[1], 1)
  readonly #checker = new StartChecker()
  #rows = new JobRows(this.#tables[0])
  /** Every run that there has been, so that workers can report after they have lost a lock. */
  readonly #runs = new Map<number, RunId>()
  #nowMs = 1_000_000
  #count = 0
  readonly log: string[] = []

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  get startCount(): number {
    return this.#checker.startCount
  }

  step(): void {
    const random = this.#random
    this.#nowMs += random.pick([0, 0, 1, 5, 30])
    if (random.chance(0.05)) {
      this.#second = this.#open(this.#tables[1], random.nextU32())
      finish(this.#second.load())
    }
    const choice = random.unit()
    if (choice < 0.06) this.#attach(random.pick(queues), BigInt(random.between(1, 4)), random.between(1, 5))
    else if (choice < 0.08) this.#endLease(BigInt(random.between(1, 4)))
    else if (choice < 0.09) this.#detach()
    else if (choice < 0.25) this.#doDueWork()
    else if (choice < 0.35) this.#transact()
    else if (choice < 0.7) this.#perform(this.#operation())
    else this.#apply({ operations: Array.from({ length: random.between(2, 8) }, () => this.#operation()) })
  }

  /** Workers that finish every job must empty the queues: nothing is stuck, and nothing stays behind. */
  end(): void {
    for (const lease of this.#leases) this.#endLease(lease)
    for (const queue of queues) {
      this.#perform({ kind: 'configure', configure: { ...noSettings, queue, isPaused: false } })
      this.#perform({ kind: 'unschedule', unschedule: { queue, id: 'often' } })
      this.#attach(queue, 9n, 100)
    }
    for (let round = 0; this.#rows.jobs.size > 0; round++) {
      assert.ok(round < 500, `these jobs are stuck: ${JSON.stringify([...this.#rows.jobs.values()])}`)
      this.#nowMs += 200
      this.#doDueWork()
      this.#apply({ operations: [...this.#rows.jobs.values()].flatMap((job) => this.#ending(job)) })
    }
    this.#endLease(9n)
    for (const queue of queues) this.#perform({ kind: 'obliterate', obliterate: { queue } })
    this.#doDueWork()
    assert.equal(this.#first.reads.usedBytes, 0)
  }

  /** Returns what brings a job nearer to its end. A parent gets no help: its children must wake it. */
  #ending(job: JobRow): JobOperation[] {
    const queue = this.#rows.queues.get(job.queue)?.name ?? ''
    if (job.lock !== 0)
      return [{ kind: 'finish', finish: { run: this.#runs.get(job.lock), result: undefined } }]
    if (job.state === jobState.dead) return [{ kind: 'discard', discard: { queue, number: job.number } }]
    return job.state === jobState.sleeping
      ? [{ kind: 'send', send: { queue, id: job.id, name: 'event', value: '1' } }]
      : []
  }

  // ---- commands -------------------------------------------------------------------------------------------

  #open(table: MemoryJobTable, hashSeed: number): JobMachine {
    return new JobMachine({ table, hashSeed, hasLease: (lease) => this.#leases.has(lease) })
  }

  #apply(given: Partial<JobsCommand>, keysHold?: boolean): JobResult[] {
    const command = { operations: [], refusals: [], task: undefined, bytesMax: 1e9, ...given }
    for (const operation of command.operations) validateOperation(operation, keysHold !== undefined)
    const text = JSON.stringify(given, (_, value) => (typeof value === 'bigint' ? Number(value) : value))
    this.log.push(`${this.#nowMs} ${keysHold ?? ''} ${text}`)
    const keys = keysHold === undefined ? undefined : () => stepsOf(keysHold)
    const [results, others] = [this.#first, this.#second].map((machine) =>
      finish(machine.apply(decodeJobsCommand(encodeJobsCommand(command)), this.#nowMs, keys)),
    )
    assert.deepEqual(others, results)
    this.#check()
    return results as JobResult[]
  }

  #check(): void {
    const before = this.#rows
    assert.deepEqual(
      this.#tables[1].rows,
      this.#tables[0].rows,
      'the index does not depend on restarts or on its hash',
    )
    const rows = new JobRows(this.#tables[0])
    this.#rows = rows
    checkRows(rows)
    assert.equal(this.#first.reads.usedBytes, rows.usedBytes)
    this.#checker.checkStarts(rows, this.#nowMs)
    if (this.#first.reads.dueMs > this.#nowMs) this.#checker.checkIdle(rows, this.#nowMs)
    const told = new Set(this.#first.takeEvents().jobs.map(({ id }) => id))
    for (const job of rows.jobs.values()) {
      const old = before.jobs.get(job.number)
      assert.ok(old?.state === job.state || told.has(job.id), 'watchers learn of each change of a state')
      const worker = rows.workers.get(job.worker)?.lease
      if (worker !== undefined)
        this.#runs.set(job.lock, { queue: rows.queues.get(job.queue)?.name ?? '', worker, lock: job.lock })
    }
  }

  /** A refusal changes nothing, and a run without its lock is always refused. */
  #perform(operation: JobOperation): void {
    const [before, run] = [new Map(this.#tables[0].rows), runOf(operation)]
    const isLost = run !== undefined && !this.#rows.jobs.values().some(({ lock }) => lock === run.lock)
    const [result] = this.#apply({
      operations: [operation],
      ...(this.#random.chance(0.05) && { bytesMax: 1 }),
    })
    assert.equal(result?.error?.code === 'job-lock-lost', isLost)
    if (result?.error !== undefined) assert.deepEqual(this.#tables[0].rows, before)
  }

  #transact(): void {
    const kinds = ['add', 'cancel', 'postpone', 'send', 'finish', 'step']
    const operations = Array.from({ length: 6 }, () => this.#operation()).filter(({ kind }) =>
      kinds.includes(kind),
    )
    if (operations.length === 0) return
    try {
      validateTransaction(operations)
    } catch {
      return
    }
    const before = new Map(this.#tables[0].rows)
    const keysHold = this.#random.chance(0.8)
    const results = this.#apply({ operations }, keysHold)
    if (!keysHold || results.length === 0 || results[0]?.error !== undefined)
      assert.deepEqual(this.#tables[0].rows, before)
    else
      assert.deepEqual(
        results.map(({ error }) => error),
        operations.map(() => undefined),
      )
  }

  #attach(queue: string, worker: bigint, slots: number): void {
    this.#leases.add(worker)
    this.#apply({ task: { kind: 'attach', attach: { queue, worker, slots, retries, knownRuns: [] } } })
  }

  #detach(): void {
    for (const { queue, lease, stream } of this.#rows.workers.values().take(1))
      this.#apply({
        task: {
          kind: 'detach',
          detach: { queue: this.#rows.queues.get(queue)?.name ?? '', worker: lease, lock: stream },
        },
      })
  }

  #endLease(lease: bigint): void {
    this.log.push(`${this.#nowMs} end of lease ${lease}`)
    this.#leases.delete(lease)
    for (const machine of [this.#first, this.#second]) finish(machine.endLease(lease, this.#nowMs))
    this.#check()
  }

  /** Does what the leader's clock does. */
  #doDueWork(): void {
    const { reads } = this.#first
    for (const { number: schedule, version } of [...reads.dueSchedules(this.#nowMs)]) {
      const task: JobTask = {
        kind: 'occur',
        occur: { schedule, version, times: [this.#nowMs], nextMs: this.#nowMs + 100 },
      }
      this.#apply({ task })
    }
    for (let left = 10; reads.dueMs <= this.#nowMs; this.#apply({}))
      assert.ok(left-- > 0, 'the work that is due ends')
  }

  // ---- random operations ----------------------------------------------------------------------------------

  #job(id: string): NewJob {
    const random = this.#random
    return {
      ...blankJob,
      id,
      data: utf8Encode(id),
      key: random.pick(['', '', 'x', 'y', 'z']),
      priority: random.pick([0, 0, 1, 2]),
      delayMs: random.pick([0, 0, 0, 40]),
      keepMs: random.pick([0, 50, 500]),
      attempts: random.pick([0, 0, 1]),
    }
  }

  #operation(): JobOperation {
    const random = this.#random
    const running = [...this.#rows.jobs.values()].filter(({ lock }) => lock !== 0)
    if (this.#runs.size > 0 && random.chance(0.03)) return this.#report(random.pick([...this.#runs.values()]))
    if (running.length > 0 && random.chance(0.55))
      return this.#report(this.#runs.get(random.pick(running).lock) as RunId)
    const some = this.#rows.jobs.size > 0 ? random.pick([...this.#rows.jobs.values()]) : undefined
    const queue = this.#rows.queues.get(some?.queue ?? 0)?.name ?? random.pick(queues)
    const [id, number] = [some?.id ?? 'none', some?.number ?? 1]
    const choice = random.unit()
    if (choice < 0.3)
      return {
        kind: 'add',
        add: { queue: random.pick(queues), job: this.#job(`j${this.#count++}`), replace: false },
      }
    if (choice < 0.45) return { kind: 'add', add: { queue, job: this.#job(id), replace: random.chance(0.7) } }
    if (choice < 0.53) return { kind: 'cancel', cancel: { queue, id } }
    if (choice < 0.58) return { kind: 'postpone', postpone: { queue, id, delayMs: random.pick([0, 60]) } }
    if (choice < 0.66) return { kind: 'send', send: { queue, id, name: 'event', value: '1' } }
    if (choice < 0.85) return { kind: 'retry', retry: { queue, number } }
    if (choice < 0.9) return { kind: 'discard', discard: { queue, number } }
    return this.#steering(queue)
  }

  #steering(queue: string): JobOperation {
    const random = this.#random
    const rate = { count: random.pick([0, 0, 1, 3]), perMs: 50 }
    const settings = (changes: object): JobOperation => ({
      kind: 'configure',
      configure: { ...noSettings, queue, ...changes },
    })
    const timing = {
      cron: '',
      timeZone: '',
      everyMs: 100,
      addsAllMissed: false,
      nextMs: this.#nowMs,
      lastMs: 0,
    }
    const schedule = {
      ...timing,
      name: 'often',
      data: blankJob.data,
      skipsOverlap: true,
      priority: 0,
      keepMs: 0,
    }
    const keys = { inOrder: random.chance(0.5), concurrency: random.pick([0, 1, 2]), rate }
    return random.pick<JobOperation>([
      settings({ isPaused: random.chance(0.2), concurrency: random.pick([0, 0, 2]) }),
      settings({ rate }),
      settings({ keys }),
      settings({ keys }),
      { kind: 'schedule', schedule: { queue, schedule } },
      { kind: 'drain', drain: { queue, state: random.pick([0, 1, 3, 4, 5, 6]) } },
      {
        kind: 'slots',
        slots: {
          queue,
          worker: BigInt(random.between(1, 4)),
          slots: random.between(0, 5),
          leaves: random.chance(0.3),
        },
      },
      { kind: 'obliterate', obliterate: { queue } },
    ])
  }

  #report(run: RunId): JobOperation {
    const random = this.#random
    const job = this.#rows.jobs.values().find(({ lock }) => lock === run.lock)
    const flow = this.#rows.steps.find((row) => row.job === job?.number && row.step.name === 'children')?.step
    const choice = random.unit()
    if (choice < 0.25) return { kind: 'finish', finish: { run, result: '7' } }
    if (choice < 0.45) {
      const kind = {
        isPermanent: random.chance(0.4),
        keepsAttempt: random.chance(0.1),
        step: flow?.isDone ? 'children' : '',
      }
      return { kind: 'fail', fail: { run, error: 'no', stack: '', delayMs: undefined, ...kind } }
    }
    if (choice < 0.5) return { kind: 'release', release: run }
    if (choice < 0.55) return { kind: 'progress', progress: { run, value: '1' } }
    if (choice < 0.62)
      return {
        kind: 'step',
        step: { run, name: random.pick(['one', 'two']), value: '1', isFailed: choice < 0.6 },
      }
    if (choice < 0.8 && (flow === undefined || flow.added < flow.total)) {
      const [total, first] = [flow?.total ?? random.between(0, 4), flow?.added ?? 0]
      // The keys of children are their own: a flow whose children queue up behind its parent is refused, or waits for ever.
      const child = (): NewJob => ({
        ...this.#job(`c${this.#count++}`),
        key: random.pick(['', `of ${job?.number}`]),
      })
      const jobs = Array.from({ length: random.between(Math.min(1, total), total - first + 1) }, child)
      return {
        kind: 'children',
        children: { run, name: 'children', queue: random.pick(queues), total, first, jobs },
      }
    }
    const waits: JobWait[] = [
      { name: random.pick(['nap', 'rest']), kind: stepKind.sleep, delayMs: 60 },
      {
        name: 'event',
        kind: stepKind.event,
        delayMs: job?.isUnlisted || random.chance(0.5) ? 90 : undefined,
      },
    ]
    const isWhole = flow !== undefined && flow.added === flow.total
    const wait = isWhole
      ? { name: 'children', kind: stepKind.children, delayMs: undefined }
      : random.pick(waits)
    return { kind: 'suspend', suspend: { run, waits: [wait] } }
  }
}

const seeds =
  process.env.SEED === undefined
    ? Array.from({ length: isThorough ? 200 : 6 }, (_, at) => 1 + at)
    : process.env.SEED.split(',').map(Number)

for (const seed of seeds)
  test(`job queues keep their promises, seed ${seed}`, (t) => {
    const run = new Run(seed)
    try {
      for (let step = 0; step < 400; step++) run.step()
      run.end()
    } catch (error) {
      t.diagnostic(run.log.slice(-20).join('\n'))
      throw error
    }
    assert.ok(run.startCount > 30, `${run.startCount} jobs have started`)
  })
