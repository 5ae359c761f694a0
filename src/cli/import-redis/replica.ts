/**
 * The side of a replica in Redis' replication. After PSYNC the source sends an RDB file, and then its commands. An offset counts
 * their bytes, so after a lost connection the stream continues at the first byte that is missing: no command arrives twice.
 *
 * Source: replication.c of Redis 7.4.
 */
import type { FileHandle } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { printMessage } from '../../base/terminal/index.ts'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { type RedisAddress, RedisConnection } from '../shared/redis-connection.ts'
import { type Spool, writeAt } from './spool.ts'

/** Redis' `repl-timeout`. An idle source pings every 10 s. */
const silenceMsMin = 60_000
const acknowledgeMs = 1_000
const retryMs = 250
const markSize = 40

export class Replica {
  /** The number of bytes of the RDB file that have arrived. */
  fileBytes = 0
  /** The offset of the last byte in the spool. */
  receivedOffset = 0
  /** The offset up to which the target has run the commands. Redis' WAIT relies on it. */
  appliedOffset = 0
  isConnected = false
  readonly #address: RedisAddress
  readonly #silenceMs: number
  #connection: RedisConnection | undefined
  #id = '?'
  #isClosed = false
  /** Commands that arrived with the end of the file. */
  #rest: Uint8Array = new Uint8Array()

  constructor(address: RedisAddress) {
    this.#address = address
    this.#silenceMs = Math.max(silenceMsMin, address.timeoutMs)
  }

  /** Receives all data of the source as a file. */
  async receiveFile(file: FileHandle): Promise<void> {
    const [connection, answer] = await this.#synchronize(-1)
    const [, id, offset] = /^\+FULLRESYNC (\w+) ([0-9]+)$/.exec(answer) ?? []
    const head = id === undefined ? answer : await connection.line(this.#silenceMs)
    const [, size, mark] = /^\$(?:([0-9]+)|EOF:(.{40}))$/.exec(head) ?? []
    if (id === undefined || (size ?? mark) === undefined) {
      const remedy = 'If it allows no replicas, export an RDB file and import that'
      throw new QuorateError(
        'connection-lost',
        `${this.#address.name} answers PSYNC with "${head.slice(1, 200)}". ${remedy}`,
      )
    }
    this.#id = id
    this.receivedOffset = Number(offset)
    // Without a size, a mark follows the file, and commands wait for the first acknowledgement.
    const end = size === undefined ? Number.POSITIVE_INFINITY : Number(size)
    for (let tail = ''; this.fileBytes < end && tail !== mark;) {
      const bytes = await connection.bytes(this.#silenceMs)
      const own = bytes.subarray(0, Math.min(bytes.length, end - this.fileBytes))
      writeAt(file, own, this.fileBytes)
      this.fileBytes += own.length
      this.#rest = bytes.subarray(own.length)
      tail = (tail + own.subarray(-markSize).toString('latin1')).slice(-markSize)
    }
  }

  /** Adds the commands to the spool until `close`. It rejects if the source cannot continue after a lost connection. */
  async receiveCommands(spool: Spool, arrived: () => void): Promise<void> {
    const timer = setInterval(() => this.acknowledge(), acknowledgeMs)
    try {
      this.acknowledge()
      for (let bytes = this.#rest; !this.#isClosed; bytes = await this.#nextBytes()) {
        spool.add(bytes)
        this.receivedOffset += bytes.length
        arrived()
      }
    } finally {
      clearInterval(timer)
    }
  }

  acknowledge(): void {
    if (this.isConnected) this.#connection?.send([['REPLCONF', 'ACK', `${this.appliedOffset}`]])
  }

  /** The offset of all writes that the source has answered so far. Errors: `connection-lost`, `permission-denied`. */
  async sourceOffset(): Promise<number> {
    const connection = await RedisConnection.open(this.#address)
    const answer = await connection.call('INFO', 'replication').finally(() => connection.close())
    const offset = /^master_repl_offset:([0-9]+)/m.exec(String(answer))?.[1]
    if (offset !== undefined && String(answer).includes(this.#id)) return Number(offset)
    const problem = answer instanceof Error ? answer.message : 'it has another history now'
    throw new QuorateError('connection-lost', `${this.#address.name}: ${problem}`)
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  async #nextBytes(): Promise<Uint8Array> {
    while (!this.#isClosed) {
      try {
        if (!this.isConnected) await this.#continue()
        return await (this.#connection as RedisConnection).bytes(this.#silenceMs)
      } catch (error) {
        if (isQuorateError(error, 'cancelled')) throw error
        if (this.isConnected && !this.#isClosed) printMessage(`${messageOf(error)}; connecting again\n`)
        this.isConnected = false
        this.#connection?.close()
        await sleep(retryMs)
      }
    }
    return new Uint8Array()
  }

  /** Resumes the stream. A full resync is refused and left to the user, because a source that has restarted may be empty. */
  async #continue(): Promise<void> {
    const [, answer] = await this.#synchronize(this.receivedOffset + 1)
    if (answer.startsWith('+FULLRESYNC')) {
      const cause = 'it has restarted, or its repl-backlog-size is too small'
      throw new QuorateError(
        'cancelled',
        `${this.#address.name} no longer has the writes that were missed: ${cause}`,
      )
    }
    const [status, id = this.#id] = answer.split(' ')
    if (status !== '+CONTINUE') throw new QuorateError('connection-lost', answer)
    this.#id = id
    printMessage('The source continues where it stopped.\n')
  }

  async #synchronize(offset: number): Promise<readonly [RedisConnection, answer: string]> {
    const connection = await RedisConnection.open(this.#address)
    this.#connection = connection
    if (this.#isClosed) connection.close()
    // Error replies are ignored: Redis lacks `REPLCONF version`, and Valkey 9 needs it to send the TTLs of fields.
    await connection.call('REPLCONF', 'capa', 'eof', 'capa', 'psync2')
    await connection.call('REPLCONF', 'version', '9.0.0')
    connection.send([['PSYNC', this.#id, `${offset}`]])
    const answer = await connection.line(this.#silenceMs)
    this.isConnected = answer.startsWith('+')
    return [connection, answer]
  }
}
