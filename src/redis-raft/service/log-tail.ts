import { sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { LogListener } from '../log/index.ts'
import { writeMessage } from './messages.ts'
import { readTailResponse, type TailResponse } from './recent-events.ts'

interface LogTailOptions {
  readonly self: NodeId
  readonly group: number
  /** A random id of this process. */
  readonly run: number
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly time: Time
  leader(): NodeId
  /** The sequences of this node's calls that have no outcome yet. */
  open(): ReadonlySet<number>
  readonly listener: Pick<LogListener, 'termBegan' | 'skipped' | 'notice' | 'result'>
}

/** The leader responds after this time if there is no notice. */
export const tailWaitMs = 250
const timeoutMs = 3_000
const retryMs = 50
/** Polling stops this long after the last call of `need`. */
const lingerMs = 10_000

/**
 * Gives a node without a replica the events of the log, in order and without the effects. So it learns the outcome of its calls
 * after a failover, and its subscribers miss no message. It polls the leader only while clients use the group.
 */
export class LogTail {
  /** All events up to this index were passed on. Undefined: the tail has not begun. */
  position: number | undefined
  /** Whether the leader's last response said that its data exceeds `maxmemory`. False while the tail does not run. */
  isFull = false
  readonly #options: LogTailOptions
  #term = 0
  #neededUntilMs = Number.NEGATIVE_INFINITY
  /** Identifies the running poll loop. A new leader gets a new loop, which does not wait for a request to the old leader. */
  #loop: { readonly leader: NodeId } | undefined
  /** Counts the calls of `end`, so that a response that arrives after one does not restart the tail. */
  #endCount = 0

  constructor(options: LogTailOptions) {
    this.#options = options
  }

  /** Keeps the polls going, and turns them to a new leader. */
  need(): void {
    const { time, leader } = this.#options
    this.#neededUntilMs = time.monotonicMs() + lingerMs
    if (this.#loop?.leader === leader()) return
    this.#loop = { leader: leader() }
    void this.#run(this.#loop)
  }

  /** Stops the tail, and returns its last position. */
  end(): number | undefined {
    const { position } = this
    this.position = undefined
    this.isFull = false
    this.#loop = undefined
    this.#endCount++
    return position
  }

  /** Resolves with true when all events were passed on that were committed before the call. */
  async catchUp(): Promise<boolean> {
    this.need()
    for (;;) {
      const outcome = await this.#poll(this.#options.leader(), 'catchUp')
      if (outcome !== 'more') return outcome === 'done'
    }
  }

  /** Passes on the events that are new. Returns false if the source has more. */
  take({ hasGap, events, index, term }: TailResponse, after: number | undefined): boolean {
    const { listener, open } = this.#options
    // Another response has overtaken this one.
    if (this.position !== after && (hasGap || after === undefined)) return false
    const sequences = open()
    // A call that began after the request was sent is named without its replies. If that call is still open, the tail stops
    // before it, and the next request asks for the replies.
    const missed = events.find((event) => 'sequence' in event && sequences.has(event.sequence))
    const [first, last] = [this.position ?? index, missed === undefined ? index : missed.index - 1]
    this.position = Math.max(first, last)
    if (hasGap) listener.skipped()
    for (const event of events) {
      if (event.index <= first || event.index > last) continue
      if ('notice' in event) listener.notice(event.notice)
      else if ('result' in event) listener.result(event.result)
    }
    if (missed !== undefined || term === 0) return false
    if (term > this.#term || after === undefined) listener.termBegan(term)
    this.#term = Math.max(this.#term, term)
    return true
  }

  async #run(loop: { readonly leader: NodeId }): Promise<void> {
    const { time, leader, open } = this.#options
    while (this.#loop === loop) {
      if (open().size === 0 && time.monotonicMs() >= this.#neededUntilMs) this.end()
      else if (leader() !== loop.leader) this.need()
      else if ((await this.#poll(loop.leader, 'tail')) === 'failed') await sleep(time, retryMs)
    }
  }

  async #poll(leader: NodeId, type: 'tail' | 'catchUp'): Promise<'done' | 'more' | 'failed'> {
    const { self: node, group, run, rpc, open } = this.#options
    if (leader === noNode) return 'failed'
    const [after, endCount] = [this.position, this.#endCount]
    const request = writeMessage({
      type,
      group,
      node,
      run,
      term: this.#term,
      number: 0,
      tail: { after, open: open() },
    })
    try {
      const response = await rpc.call(leader, request, { timeoutMs, isSentOnce: true })
      if (endCount !== this.#endCount) return 'failed'
      const read = readTailResponse(response, run)
      this.isFull = read.isFull === true
      return this.take(read, after) ? 'done' : 'more'
    } catch (error) {
      if (isQuorateError(error)) return 'failed'
      throw error
    }
  }
}
