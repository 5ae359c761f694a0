import type { Steps, StringSet } from '../../../base/util/index.ts'
import type { Reply, ReplySink, ReplyWriter } from '../../codec/index.ts'
import type { Database, Request } from '../requests/index.ts'
import type { Waiter } from './blocking.ts'
import type { Client, Engine } from './client.ts'

/**
 * The context in which batches of a client run on an engine. It is also their database. A SELECT within a transaction or script
 * changes only this, so an attempt that is undone leaves the client as it was.
 */
export class Call implements Database {
  readonly client: Client
  readonly engine: Engine
  /** Who waits if a request blocks. */
  readonly waiter: Waiter
  /** Undefined if someone in this process reads the replies. */
  readonly out: ReplyWriter | undefined
  databaseNumber: number
  /** Gets the keys that are read, while a script of a client that tracks keys runs. */
  readKeys: StringSet | undefined
  #database: Database

  constructor(client: Client, engine: Engine, databaseNumber: number, waiter: Waiter, out?: ReplyWriter) {
    this.client = client
    this.engine = engine
    this.waiter = waiter
    this.out = out
    this.databaseNumber = databaseNumber
    this.#database = engine.databaseOf(databaseNumber)
  }

  select(databaseNumber: number): void {
    if (databaseNumber === this.databaseNumber) return
    this.databaseNumber = databaseNumber
    this.#database = this.engine.databaseOf(databaseNumber)
  }

  start(request: Request, out?: ReplySink): Reply | Steps<Reply> {
    if (this.client.status.isNoTouch) request.isNoTouch = request.command.name !== 'TOUCH'
    if (this.readKeys !== undefined && request.command.access === 'read')
      for (const key of request.keys ?? []) this.readKeys.add(key)
    return this.#database.start(request, out)
  }

  atOnce<Work>(run: () => Work): Work {
    return this.#database.atOnce(run)
  }
}
