import type { Reply } from '../codec/index.ts'
import { readStreamsRequest } from '../commands/index.ts'
import type { Scripts } from '../scripting/index.ts'
import { wishOf } from './blocking-commands.ts'
import { isReady, type Replies } from './contract.ts'
import type { Turns } from './turns.ts'

type Arguments = readonly string[]

/** Brings the requests of one client to the members that keep their keys. Undefined means that this member runs them. */
export interface Routing {
  run(args: Arguments): Replies | undefined
  /** Runs a transaction. `isWatchedHere`: the session itself watches keys. */
  execute(requests: readonly Arguments[], isWatchedHere: boolean): Replies | undefined
  unwatch(): void
  /** About how much memory the keys take that the client watches. */
  readonly heldBytes: number
}

/** What a `Routing` needs to know about its client. */
export interface RoutedClient {
  readonly user: string | undefined
  readonly isGone: boolean
  /** The request for a member that may not know the scripts of this one. */
  withSource(args: Arguments): Arguments
}

/** What the client of another member asks for. That member has checked its login. */
export interface ForwardedRequests {
  readonly user: string | undefined
  /** One request, unless they are a transaction. */
  readonly requests: readonly Arguments[]
  readonly isTransaction: boolean
  /** Whether a key that the client watches has changed. Then nothing runs. */
  readonly isWatchBroken?: () => boolean
}

/** How long a request waits for a key: 0 is for ever. Undefined for a request that does not. */
export function waitMsOf(args: Arguments): number | undefined {
  if (!/^XREAD(GROUP)?$/i.test(args[0] ?? '')) return wishOf(args)?.timeoutMs
  const request = readStreamsRequest(args)
  return 'error' in request ? undefined : request.blockMs
}

/** Replaces the hash of a script by its source. A source is remembered here, because the client may send its hash next. */
export function withSource(scripts: Scripts, args: Arguments): Arguments {
  const [name = '', script = '', ...rest] = args
  if (/^EVAL(_RO)?$/i.test(name)) scripts.load(script)
  const source = /^EVALSHA(_RO)?$/i.test(name) ? scripts.sourceOf(script) : undefined
  return source === undefined ? args : [name.replace(/sha/i, ''), source, ...rest]
}

/** Runs the requests in a session of their own, and ends it. */
export async function runForwarded(
  session: { run(args: Arguments): Replies; end(): void },
  turns: Turns,
  { requests, isTransaction, isWatchBroken }: ForwardedRequests,
): Promise<Reply> {
  try {
    const all = isTransaction ? [['MULTI'], ...requests, ['EXEC']] : requests
    let answers: Replies = []
    for (const [at, args] of all.entries()) {
      const isLast = at === all.length - 1
      answers = turns.run<Replies>(() =>
        isLast && isWatchBroken?.() ? [{ noList: true }] : session.run(args),
      )
      if (!isReady(answers)) answers = await answers
    }
    return answers[0] ?? null
  } finally {
    session.end()
  }
}
