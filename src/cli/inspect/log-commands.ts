import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  decodeLogResponse,
  encodeLogRequest,
  type LogRequest,
  type LogResponse,
} from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { connectMember } from '../shared/member-flags.ts'
import { onStop } from '../shared/output.ts'
import { printLogOf } from './log-directory.ts'
import { LogPrinter } from './log-printer.ts'

const countDefault = 20
const entriesPerCall = 1_000
const retryMs = 200

/**
 * Prints entries of the replicated log of one member, or of its directory. With `--follow`, it prints only committed entries,
 * because others can still be replaced, and fails over to another member. Errors: `log-index-out-of-range`, `unimplemented`, and
 * those of `printLogOf`.
 */
export async function runLog(args: KeyArguments): Promise<void> {
  const [from, count] = [args.count('from', 1), args.count('count', 1)]
  const isFollowing = args.has('follow')
  const printer = new LogPrinter(args)
  const all = from === undefined ? countDefault : Number.POSITIVE_INFINITY
  if (args.key !== undefined) {
    if (isFollowing)
      throw new QuorateError('flag-invalid', '--follow needs a running member, and no directory')
    await printLogOf(args.key, { from, count: count ?? all }, args, printer)
    return
  }
  const member = new LogMember(args, isFollowing)
  if (isFollowing) onStop(() => member.stop())
  let next = from ?? 0
  let left = count ?? all
  let end: number | undefined
  // Without a first index, a response has only the last `entriesPerCall` entries, so a larger count needs that index.
  if (from === undefined && left > entriesPerCall) {
    const last = await member.read({ first: 0, limit: 1, values: false, wait: false })
    if (last === undefined) return
    next = Math.max(last.lastIndex - left + 1, last.firstIndex)
  }
  while (left > 0) {
    const request = { first: next, limit: Math.min(left, entriesPerCall), values: args.has('values') }
    const response = await member.read({ ...request, wait: isFollowing })
    if (response === undefined) return
    const { firstIndex, lastIndex, commitIndex } = response
    if (isFollowing) printer.printLeader(response)
    else if (next > lastIndex)
      throw new QuorateError('log-index-out-of-range', `the log ends with entry ${lastIndex}`)
    if (next > 0 && next < firstIndex) printer.printGap(firstIndex)
    const entries = response.entries.filter(({ index }) => !isFollowing || index <= commitIndex)
    printer.print(entries, response)
    const last = entries.at(-1)?.index ?? (next === 0 ? commitIndex : Math.max(next, firstIndex) - 1)
    // The limit does not apply to entries that arrive while following.
    const isLimited = from !== undefined || !isFollowing
    left = isLimited ? left - entries.length : Number.POSITIVE_INFINITY
    next = last + 1
    end ??= lastIndex
    if (!isFollowing && (next > end || entries.length === 0)) break
  }
  member.stop()
}

/** Reads the log from one member, and fails over to the next. */
class LogMember {
  readonly #args: KeyArguments
  readonly #isFollowing: boolean
  #place = 0
  #client: MemberClient | undefined
  #isStopped = false

  constructor(args: KeyArguments, isFollowing: boolean) {
    this.#args = args
    this.#isFollowing = isFollowing
  }

  stop(): void {
    this.#isStopped = true
    this.#client?.close()
  }

  /** Tries the members in turn until one responds, or until the timeout after the first failure. Undefined after `stop`. */
  async read(request: Omit<LogRequest, 'redis'>): Promise<LogResponse | undefined> {
    const { endpoints, timeoutMs } = this.#args
    const redis = this.#args.has('redis')
    let deadlineMs: number | undefined
    for (let failures = 1; !this.#isStopped; failures++) {
      try {
        this.#client ??= connectMember(this.#args, { address: endpoints[this.#place] })
        const response = decodeLogResponse(
          await this.#client.call('/quorate.Log/Read', encodeLogRequest({ ...request, redis })),
        )
        if (response.redis !== redis) throw new QuorateError('unimplemented', 'it shows only group 0')
        return response
      } catch (error) {
        if (this.#isStopped) break
        this.#client?.close()
        this.#client = undefined
        // The deadline starts at the first failure, because detecting a hung member takes time.
        deadlineMs ??= performance.now() + timeoutMs
        const isLast = this.#isFollowing ? performance.now() > deadlineMs : failures >= endpoints.length
        if (!isQuorateError(error, 'connection-lost') || isLast) throw explained(error)
        this.#place = (this.#place + 1) % endpoints.length
        if (failures % endpoints.length === 0) await new Promise((resolve) => setTimeout(resolve, retryMs))
      }
    }
    return undefined
  }
}

function explained(error: unknown): unknown {
  if (!isQuorateError(error, 'unimplemented')) return error
  const text = 'this server cannot show its log: it is etcd, or an older version of Quorate'
  return new QuorateError('unimplemented', text, { cause: error })
}
