import { QuorateError } from '../../base/util/index.ts'
import { RequestReader } from '../../redis/codec/index.ts'
import type { Command } from '../shared/redis-connection.ts'
import type { HeldTtls } from './held-ttls.ts'
import { translate } from './replicated-commands.ts'
import type { Abilities, Target } from './target.ts'

export interface FollowerOptions {
  readonly target: Target
  readonly abilities: Abilities
  readonly heldTtls: HeldTtls
  /** True if the target also has keys that are not from the source. */
  readonly isMerging: boolean
  /** The offset and the selected database after the file. */
  readonly offset: number
  readonly database: number
}

const limits = { stringSizeMax: 2 ** 29 - 24, argumentCountMax: 2 ** 31 }
/** A larger transaction is copied command by command. */
const transactionBytesMax = 8 * 1024 * 1024

/** Passes the command stream of the source on to the target. */
export class Follower {
  /** The replication offset after the last command that was passed on. It does not advance inside a transaction. */
  offset: number
  commandCount = 0
  readonly #options: FollowerOptions
  readonly #reader = new RequestReader(limits)
  #pushedOffset: number
  #database: number
  #isInTransaction = false
  /** The commands since MULTI. Undefined outside a transaction, and once one exceeds `transactionBytesMax`. */
  #queued: (readonly [database: number, command: Command])[] | undefined

  constructor(options: FollowerOptions) {
    this.#options = options
    this.offset = options.offset
    this.#pushedOffset = options.offset
    this.#database = options.database
  }

  /** Queues the commands that these bytes complete. */
  push(bytes: Uint8Array): void {
    const reader = this.#reader
    reader.push(bytes)
    this.#pushedOffset += bytes.length
    for (let command = reader.next(); command !== undefined; command = reader.next()) {
      this.#take(command)
      const end = this.#pushedOffset - reader.heldBytes
      if (!this.#isInTransaction) this.offset = end
      else if (end - this.offset > transactionBytesMax) this.#sendQueued(false)
    }
    if (reader.problem !== undefined)
      throw new QuorateError('data-damaged', `the commands of the source are malformed: ${reader.problem}`)
  }

  #take(command: Command): void {
    const name = (command[0] ?? '').toUpperCase()
    switch (name) {
      case 'PING':
      case 'REPLCONF':
        return
      case 'SELECT':
        this.#database = Number(command[1])
        return
      case 'MULTI':
        this.#isInTransaction = true
        this.#queued = []
        return
      case 'EXEC':
        this.#isInTransaction = false
        this.#sendQueued(true)
        return
    }
    if (this.#options.isMerging && /^(FLUSHALL|FLUSHDB|SWAPDB)$/.test(name))
      throw new QuorateError(
        'cancelled',
        `the source has run ${name}, which would also hit the other keys of the target`,
      )
    this.commandCount++
    for (const one of translate(command, this.#options.heldTtls, Date.now())) this.#add(this.#database, one)
  }

  #add(database: number, command: Command): void {
    if (this.#queued === undefined) this.#options.target.add(database, command)
    else this.#queued.push([database, command])
  }

  /**
   * Sends the queue, with MULTI and EXEC if it is whole. Not in an always-writable database, which could refuse such a
   * transaction for its keys, and would not isolate it anyway.
   */
  #sendQueued(isWhole: boolean): void {
    const { target, abilities } = this.#options
    const queued = this.#queued ?? []
    this.#queued = undefined
    const [first, last] = [queued.at(0)?.[0] ?? 0, queued.at(-1)?.[0] ?? 0]
    const isAtomic =
      isWhole &&
      queued.length > 1 &&
      !(abilities.isAlwaysWritable && queued.some(([database]) => database === 0))
    if (isAtomic) target.add(first, ['MULTI'])
    for (const [database, command] of queued) target.add(database, command)
    if (isAtomic) target.add(last, ['EXEC'])
  }
}
