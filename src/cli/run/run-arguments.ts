import { QuorateError, readZonedTime } from '../../base/util/index.ts'
import type { BatchInput, OffsetRange } from '../../streams/batch/index.ts'
import type { WorkerOptions } from '../../streams/start/index.ts'
import { ClientArguments, namedValues } from '../shared/client-arguments.ts'

const text = { type: 'string' } as const
const texts = { type: 'string', multiple: true } as const
const isSet = { type: 'boolean' } as const
const dayMs = 86_400_000

export class RunArguments extends ClientArguments {
  /** When the command was given. Its workers get this time, so that "today" is the same for all, and after a restart. */
  readonly startMs: number

  constructor(args: readonly string[]) {
    super(args, {
      workers: text,
      restarts: text,
      partitions: text,
      'state-dir': text,
      'state-in-memory': isSet,
      'schema-registry': text,
      'worker-since': text,
      job: text,
      from: text,
      until: text,
      'deleted-are-older': isSet,
      offsets: texts,
      keys: texts,
      revision: text,
      cancel: isSet,
    })
    this.startMs = this.count('worker-since', 0) ?? Date.now()
  }

  get file(): string {
    return this.exactly('FILE')[0] ?? ''
  }

  get workerOptions(): WorkerOptions {
    const [directory, isInMemory] = [this.text('state-dir'), this.has('state-in-memory')]
    if (directory !== undefined && isInMemory)
      throw new QuorateError('flag-invalid', '--state-dir and --state-in-memory exclude each other')
    return { stateDirectory: isInMemory ? false : directory, partitions: this.count('partitions', 1) }
  }

  /** The input of a batch job, or undefined if the program runs as a stream. */
  get batch(): BatchInput | undefined {
    const [job, from, until] = [this.text('job'), this.#time('from'), this.#time('until')]
    const [offsets, keys] = [this.texts('offsets').map(rangeOf), namedValues(this.texts('keys'))]
    const revision = this.count('revision', 1)
    const deletedAreOlder = this.has('deleted-are-older')
    if ((job ?? until) !== undefined)
      return { job, from, until, deletedAreOlder, offsets, keys: Object.fromEntries(keys), revision }
    const hasInput = (from ?? revision) !== undefined || offsets.length + keys.size > 0
    if (!hasInput && !deletedAreOlder && !this.has('cancel')) return undefined
    throw new QuorateError('flag-invalid', 'a batch job needs a name (--job) or an end (--until)')
  }

  #time(flag: string): number | undefined {
    const given = this.text(flag)
    const ms = given === undefined ? undefined : timeOf(given, this.startMs)
    if (!Number.isNaN(ms)) return ms
    const forms =
      'yesterday, today, a day such as 2026-12-24, or a time with its zone such as 2026-12-24T08:00Z'
    throw new QuorateError('flag-invalid', `--${flag} is "${given}", but must be ${forms}`)
  }
}

/** Returns milliseconds since 1970, or NaN for a text that another machine or a later start would read differently. */
function timeOf(given: string, nowMs: number): number {
  const daysAgo = ['today', 'yesterday'].indexOf(given.toLowerCase())
  if (daysAgo >= 0) return (Math.floor(nowMs / dayMs) - daysAgo) * dayMs
  return Date.parse(readZonedTime(given))
}

function rangeOf(given: string): OffsetRange {
  const [, topic, partition, start, end] = /^(.+):(\d+):(\d+)-(\d+)$/.exec(given) ?? []
  if (topic !== undefined)
    return { topic, partition: Number(partition), start: Number(start), end: Number(end) }
  throw new QuorateError('flag-invalid', `--offsets is "${given}", but must be like orders:0:100-200`)
}
