import { emptyBytes, SeededRandom, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import {
  decodeDescribeQueuesResponse,
  decodeListJobsResponse,
  decodeWorkResponse,
  decodeWriteJobsResponse,
  encodeDescribeQueuesRequest,
  encodeListJobsRequest,
  encodeWorkRequest,
  encodeWriteJobsRequest,
  type JobOperation,
  type JobRun,
  jobState,
  type NewJob,
  stepKind,
} from '../../../etcd/codec/index.ts'
import { blankJob, jobLimits } from '../../../etcd/jobs/index.ts'
import { checkReceipts, type OrderedJob, type Violation } from '../checkers/index.ts'
import {
  ClientPaths,
  hasClockFaults,
  rootToken,
  type ServerLife,
  type ServerRequest,
  type SimulatedCluster,
} from '../cluster/index.ts'

const jobStream = 0x70b5
/** Above the ids of all other leases. */
const leaseIdsFrom = 4_000_000n
const ttlSeconds = 3
const renewEveryMs = 500
const retryAfterMs = 100
const addEveryMs = 400
const queue = 'orders'
/** No worker takes the jobs of this queue, so it shows which transactions have happened, and in which order. */
const receiptQueue = 'receipts'
const retries = { attempts: 1_000, backoffMs: 0, backoffMsMax: 0, interruptions: 1_000 }
const noKeys = { compare: [], success: [], failure: [] }

/**
 * A producer and workers that speak quorate.Jobs at any node, so that snapshots, restarts and digests cover the queues. Each job
 * commits a step, sleeps, and commits its end. A worker has one lease and one stream in each shift. It then leaves its lease to
 * expire, while its handlers go on.
 */
export class JobLoad {
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #paths: ClientPaths
  readonly #added: OrderedJob[] = []
  readonly #violations: Violation[] = []
  /** The servers whose last response was that of a learner. */
  readonly #learners = new Set<ServerLife>()
  #lastLease = leaseIdsFrom
  #adding: Promise<void> = Promise.resolve()
  #deadline = Number.POSITIVE_INFINITY
  #isOver = false

  constructor(cluster: SimulatedCluster, seed: number) {
    this.#cluster = cluster
    this.#random = new SeededRandom(seed ^ jobStream)
    this.#paths = new ClientPaths(cluster, this.#random.fork())
  }

  get violations(): readonly Violation[] {
    return [...this.#violations, ...this.#paths.violations]
  }

  start(): void {
    this.#adding = this.#keepAdding()
    for (let count = this.#cluster.options.jobWorkers ?? 0; count > 0; count--) void this.#keepWorking()
  }

  async finish(): Promise<void> {
    const { scheduler, options } = this.#cluster
    this.#deadline = scheduler.now + options.healMs
    await this.#adding
    this.#isOver = this.#added.length === 0
    if (this.#isOver) return
    let receipts: string[] | undefined
    for (; receipts === undefined && scheduler.now < this.#deadline; await scheduler.wait(retryAfterMs))
      receipts = await this.#receiptsAtTheEnd()
    this.#isOver = true
    if (receipts !== undefined) this.#violations.push(...checkReceipts(this.#added, receipts))
    else
      this.#violations.push({
        promise: 'a healed cluster runs its jobs',
        facts: `of ${this.#added.length} jobs, some are left`,
      })
  }

  get #isCalm(): boolean {
    return this.#cluster.scheduler.now >= this.#cluster.options.chaosMs
  }

  /** A wall clock that is set back would let a delay outlast the run. */
  #drawDelayMs(): number {
    return hasClockFaults(this.#cluster.options) ? 0 : this.#random.pick([0, 100])
  }

  // ---- the producer -----------------------------------------------------------------------------------------------

  async #keepAdding(): Promise<void> {
    const keys = { inOrder: true, concurrency: 0, rate: undefined }
    const configure = { queue, isPaused: false, concurrency: 4, rate: undefined, keys }
    // A cluster with an old build has no jobs, and some runs never upgrade it.
    while (!(await this.#write([{ kind: 'configure', configure }]))) {
      if (this.#isCalm) return
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    while (!this.#isCalm) {
      const [id, key] = [`job ${this.#added.length}`, this.#random.pick(['', '', 'a', 'b', 'c'])]
      const job = {
        ...blankJob,
        id,
        key,
        keepMs: jobLimits.keepMs,
        delayMs: key === '' ? this.#drawDelayMs() : 0,
      }
      if (await this.#persist({ kind: 'add', add: { queue, job, replace: false } }))
        this.#added.push({ id, key })
      await this.#cluster.scheduler.wait(addEveryMs * this.#random.unit())
    }
  }

  async #persist(operation: JobOperation): Promise<boolean> {
    const { scheduler } = this.#cluster
    for (; scheduler.now < this.#deadline; await scheduler.wait(retryAfterMs))
      if (await this.#write([operation])) return true
    this.#violations.push({ promise: 'a healed cluster takes jobs', facts: `it refuses ${operation.kind}` })
    return false
  }

  /** Undefined while jobs are left, or if a call fails. */
  async #receiptsAtTheEnd(): Promise<string[] | undefined> {
    const described = await this.#call(
      'Describe',
      encodeDescribeQueuesRequest({ queue, withSettings: false, keysMax: 0 }),
    )
    const [info] = described ? decodeDescribeQueuesResponse(described).queues : []
    if (info === undefined || info.waiting + info.delayed + info.running + info.sleeping > 0) return undefined
    const request = {
      queue: receiptQueue,
      state: jobState.waiting,
      limit: jobLimits.listed,
      after: '',
      dataBytesMax: undefined,
    }
    const listed = await this.#call('List', encodeListJobsRequest(request))
    return listed && decodeListJobsResponse(listed).jobs.map(({ data }) => utf8Decode(data) ?? '')
  }

  // ---- the workers ------------------------------------------------------------------------------------------------

  async #keepWorking(): Promise<void> {
    while (!this.#isOver) {
      // A grant that failed may still happen, so its id is not used again.
      const lease = ++this.#lastLease
      if (await this.#callEtcd({ kind: 'leaseGrant', id: lease, ttlSeconds })) await this.#workShift(lease)
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
  }

  async #workShift(worker: bigint): Promise<void> {
    const { scheduler } = this.#cluster
    const life = this.#pickServer()
    if (life === undefined) return
    const atNode = (act: () => void): void =>
      void scheduler.after(this.#paths.delayMs, () => life.isOver || life.node.machine.process.deliver(act))
    let isOver = false
    let stream: { close(): void } | undefined
    const end = (): void => {
      isOver = true
    }
    const onMessage = (bytes: Uint8Array): void => {
      for (const run of decodeWorkResponse(bytes.slice()).runs)
        void this.#handle(run).then((isReported) => isReported || end())
    }
    const message = encodeWorkRequest({ queue, worker, slots: 3, knownRuns: [], retries })
    atNode(() => {
      stream = life.server?.openStream?.({ path: '/quorate.Jobs/Work', message }, { onMessage, onEnd: end })
    })
    // The pings of a real client would notice a node that stays paused or cut off.
    for (
      ;
      !isOver && !life.isOver && !life.node.isLeftOut && !this.#isOver;
      await scheduler.wait(renewEveryMs)
    )
      if (
        !(await this.#callEtcd({ kind: 'leaseRenew', id: worker })) ||
        (!this.#isCalm && this.#random.chance(0.05))
      )
        end()
    atNode(() => stream?.close())
  }

  /** Returns false if the cluster may not know how the run has ended. */
  async #handle({ run, id, steps }: JobRun): Promise<boolean> {
    const isSlow = !this.#isCalm && this.#random.chance(0.05)
    await this.#cluster.scheduler.wait(isSlow ? 2_000 * ttlSeconds : 20 * this.#random.unit())
    const isDone = (name: string): boolean => steps.some((step) => step.name === name && step.isDone)
    if (this.#random.chance(0.1)) {
      const failure = { error: 'planned', stack: '', isPermanent: false, keepsAttempt: false, step: '' }
      return await this.#write([{ kind: 'fail', fail: { run, ...failure, delayMs: this.#drawDelayMs() } }])
    }
    if (
      !isDone('charge') &&
      !(await this.#commit(
        { kind: 'step', step: { run, name: 'charge', value: '1', isFailed: false } },
        `${id} step`,
      ))
    )
      return false
    if (!isDone('nap')) {
      const waits = [{ name: 'nap', kind: stepKind.sleep, delayMs: this.#drawDelayMs() }]
      return await this.#write([{ kind: 'suspend', suspend: { run, waits } }])
    }
    if (
      run === undefined ||
      !(await this.#commit({ kind: 'finish', finish: { run, result: undefined } }, id))
    )
      return false
    this.#cluster.mark('job committed')
    return await this.#write([{ kind: 'release', release: run }])
  }

  #commit(operation: JobOperation, receipt: string): Promise<boolean> {
    const job: NewJob = { ...blankJob, id: `${this.#random.unit()}`, data: utf8Encode(receipt) }
    return this.#write([operation, { kind: 'add', add: { queue: receiptQueue, job, replace: false } }], true)
  }

  // ---- calls ------------------------------------------------------------------------------------------------------

  /** Returns whether the operations are known to have happened. */
  async #write(operations: readonly JobOperation[], isTransaction = false): Promise<boolean> {
    const request = {
      operations,
      txn: isTransaction ? noKeys : undefined,
      records: [],
      session: 0n,
      request: 0,
    }
    const [first] = decodeWriteJobsResponse(
      (await this.#call('Write', encodeWriteJobsRequest(request))) ?? emptyBytes,
    ).results
    if (first?.error?.code === 'job-lock-lost') this.#cluster.mark('job lock lost')
    return first !== undefined && first.error === undefined
  }

  async #call(method: string, message: Uint8Array): Promise<Uint8Array | undefined> {
    const result = await this.#paths.unary(
      { path: `/quorate.Jobs/${method}`, message, token: rootToken },
      this.#pickServer(),
    )
    return result?.kind === 'answered' ? result.answer : undefined
  }

  async #callEtcd(request: ServerRequest): Promise<boolean> {
    const life = this.#pickServer()
    if (life === undefined) return false
    const result = await this.#paths.call(life, request)
    if (result.kind === 'failed' && result.code === 'learner-unsupported') this.#learners.add(life)
    else this.#learners.delete(life)
    return result.kind === 'answered'
  }

  /** Avoids a learner while there is another server, as the client of the package moves on from one. */
  #pickServer(): ServerLife | undefined {
    const life = this.#paths.pickAnyServer()
    if (life === undefined || !this.#learners.has(life)) return life
    return this.#cluster.etcdServers.find((other) => !this.#learners.has(other)) ?? life
  }
}
