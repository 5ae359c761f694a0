import type { Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  type Batch,
  type Client,
  isReady,
  type Replies,
  type Request,
  type Store,
  type Work,
  watchBroken,
  withTimeLeft,
} from '../../redis/server/index.ts'
import { frozenReply } from '../../redis-leaderless/service/index.ts'
import { type FlushOthers, hasFlushAll, hasScript, thenFlush } from './flush-all.ts'
import type { ModeKeeper } from './mode-keeper.ts'

interface FencedStoreOptions {
  readonly keeper: Pick<
    ModeKeeper,
    'fence' | 'isConsistent' | 'isStopped' | 'fenceCause' | 'listeners' | 'until'
  >
  readonly time: Time
  readonly flushOthers: FlushOthers
}

/** How long a request waits at the fence. */
const waitMsMax = 30_000

/**
 * The outermost store of a client of the always-writable database. It holds requests while the node is fenced for a conversion,
 * and runs them in the consistent database once the mode has flipped.
 */
export class FencedStore implements Store {
  readonly #options: FencedStoreOptions
  readonly #client: Client
  readonly #next: Store
  #isWatching = false

  constructor(options: FencedStoreOptions, client: Client, next: Store) {
    this.#options = options
    this.#client = client
    this.#next = next
  }

  execute(batch: Batch): Replies {
    if (this.#options.keeper.fence !== 'none' && this.#isHeld(batch)) return this.#hold(batch)
    const replies = this.#next.execute(mayBlock(batch) ? this.#withTimeLeft(batch) : batch)
    if (hasFlushAll(batch) || (!isReady(replies) && hasScript(batch)))
      return thenFlush(batch, replies, this.#options.flushOthers)
    return isReady(replies) || !mayBlock(batch) ? replies : this.#whileBlocked(batch, replies)
  }

  destinationOf(request: Request): NodeId | undefined {
    return this.#options.keeper.fence === 'none' ? this.#next.destinationOf?.(request) : undefined
  }

  async forward(destination: NodeId, requests: readonly Request[]): Promise<readonly Reply[]> {
    return (await this.#next.forward?.(destination, requests)) ?? []
  }

  watch(keys: readonly string[]): Work {
    this.#isWatching = true
    return this.#next.watch(keys)
  }

  unwatch(): void {
    this.#isWatching = false
    this.#next.unwatch()
  }

  get heldBytes(): number {
    return this.#next.heldBytes
  }

  #withTimeLeft(batch: Batch): Batch {
    return withTimeLeft(batch as Request, this.#options.time.monotonicMs())
  }

  #isHeld({ requests }: Batch): boolean {
    const { fence } = this.#options.keeper
    if (fence !== 'writes') return fence === 'all'
    return requests.some(({ command }) => command.access !== 'read' || command.kind === 'blocking')
  }

  async #hold(batch: Batch): Promise<readonly Reply[]> {
    const { keeper } = this.#options
    const isFree = (): boolean => keeper.isConsistent || !this.#isHeld(batch)
    await keeper.until(isFree, waitMsMax)
    if (keeper.isStopped) return [{ error: 'TRYAGAIN Nothing was changed: this node is shutting down' }]
    return isFree() ? this.#retry(batch) : [{ error: `TRYAGAIN Nothing was changed: ${keeper.fenceCause}` }]
  }

  /**
   * Waits for a blocking command, and repeats it after a flip. The old database is frozen by then, so its copy there takes
   * nothing.
   */
  async #whileBlocked(batch: Batch, replies: Promise<readonly Reply[]>): Promise<readonly Reply[]> {
    const { keeper } = this.#options
    const { promise, resolve, reject } = Promise.withResolvers<readonly Reply[] | undefined>()
    const look = (): void => (keeper.isConsistent ? resolve(undefined) : undefined)
    keeper.listeners.add(look)
    replies.then(resolve, reject)
    look()
    const ready = await promise.finally(() => keeper.listeners.delete(look))
    return ready === undefined || ready[0] === frozenReply ? this.#retry(batch) : ready
  }

  #retry(batch: Batch): Replies {
    return this.#client.server.turns.run<Replies>(() => {
      if (!this.#options.keeper.isConsistent) return this.execute(batch)
      return batch.isTransaction && this.#isWatching
        ? [watchBroken]
        : this.#client.mode.routeFor(this.#client).run(batch)
    })
  }
}

function mayBlock(batch: Batch): boolean {
  return !batch.isTransaction && batch.mayBlock
}
