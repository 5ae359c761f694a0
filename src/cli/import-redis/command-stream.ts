import { Progress, print } from '../../base/terminal/index.ts'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { Follower } from './follower.ts'
import type { Replica } from './replica.ts'
import type { Spool } from './spool.ts'
import type { Target } from './target.ts'

/** The target has caught up when the spool holds fewer bytes than this. */
const caughtUpBytes = 64 * 1024
const instructions = `The target has caught up, and changes are copied as they happen.
Until the import ends, the source decides when keys expire, and TTLs at the target read far too long.
To move: stop all writers of the source, press Ctrl-C, wait for the end, and start them with the addresses of the target.
`

/** Spools the commands of the source from its construction on. `copy` passes them on once the RDB file is copied. */
export class CommandStream {
  readonly #replica: Replica
  readonly #spool: Spool
  #failure: unknown
  /** Set after Ctrl-C: the offset to reach, and what to say then. */
  #goal: { readonly offset: number; readonly result: string } | undefined
  #wake = (): void => undefined

  constructor(replica: Replica, spool: Spool) {
    this.#replica = replica
    this.#spool = spool
    replica.receiveCommands(spool, () => this.#wake()).catch((error: unknown) => this.#fail(error))
  }

  /** Copies until `stop`, and then all that the source has answered by that time. Returns a sentence about the result. */
  async copy(
    follower: Follower,
    target: Target,
    { stop, timeoutMs }: { stop: AbortSignal; timeoutMs: number },
  ): Promise<string> {
    const replica = this.#replica
    if (stop.aborted) void this.#setGoal(timeoutMs)
    else stop.addEventListener('abort', () => void this.#setGoal(timeoutMs))
    const lag = (): string => `${replica.receivedOffset - replica.appliedOffset} bytes behind`
    const show = (): string =>
      `${follower.commandCount} commands copied, ${replica.isConnected ? lag() : 'not connected'}`
    let progress = new Progress(show)
    let hasCaughtUp = false
    try {
      for (;;) {
        replica.appliedOffset = follower.offset
        replica.acknowledge()
        if (this.#goal !== undefined && follower.offset >= this.#goal.offset) return this.#goal.result
        const bytes = this.#spool.take()
        // A failure is thrown only once the spool is empty: the commands that have arrived are still valid.
        if (bytes.length === 0 && this.#failure !== undefined) throw this.#failure
        if (bytes.length === 0 && this.#goal?.offset === Number.POSITIVE_INFINITY) return this.#goal.result
        if (!hasCaughtUp && bytes.length < caughtUpBytes) {
          hasCaughtUp = true
          progress.end()
          print(instructions)
          progress = new Progress(show)
        }
        if (bytes.length === 0) await this.#nextEvent()
        else {
          follower.push(bytes)
          await target.drain()
        }
      }
    } finally {
      progress.end()
    }
  }

  async #setGoal(timeoutMs: number): Promise<void> {
    const replica = this.#replica
    try {
      const offset = await replica.sourceOffset()
      this.#goal = { offset, result: `Everything up to offset ${offset} of the source is copied.` }
      const check = (): void => {
        if (replica.receivedOffset < offset)
          this.#fail(new QuorateError('connection-lost', 'the last writes of the source have not arrived'))
      }
      setTimeout(check, timeoutMs).unref()
    } catch (error) {
      replica.close()
      const result = `Everything that has arrived is copied. Whether the source has later writes is unknown: ${messageOf(error)}`
      this.#goal = { offset: Number.POSITIVE_INFINITY, result }
    }
    this.#wake()
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  #fail(error: unknown): void {
    this.#failure ??= error
    this.#wake()
  }
}
