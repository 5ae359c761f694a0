import { QuorateError } from '../../base/util/index.ts'
import { shownText } from '../shared/key-arguments.ts'
import type { Answer } from '../shared/redis-answer.ts'
import { type Command, type RedisAddress, RedisConnection } from '../shared/redis-connection.ts'

export const databaseCount = 16
/** A batch is sent when it has this many bytes. At most two batches are in flight. */
const batchBytesMax = 256 * 1024
const argumentBytes = 16
/** A key for requests that must change nothing. */
const probeKey = 'quorate-import:\0:missing'

/** What the target can take. */
export interface Abilities {
  /** True if database 0 is always-writable. */
  readonly isAlwaysWritable: boolean
  /** True if database 0 takes lists and streams. */
  readonly hasLists: boolean
}

/** Writes to the Redis port of Quorate in a pipeline. It never sends a command twice: any error ends the import. */
export class Target {
  /** Whether a command was sent that may have changed something. */
  isChanged = false
  readonly #connection: RedisConnection
  #database = 0
  #batch: Command[] = []
  #batchBytes = 0
  #unanswered: readonly Command[] = []

  static async open(address: RedisAddress): Promise<Target> {
    return new Target(await RedisConnection.open(address))
  }

  private constructor(connection: RedisConnection) {
    this.#connection = connection
  }

  get isFull(): boolean {
    return this.#batchBytes >= batchBytesMax
  }

  /** Queues a command for `flush`. */
  add(database: number, command: Command): void {
    // The commands behind a refused SELECT would run in the wrong database.
    if (database >= databaseCount) throw tooManyDatabases(database)
    if (database !== this.#database) this.#batch.push(['SELECT', `${database}`])
    this.#database = database
    this.#batch.push(command)
    for (const { length } of command) this.#batchBytes += argumentBytes + length
  }

  /** Sends the queued commands, and waits for the batch before them. */
  async flush(): Promise<void> {
    const earlier = this.#unanswered
    this.isChanged ||= this.#batch.length > 0
    this.#send()
    await this.#answersTo(earlier)
  }

  /** Resolves when all commands have run. */
  async drain(): Promise<void> {
    await this.flush()
    await this.flush()
  }

  /** Runs read-only commands after all queued ones, and returns their replies. */
  async ask(database: number, commands: readonly Command[]): Promise<readonly Answer[]> {
    await this.drain()
    for (const command of commands) this.add(database, command)
    this.#send()
    const answers = await this.#answersTo(this.#unanswered)
    this.#unanswered = []
    return answers.slice(answers.length - commands.length)
  }

  async keyCount(): Promise<number> {
    let count = 0
    for (let database = 0; database < databaseCount; database++)
      count += Number(await this.ask(database, [['DBSIZE']]))
    return count
  }

  /** Probes what the target supports, with commands that change nothing. Call it before any other method. */
  async abilities(): Promise<Abilities> {
    this.#connection.send([['MULTI'], ['SELECT', '1'], ['DISCARD'], ['LPOP', probeKey]])
    const [, select, , pop] = await this.#connection.answers(4)
    const isRefusedForMode = (answer: Answer = null): boolean =>
      answer instanceof Error && /always-writable/.test(answer.message)
    return {
      isAlwaysWritable: isRefusedForMode(select),
      hasLists: !isRefusedForMode(pop),
    }
  }

  close(): void {
    this.#connection.close()
  }

  #send(): void {
    if (this.#batch.length > 0) this.#connection.send(this.#batch)
    this.#unanswered = this.#batch
    this.#batch = []
    this.#batchBytes = 0
  }

  async #answersTo(commands: readonly Command[]): Promise<readonly Answer[]> {
    const answers = await this.#connection.answers(commands.length)
    for (const [at, answer] of answers.entries()) {
      const error = Array.isArray(answer) ? answer.find((item) => item instanceof Error) : answer
      if (!(error instanceof Error)) continue
      const shown = (commands[at] as Command).slice(0, 2).map(shownName).join(' ')
      const code = /^NO(PERM|AUTH)/.test(error.message) ? 'permission-denied' : 'invalid-argument'
      throw new QuorateError(code, `the target has refused ${shown}: ${error.message}`)
    }
    return answers
  }
}

export function shownName(name: string): string {
  return shownText(Buffer.from(name.slice(0, 100), 'latin1'))
}

export function tooManyDatabases(database: number): QuorateError {
  return new QuorateError(
    'format-unsupported',
    `the source uses database ${database}, and Quorate has 0 to ${databaseCount - 1}: move its keys with SWAPDB or MOVE first`,
  )
}
