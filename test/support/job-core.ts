// A state machine with job queues that a test of backups drives command by command.
import assert from 'node:assert/strict'
import { present } from '../../src/base/util/index.ts'
import type {
  JobOperation,
  JobResult,
  JobsCommand,
  NewJob,
  QueueInfo,
  RunId,
} from '../../src/etcd/codec/index.ts'
import { blankJob } from '../../src/etcd/jobs/index.ts'
import {
  type Applied,
  type ConsistentCore,
  encodeCommand,
  type JobTableRow,
  StateItemReader,
  type WriteCommand,
} from '../../src/etcd/mvcc/index.ts'
import { openTestCore } from './etcd-core.ts'

/** Returns a line for each row. Sorted lines have the order of the keys. */
export function tableOf(rows: Iterable<JobTableRow>): string[] {
  return Array.from(
    rows,
    ({ key, value }) => `${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('base64')}`,
  )
}

export class JobCore {
  readonly core: ConsistentCore = openTestCore()
  nowMs = 1_000_000

  apply(write: WriteCommand): Applied {
    const command = encodeCommand({ session: undefined, write })
    return this.core.apply({ index: this.core.appliedIndex + 1, term: 1, timeMs: this.nowMs, command })
  }

  command(given: Partial<JobsCommand>): readonly JobResult[] {
    const jobs = { operations: [], refusals: [], task: undefined, bytesMax: 1e9, ...given }
    const { result } = this.apply({ kind: 'jobs', jobs, keys: undefined })
    assert.ok(result.kind === 'jobs')
    return result.results
  }

  /** None may be refused. */
  write(...operations: readonly JobOperation[]): void {
    for (const { error } of this.command({ operations })) assert.equal(error, undefined)
  }

  add(queue: string, id: string, job: Partial<NewJob> = {}, replace = false): void {
    this.write({ kind: 'add', add: { queue, job: { ...blankJob, id, ...job }, replace } })
  }

  attach(queue: string, worker: bigint, slots: number): void {
    this.apply({ kind: 'leaseGrant', id: BigInt.asUintN(64, worker), ttlSeconds: 30 })
    const retries = { attempts: 5, backoffMs: 1_000, backoffMsMax: 1_000, interruptions: 6 }
    const [result] = this.command({
      task: { kind: 'attach', attach: { queue, worker, slots, retries, knownRuns: [] } },
    })
    assert.equal(result?.error, undefined)
  }

  /** Returns the runs of a worker by the ids of their jobs, in the order of their starts. */
  runs(queue: string, lease: bigint): Map<string, RunId> {
    const { jobs } = this.core
    const held = jobs.runsOf(present(jobs.worker(queue, lease), 'the worker exists'), queue, 0)
    return new Map(held.flatMap(({ run }) => (run?.run === undefined ? [] : [[run.id, run.run] as const])))
  }

  run(queue: string, lease: bigint, id: string): RunId {
    return present(this.runs(queue, lease).get(id), `${id} runs`)
  }

  stateOf(queue: string, id: string): number | undefined {
    return this.core.jobs.status({ queue, id }, this.nowMs)?.state
  }

  info(name: string): QueueInfo | undefined {
    const { jobs } = this.core
    const queue = jobs.queue(name)
    return queue && jobs.describe(queue, { withSettings: true, keysMax: 0 }, this.nowMs)
  }

  /** Returns all rows in the order of their keys. */
  rows(): JobTableRow[] {
    const [snapshot, reader] = [this.core.openSnapshot(), new StateItemReader()]
    const rows: JobTableRow[] = []
    for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next())
      rows.push(...reader.write(chunk).filter((item) => item.kind === 'job'))
    snapshot.done()
    return rows
  }

  table(): string[] {
    return tableOf(this.rows())
  }
}
