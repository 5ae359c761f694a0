import { QuorateError } from '../../base/util/index.ts'
import type { OffsetRange } from './contract.ts'

/** What a user has asked for. Equal requests have the same JSON. */
export interface Request {
  readonly fromMs?: number | undefined
  readonly untilMs?: number | undefined
  readonly offsets: readonly OffsetRange[]
  readonly keys: readonly { readonly topic: string; readonly prefix: string }[]
  readonly revision?: number | undefined
}

/** `BatchInput`, with values of the right types. */
export interface Input extends Pick<Request, 'offsets' | 'keys' | 'revision'> {
  readonly job?: string | undefined
  readonly from?: number | undefined
  readonly until?: number | undefined
  readonly deletedAreOlder?: boolean | undefined
}

/** Error `invalid-argument`. */
export function requestOf(input: Input): { readonly job: string; readonly request: Request } {
  const { from: fromMs, until: untilMs, keys, revision } = input
  if (fromMs !== undefined && untilMs !== undefined && fromMs >= untilMs)
    throw invalid(`the range of a batch job is empty: ${timesOf(fromMs, untilMs)}`)
  if (revision !== undefined && keys.length === 0) throw invalid('a revision needs keys to read')
  const job = input.job ?? (untilMs === undefined ? undefined : timesOf(fromMs, untilMs))
  if (job === undefined)
    throw invalid('a batch job needs a name (job) or an end (until), so that its output is published once')
  const offsets = input.offsets.toSorted(
    (left, right) => byTopic(left, right) || left.partition - right.partition,
  )
  for (const [i, { topic, partition }] of offsets.entries()) {
    if (offsets[i + 1]?.topic === topic && offsets[i + 1]?.partition === partition)
      throw invalid(`partition ${partition} of ${topic} has two ranges of offsets`)
    if (keys.some((each) => each.topic === topic)) throw invalid(`${topic} has both offsets and keys`)
  }
  return { job, request: { fromMs, untilMs, offsets, keys: keys.toSorted(byTopic), revision } }
}

export function describeRequest({ fromMs, untilMs, offsets, keys, revision }: Request): string {
  const parts = [
    ...((fromMs ?? untilMs) === undefined ? [] : [`the times ${timesOf(fromMs, untilMs)}`]),
    ...offsets.map(({ topic, partition, start, end }) => `the offsets ${topic}:${partition}:${start}-${end}`),
    ...keys.map(({ topic, prefix }) => `the keys ${topic}=${prefix}`),
    ...(revision === undefined ? [] : [`revision ${revision}`]),
  ]
  return parts.join(', ') || 'whole topics'
}

function timesOf(...times: readonly (number | undefined)[]): string {
  const textOf = (ms: number): string => new Date(ms).toISOString().replace(/T00:00:00\.000Z|\.000/, '')
  return times.map((ms) => (ms === undefined ? '' : textOf(ms))).join('..')
}

function byTopic(left: { readonly topic: string }, right: { readonly topic: string }): number {
  return left.topic < right.topic ? -1 : Number(left.topic > right.topic)
}

export function invalid(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}
