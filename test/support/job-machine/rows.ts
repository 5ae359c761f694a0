// The table of the job queues in memory, and a reader of its rows that knows only docs/internals/formats/jobs.md.
import assert from 'node:assert/strict'
import { bytesFromLatin1, latin1FromBytes } from '../../../src/base/util/index.ts'
import {
  decodeChildRow,
  decodeJobRow,
  decodeLineRow,
  decodeQueueRow,
  decodeStepRow,
  decodeWorkerRow,
  type JobChild,
  type JobRow,
  type JobStep,
  type LineRow,
  type QueueRow,
  type WorkerRow,
} from '../../../src/etcd/codec/index.ts'
import type { JobTable } from '../../../src/etcd/jobs/index.ts'
import type { KeyRange, VisitPair } from '../../../src/replication/tables/index.ts'

/** Keys and values are Latin-1 text, so two tables compare with `deepEqual`. Each write must name the old value rightly. */
export class MemoryJobTable implements JobTable {
  readonly rows: Map<string, string> = new Map()

  get(key: Uint8Array): Uint8Array | undefined {
    const value = this.rows.get(latin1FromBytes(key))
    return value === undefined ? undefined : bytesFromLatin1(value)
  }

  scan({ first, end }: KeyRange, visit: VisitPair): boolean {
    const [low, high] = [first ? latin1FromBytes(first) : '', end ? latin1FromBytes(end) : '\xff']
    const keys = this.rows.keys().filter((key) => key >= low && key < high)
    return [...keys]
      .sort()
      .every((key) => visit(bytesFromLatin1(key), bytesFromLatin1(this.rows.get(key) ?? '')))
  }

  put(key: Uint8Array, value: Uint8Array, old: Uint8Array | undefined): void {
    assert.equal(this.rows.get(latin1FromBytes(key)), old && latin1FromBytes(old))
    this.rows.set(latin1FromBytes(key), latin1FromBytes(value))
  }

  delete(key: Uint8Array, old: Uint8Array): void {
    assert.equal(this.rows.get(latin1FromBytes(key)), latin1FromBytes(old))
    this.rows.delete(latin1FromBytes(key))
  }
}

/** All rows of a table, by their numbers. */
export class JobRows {
  readonly queues: Map<number, QueueRow> = new Map()
  readonly workers: Map<number, WorkerRow> = new Map()
  readonly lines: Map<number, LineRow> = new Map()
  readonly jobs: Map<number, JobRow> = new Map()
  readonly steps: { readonly job: number; readonly step: JobStep; readonly firstSlot: number }[] = []
  readonly children: { readonly parent: number; readonly slot: number; readonly child: JobChild }[] = []
  /** The numbers of the jobs and queues that have parts. */
  readonly owners: Set<number> = new Set()
  usedBytes = 0

  constructor({ rows }: MemoryJobTable) {
    for (const [text, value] of rows) {
      const [key, bytes] = [Buffer.from(text, 'latin1'), bytesFromLatin1(value)]
      const [kind, number, part] = [key[0], key.readUIntBE(1, 6), key[7]]
      if (kind !== 0) this.usedBytes += 64 + text.length + value.length
      if (kind === 1) this.queues.set(number, decodeQueueRow(bytes))
      if (kind === 2) this.workers.set(number, decodeWorkerRow(bytes))
      if (kind === 3) this.lines.set(number, decodeLineRow(bytes))
      if (kind === 5) this.jobs.set(number, decodeJobRow(bytes))
      if (kind === 6) this.owners.add(number)
      if (part === 3) {
        const { step, firstSlot } = decodeStepRow(bytes)
        this.steps.push({ job: number, step: step as JobStep, firstSlot })
      }
      if (part === 4)
        this.children.push({
          parent: number,
          slot: key.readUInt32BE(8),
          child: decodeChildRow(bytes).child as JobChild,
        })
    }
  }

  /** Returns the jobs of a queue that clients can still see or that still run. */
  jobsOf(queue: number): JobRow[] {
    return [...this.jobs.values()].filter((job) => job.queue === queue && !job.isRemoved)
  }
}
