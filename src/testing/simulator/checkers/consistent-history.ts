/** A reply, without the parts that a model cannot predict, such as the ids of a stream. */
export type AtomicValue = string | number | null | readonly AtomicValue[]
export type AtomicCommand = readonly string[]

/** What the clients of a consistent Redis database did and saw. Times are those of one clock. */
export interface ConsistentHistory {
  readonly calls: readonly AtomicCall[]
  /** The messages of each subscription. A message names a value that the same call appended to the log of its round. */
  readonly heard: readonly (readonly string[])[]
  /** By how much the clocks of two servers may differ. */
  readonly clockErrorMs: number
}

/** One command, a transaction or a script. */
export interface AtomicCall {
  /** The prefix of all its keys. A round has few calls, so that a search through their orders ends. */
  readonly round: string
  /** The client, its server and the form of the request. */
  readonly origin: string
  readonly commands: readonly AtomicCommand[]
  /** For WATCH: the call has an effect only while the key has this value. */
  readonly watched?: { readonly key: string; readonly value: AtomicValue }
  /** Calls of one pipeline take effect in the order of their positions. */
  readonly pipeline?: { readonly name: string; readonly position: number }
  /** True for a read after READONLY, which may show any state that was committed before its reply. */
  readonly mayBeStale?: boolean
  /** True if it began after all other calls of its round had ended. */
  readonly isFinal?: boolean
  readonly calledAt: number
  outcome: AtomicOutcome
}

/** The kinds are those of `CallOutcome`. A transaction that WATCH has aborted has failed. */
export type AtomicOutcome =
  | { readonly kind: 'answered'; readonly returnedAt: number; readonly replies: readonly AtomicValue[] }
  | { readonly kind: 'failed'; readonly error: string }
  | { readonly kind: 'unknown' }

/** How many calls were answered, have failed, and have an unknown outcome. */
export function describeConsistent({ calls }: ConsistentHistory): string {
  const count = (kind: string): number => calls.filter(({ outcome }) => outcome.kind === kind).length
  return `consistent ${['answered', 'failed', 'unknown'].map(count).join('/')}`
}

export function describeAtomicCall({ origin, commands, calledAt, outcome }: AtomicCall): string {
  const request = `${origin} at ${calledAt.toFixed(1)}: ${commands.map((args) => args.join(' ')).join('; ')}`
  if (outcome.kind === 'unknown') return `${request} -> unknown`
  if (outcome.kind === 'failed') return `${request} -> ${outcome.error}`
  return `${request} -> ${JSON.stringify(outcome.replies)} at ${outcome.returnedAt.toFixed(1)}`
}
