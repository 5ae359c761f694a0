import { finish, isSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Watch } from '../commands/index.ts'
import { Call, type Client, type Engine } from './clients/index.ts'
import { startBatch, startUntracked, thenUnblock } from './dispatch.ts'
import type { Batch, Database, Replies, Store, Work } from './requests/index.ts'
import { WatchedKeys } from './watched-keys.ts'

/** Builds the chain of stores for one client. */
export type StoreFactory = (executor: Executor) => Store

/** The outcome of a batch on a scratch database. */
export interface DryRun {
  readonly replies: Replies
  /** Delivers the messages that the batch has published. Call it when its writes are committed. */
  publish(): Promise<void>
}

/** Executes the batches of one client on the always-writable database of this node. It is the last store of every chain. */
export class Executor implements Store {
  readonly client: Client
  readonly #watched: WatchedKeys

  constructor(client: Client) {
    this.client = client
    this.#watched = new WatchedKeys(client.server.turns)
  }

  get engine(): Engine {
    return this.client.server.local
  }

  execute(batch: Batch): Replies {
    const work = thenUnblock(this.engine, this.start(batch))
    return isSteps(work) ? this.#runSteps(work) : work
  }

  #runSteps(steps: Steps<Replies>): Replies {
    return this.client.server.turns.run(() => steps)
  }

  /** Begins the batch. The caller runs its steps, and then serves the blocked clients. */
  start(batch: Batch): Work {
    return startBatch(this.#callOn(this.engine), batch, this.#watched.watch)
  }

  #callOn(engine: Engine): Call {
    const { client } = this
    return new Call(client, engine, client.databaseNumber, client)
  }

  /** Like `execute`, for a store that must do more in the same turn. Nothing runs before the first step. */
  prepare(batch: Batch): Steps<Replies> {
    return this.#prepared(batch, this.#watched.watch)
  }

  *#prepared(batch: Batch, watch: Watch | undefined): Steps<Replies> {
    const { engine } = this
    return yield* stepsOf(thenUnblock(engine, startBatch(this.#callOn(engine), batch, watch)))
  }

  /** Executes the batch on another database without a pause. It ignores the watch, which an earlier run could have broken. */
  dryRun(batch: Batch, database: Database): DryRun {
    const { scripts, turns } = this.client.server
    const { publisher } = this.engine
    const observed = publisher.observe(database, 0)
    const call = this.#callOn({ ...this.engine, databaseOf: () => observed })
    const { result, messages } = publisher.withhold(() =>
      scripts.together(() => finish(startUntracked(call, batch, undefined))),
    )
    return {
      replies: result,
      publish: async () => {
        for (const message of messages) await turns.run(() => publisher.publish(message))
      },
    }
  }

  watch(keys: readonly string[]): Steps<Replies> {
    return this.#watched.add(this.#callOn(this.engine), keys)
  }

  unwatch(): void {
    this.#watched.clear()
  }

  get isWatching(): boolean {
    return this.#watched.watch !== undefined
  }

  get watchedKeys(): readonly string[] {
    return this.#watched.watch?.keys() ?? []
  }

  get isWatchBroken(): boolean {
    return this.#watched.watch?.isBroken === true
  }

  get heldBytes(): number {
    return this.#watched.watch?.heldBytes ?? 0
  }
}
