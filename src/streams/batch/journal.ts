import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  findOffsets,
  type KafkaClient,
  offsetAt,
  type ReadOptions,
  type ReceivedRecord,
  RecordReader,
} from '../../kafka/client/index.ts'
import type { NewRecord } from '../../kafka/codec/index.ts'
import type { Outline } from '../plan/index.ts'
import { onceKnown } from '../worker/index.ts'
import { EarlierStarts, type JobInput } from './earlier-starts.ts'
import type { Request } from './request.ts'

const format = 1

/** How one call reads topics. */
export interface Reading extends Pick<ReadOptions, 'decompress'> {
  readonly client: KafkaClient
  /** Ends a wait for records. */
  readonly signal: AbortSignal
}

/** The entry that begins a run. Only a job's first one counts, or the first one after the job was cancelled. */
export interface Opened extends JobInput {
  readonly kind: 'opened'
  /** The random id of the run. It is part of the names of all its temporary topics, groups and stores. */
  readonly id: string
  readonly atMs: number
  /** The signature of the plan. */
  readonly signature: string
  /** The outline of the plan. Entries of earlier releases lack it and `outputs`. */
  readonly outline?: Outline | undefined
  readonly outputs?: readonly string[] | undefined
  readonly request: Request
  readonly revision?: number | undefined
}

export interface Published {
  readonly kind: 'published'
  readonly id: string
  readonly atMs: number
  readonly outputs: Readonly<Record<string, number>>
}

export type Entry = Opened | Published | { readonly kind: 'prepared' | 'cancelled'; readonly id: string }

/** One attempt at a job. */
export interface Run {
  readonly opened: Opened
  last: Entry
}

export function hasEnded({ last }: Run): boolean {
  return last.kind === 'published' || last.kind === 'cancelled'
}

/** What the topic PROGRAM.batches says about one job. The order of its records decides for all workers alike. */
export class Journal {
  readonly topic: string
  readonly job: string
  /** The runs of the job, oldest first. All but the last one are cancelled. */
  readonly runs: Run[] = []
  /** Where all jobs of the program have begun to read. */
  readonly earlierStarts: EarlierStarts = new EarlierStarts()
  /** True if the topic begins with a record that is no journal entry, and so belongs to the user. */
  isForeign = false
  readonly #reading: Reading
  #offset = 0
  #isEmpty = true

  constructor(reading: Reading, program: string, job: string) {
    this.topic = `${program}.batches`
    this.job = job
    this.#reading = reading
  }

  /** The run that is not cancelled. */
  get current(): Run | undefined {
    const run = this.runs.at(-1)
    return run?.last.kind === 'cancelled' ? undefined : run
  }

  recordOf(entry: Entry): NewRecord & { readonly partition: 0 } {
    const value = utf8Encode(JSON.stringify({ format, ...entry }))
    return { partition: 0, key: utf8Encode(this.job), value }
  }

  /** Reads the entries that are stored by now. Open transactions may hide some: `all` waits for them, and `stable` does not. */
  async read(extent: 'all' | 'stable'): Promise<void> {
    const { client, decompress, signal } = this.#reading
    const position = { topic: this.topic, partition: 0, offset: this.#offset }
    const [end = 0] = await onceKnown(client, () =>
      findOffsets(client, [position], offsetAt.end, extent === 'stable'),
    )
    if (end <= this.#offset) return
    const reader = new RecordReader(client, [position], { decompress })
    for await (const records of reader.read()) {
      for (const record of records) this.#apply(record)
      this.#offset = reader.positions[0]?.offset ?? end
      if (this.#offset >= end) return
      if (records.length === 0) signal.throwIfAborted()
    }
  }

  #apply({ key, value, offset }: ReceivedRecord): void {
    if (this.#isEmpty) this.isForeign = !/^\{"format":\d+,"kind":/.test((value && utf8Decode(value)) ?? '')
    this.#isEmpty = false
    const entry = entryOf(value)
    if (entry?.kind === 'opened' && entry.request.fromMs !== undefined)
      this.earlierStarts.add(entry.request.fromMs, entry)
    if (key === undefined || utf8Decode(key) !== this.job) return
    if (entry === undefined) {
      const text = `offset ${offset} of ${this.topic} is no entry of a batch job in format ${format}`
      throw new QuorateError('format-unsupported', text)
    }
    const run = this.current
    if (entry.kind === 'opened' && run === undefined) this.runs.push({ opened: entry, last: entry })
    else if (entry.kind !== 'opened' && run?.opened.id === entry.id && !hasEnded(run)) run.last = entry
  }
}

function entryOf(value: Uint8Array | undefined): Entry | undefined {
  try {
    const entry = JSON.parse((value && utf8Decode(value)) ?? '') as Entry & { readonly format: unknown }
    return entry.format === format ? entry : undefined
  } catch {
    return undefined
  }
}
