// Reads the output of strace, and compares counts with recorded ones.

/** Calls per request, by kind. */
export type Counts = { readonly [kind in Kind]: number }
type Kind = 'reads' | 'writes' | 'disk' | 'waits' | 'others'

/**
 * A count may exceed the recorded one by `calls`, or by `share` of the calls after the first. Where a request has many, their
 * number depends on timing: the responses of two followers arrive together or apart, and so do the parts of a large request.
 */
const tolerances = {
  reads: { calls: 0.9, share: 0.75 },
  writes: { calls: 0.9, share: 0.75 },
  disk: { calls: 0.9, share: 0 },
  waits: { calls: 2, share: 2 },
  others: { calls: 0.9, share: 0 },
} as const
export const kinds: readonly Kind[] = Object.keys(tolerances) as Kind[]

/** Reads and writes are those of sockets, and those with which one thread wakes another. */
const patterns: readonly (readonly [Kind, RegExp])[] = [
  ['reads', /^(readv?|recv\w+)$/],
  ['writes', /^(writev?|send\w+)$/],
  ['disk', /^(pread\w*|pwrite\w*|f(data)?sync)$/],
  ['waits', /^(epoll_\w*wait\w*|futex|sched_yield|restart_syscall)$/],
]

/**
 * The calls of a typical request, from the output of `strace --follow-forks -e raw=all`. The writes to clients divide the trace
 * into requests. On a slow machine, timers add calls to most of them, so only those near the lower quartile count.
 */
export function countsOf(trace: string, requests: number): Counts {
  const calls: Kind[] = []
  const clients = new Set<string>()
  const responseEnds: number[] = []
  for (const line of trace.split('\n')) {
    const accepted = /accept4.* = (0x\w+)$/.exec(line)?.[1]
    if (accepted !== undefined) clients.add(accepted)
    const [, name, descriptor = ''] = /^\d+ +(\w+)\((\w*)/.exec(line) ?? []
    if (name === undefined) continue
    const kind = patterns.find(([, pattern]) => pattern.test(name))?.[0] ?? 'others'
    calls.push(kind)
    if (kind === 'writes' && clients.has(descriptor)) responseEnds.push(calls.length)
  }
  if (responseEnds.length < requests)
    throw new Error(`${responseEnds.length} responses to ${requests} requests were traced`)
  const endOf = (request: number): number | undefined =>
    responseEnds[Math.floor((request * responseEnds.length) / requests)]
  const ofRequests = Array.from({ length: requests - 1 }, (_, i) => calls.slice(endOf(i), endOf(i + 1)))
  return mapCounts((kind) => lowMeanOf(ofRequests.map((each) => each.filter((call) => call === kind).length)))
}

/** Timers and background work only add calls, so the least count is that of the path. */
export function leastOf(windows: readonly Counts[]): Counts {
  return mapCounts((kind) => Math.min(...windows.map((counts) => counts[kind])))
}

export function regressionsOf(counts: Counts, recorded: Counts | undefined): string[] {
  if (recorded === undefined) return ['nothing is recorded']
  const excessMax = (kind: Kind): number =>
    Math.max(tolerances[kind].calls, tolerances[kind].share * (recorded[kind] - 1))
  return kinds
    .filter((kind) => counts[kind] - recorded[kind] > excessMax(kind))
    .map((kind) => `${counts[kind]} ${kind} instead of ${recorded[kind]}`)
}

/** The mean of the values between the 10th and the 30th percentile. */
function lowMeanOf(values: readonly number[]): number {
  const low = values.toSorted((a, b) => a - b).slice(values.length * 0.1, Math.ceil(values.length * 0.3))
  return Math.round((10 * low.reduce((sum, value) => sum + value, 0)) / low.length) / 10
}

function mapCounts(countOf: (kind: Kind) => number): Counts {
  return Object.fromEntries(kinds.map((kind) => [kind, countOf(kind)])) as Counts
}
