// What the programs in programs/ report. A lane is one writer of rising numbers, with its partition, list or key.
//
//   line = TIME KIND LANE NUMBER [DETAIL]      TIME: milliseconds of the wall clock, which all programs share

const eventKinds = [
  /** The program is about to write the number. */
  'called',
  /** The detail is the position that the server named, if any: an offset, an index or a revision. */
  'acknowledged',
  /** The library has given up, and the outcome is unknown. The detail is its error. */
  'failed',
  /** The transaction with the number has certainly not happened. */
  'aborted',
  /** The client cannot go on, or got an error that no application expects from a failover. */
  'fatal',
  /** The writer has read its key between two writes. A missing key is 0. */
  'read',
  /** A consumer or watcher got the number. The detail is its position. */
  'received',
  /** The key with the number has not expired yet. The detail is the time at which this read began. */
  'present',
  'expired',
] as const

export interface ClientEvent {
  readonly atMs: number
  readonly kind: (typeof eventKinds)[number]
  readonly lane: string
  readonly number: number
  readonly detail: string
}

export function parseEvent(line: string): ClientEvent {
  const [, time, word, lane, number, detail = ''] = /^(\d+) (\w+) (\S+) (\d+)(?: (.*))?$/.exec(line) ?? []
  const kind = eventKinds.find((each) => each === word)
  if (kind === undefined || lane === undefined) throw new Error(`not an event: ${line}`)
  return { atMs: Number(time), kind, lane, number: Number(number), detail }
}
