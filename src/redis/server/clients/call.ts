import type { Steps, StringSet } from '../../../base/util/index.ts'
import type { Activity } from '../../admin-state/index.ts'
import type { Reply, ReplySink, ReplyWriter } from '../../codec/index.ts'
import { systemDatabase } from '../../dataset/index.ts'
import type { Database, Request } from '../requests/index.ts'
import type { Waiter } from './blocking.ts'
import type { Client, Engine } from './client.ts'

/**
 * Only some commands are timed if the threshold of the slow log is at least this. A lower one needs the time of every command.
 */
export const sampledSlowMsMin = 1

/**
 * The context in which batches of a client run on an engine. It is also their database. A SELECT within a transaction or script
 * changes only this, so an attempt that is undone leaves the client as it was.
 */
export class Call implements Database {
  readonly client: Client
  readonly engine: Engine
  /** Who waits if a request blocks. */
  readonly waiter: Waiter
  /** The writer into which commands encode their replies. Undefined if code in this process reads the replies. */
  readonly out: ReplyWriter | undefined
  databaseNumber: number
  /**
   * Where quick commands are counted, of which only some are timed. Undefined if each command must be observed, as for MONITOR.
   */
  readonly sampledIn: Activity | undefined
  readonly tracksLatency: boolean
  /** Gets the keys that are read, while a script of a client that tracks keys runs. */
  readKeys: StringSet | undefined
  /** The protocol version in which the running script gets its replies. */
  scriptVersion: 2 | 3 = 2
  #database: Database

  constructor(client: Client, engine: Engine, databaseNumber: number, waiter: Waiter, out?: ReplyWriter) {
    this.client = client
    this.engine = engine
    this.waiter = waiter
    this.out = out
    this.databaseNumber = databaseNumber
    this.#database = engine.databaseOf(databaseNumber)
    const { monitors, settings, activity } = client.server.admin
    const { slowMs, tracksLatency } = settings.current
    const isSampled = !monitors.isOn && slowMs >= sampledSlowMsMin && databaseNumber !== systemDatabase
    this.sampledIn = isSampled ? activity : undefined
    this.tracksLatency = tracksLatency
  }

  select(databaseNumber: number): void {
    if (databaseNumber === this.databaseNumber) return
    this.databaseNumber = databaseNumber
    this.#database = this.engine.databaseOf(databaseNumber)
  }

  start(request: Request, out?: ReplySink): Reply | Steps<Reply> {
    if (this.readKeys !== undefined || this.client.status.isNoTouch) this.#note(request)
    return this.#database.start(request, out)
  }

  #note(request: Request): void {
    const { command } = request
    request.isNoTouch = this.client.status.isNoTouch && command.name !== 'TOUCH'
    if (command.access === 'read') for (const key of request.keys ?? []) this.readKeys?.add(key)
  }

  atOnce<Work>(run: () => Work): Work {
    return this.#database.atOnce(run)
  }
}
