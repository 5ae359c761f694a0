import { sleep } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import { type LeaseOptions, sendNotice } from './exchange.ts'

/** The change count of an entry that this build cannot read. No node would ever catch up with it. */
const unreadableCount = Number.MAX_SAFE_INTEGER
const retryMs = 100
/** How often a notice is sent. Retries are needed, because a node that is starting lacks the handler for a moment. */
const attemptsMax = 50

/**
 * On a core node: tells the other nodes that access control is on, when it is switched on and on each new connection. A node that
 * has missed the change asks for no lease, and would serve everybody for as long as it takes to catch up.
 */
export class Notices {
  readonly #options: LeaseOptions
  /** A token for the newest notice to each node. A newer token ends the retries of an earlier notice. */
  readonly #pending = new Map<NodeId, symbol>()
  readonly #unsubscribe: () => void
  #wasEnabled = false
  #isStopped = false

  constructor(options: LeaseOptions) {
    this.#options = options
    options.onConnected((id) => void this.#tell(id))
    this.#unsubscribe = options.catalog.onChange(() => this.#catalogChanged())
    this.#catalogChanged()
  }

  stop(): void {
    this.#isStopped = true
    this.#unsubscribe()
  }

  get #hasNews(): boolean {
    const { users } = this.#options
    return (
      !this.#isStopped && users.isEnabled && !users.hasMissedEnabling && users.changeCount < unreadableCount
    )
  }

  #catalogChanged(): void {
    const { nodes, self } = this.#options
    const isSwitchedOn = this.#hasNews && !this.#wasEnabled
    this.#wasEnabled = this.#hasNews
    if (isSwitchedOn) for (const { id } of nodes.all()) if (id !== self) void this.#tell(id)
  }

  async #tell(id: NodeId): Promise<void> {
    const options = this.#options
    const notice = Symbol()
    const isNewest = (): boolean => this.#pending.get(id) === notice
    this.#pending.set(id, notice)
    for (let left = attemptsMax; left > 0 && isNewest() && this.#hasNews && options.isConnected(id); left--) {
      try {
        await sendNotice(options, id)
        break
      } catch (error) {
        if (!isQuorateError(error)) throw error
        await sleep(options.time, retryMs)
      }
    }
    if (isNewest()) this.#pending.delete(id)
  }
}
