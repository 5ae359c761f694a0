import type { Connection, Logger } from '../../base/io/index.ts'
import { bytesFromLatin1, isQuorateError, type Steps } from '../../base/util/index.ts'
import { isShortReply, type Reply, RequestReader, writeInSteps, writeReply } from '../codec/index.ts'
import { heldBytesOf, isReady, type Replies, replyBytesMax, type ServedStore, wordBytes } from './contract.ts'
import type { RedisCounts } from './counts.ts'
import { Login, type RedisAccess } from './login.ts'
import { Session, type SessionOptions } from './session.ts'
import type { Turns } from './turns.ts'

export interface ClientConnectionOptions
  extends Omit<SessionOptions, 'push' | 'remote' | 'login' | 'close' | 'measure'> {
  readonly access: RedisAccess | undefined
  readonly counts: RedisCounts
  readonly logger: Logger
  /** The connection holds more memory than before. */
  readonly grown: () => void
  readonly connection: Connection
  readonly closed: () => void
}

const limits = { stringSizeMax: 2 * 1024 * 1024, wordCountMax: 1024 * 1024 }
/** Nobody may fill the memory without a login. As in Redis. */
const limitsBeforeLogin = { stringSizeMax: 16 * 1024, wordCountMax: 10 }
/** With more answers that are not sent, the next request waits. Short requests can have very long answers. */
const unsentBytesMax = 4 * 1024 * 1024
/** Requests that arrive while an earlier one needs time, or waits for its turn. */
const waitingBytesMax = 1024 * 1024
/** The store looks for the keys of so many requests at once. */
const aheadCountMax = 16
/** A look at the clock costs a tenth of a GET. */
const plainPerLook = 16
/** The first byte of a TLS client. No request begins with it. */
const tlsHandshake = 0x16
/** The largest request, with all of its texts. */
const requestBytesMax = 64 * 1024 * 1024

const outcomeUnknown: Reply = {
  error: 'MISCONF The disk is full. Requests that have no reply yet may or may not take effect.',
}

/** Reads the requests of one client, and sends the answers when they may leave. */
export class ClientConnection {
  readonly session: Session
  readonly #connection: Connection
  readonly #store: ServedStore
  readonly #turns: Turns
  readonly #reader = new RequestReader(limits)
  readonly #counts: RedisCounts
  readonly #logger: Logger
  readonly #grown: () => void
  /** Answers that wait for the disk. */
  #unsentBytes = 0
  #heldBytes = 0
  #isClosed = false
  /** The client has not read the answers that were sent. */
  #isBehind = false
  /** A request needs time, or the next one waits. Those after it wait in the reader. */
  #isWaiting = false
  /** The next request waits until the client has read. */
  #awaitsDrain = false
  /** Of the request that needs time. */
  #requestBytes = 0
  /** The client sends nothing more. */
  #hasAllRequests = false

  constructor(options: ClientConnectionOptions) {
    const { connection, store, closed, access, counts, logger, grown } = options
    this.#counts = counts
    this.#logger = logger
    this.#grown = grown
    this.#connection = connection
    this.#store = store
    this.#turns = options.turns
    this.session = new Session({
      ...options,
      remote: connection.remote,
      login: new Login(access, connection.clientName),
      close: () => this.close(),
      measure: () => {
        this.measure()
        return !this.#isClosed
      },
      push: (reply) => this.#push(reply),
    })
    connection.setHandlers({
      onData: (bytes) => this.#received(bytes),
      onDrain: () => {
        this.#isBehind = false
        this.measure()
        if (this.#awaitsDrain) this.#takeTurn()
        this.#readOn()
      },
      onEnd: () => {
        this.#hasAllRequests = true
        this.session.leave()
        this.#endIfDone()
      },
      onClose: () => {
        this.#isClosed = true
        this.session.end()
        this.measure()
        closed()
      },
    })
  }

  close(): void {
    this.#isClosed = true
    this.session.leave()
    this.measure()
    this.#connection.destroy()
  }

  /** The disk stays full. Answers to requests so far may show changes that it lacks, so an error takes their place. */
  giveUpWaiting(): void {
    if (this.#unsentBytes === 0 && this.#requestBytes === 0) return
    this.session.leave()
    this.#write(writeReply(outcomeUnknown, 2), true)
  }

  /** Counts the memory that the connection takes now, and returns it. */
  measure(): number {
    const input = this.#reader.heldBytes + wordBytes * this.#reader.wordCount + this.#requestBytes
    const output = this.#unsentBytes + this.#connection.bufferedBytes
    const heldBytes = this.#isClosed ? 0 : input + output + this.session.heldBytes
    const isGrown = heldBytes > this.#heldBytes
    this.#counts.heldBytes += heldBytes - this.#heldBytes
    this.#heldBytes = heldBytes
    if (isGrown) this.#grown()
    return heldBytes
  }

  #received(bytes: Uint8Array): void {
    this.#counts.bytesReceived += bytes.length
    if (this.session.isEnding || this.#isClosed) return
    // A client that speaks TLS to a port without it would wait for ever.
    if (bytes[0] === tlsHandshake && this.#reader.heldBytes === 0) {
      this.close()
      return
    }
    this.#reader.push(bytes)
    if (!this.#isWaiting) this.#takeTurn()
    if (this.#isWaiting && this.#reader.heldBytes > waitingBytesMax) this.#connection.pauseReading()
    if (this.#reader.heldBytes > requestBytesMax) this.close()
    else this.measure()
  }

  #takeTurn(): void {
    this.#isWaiting = true
    this.#awaitsDrain = false
    this.#turns.take(this.#task)
  }

  readonly #task = (): void => {
    this.#isWaiting = false
    if (this.#isClosed) return
    try {
      this.#run()
      this.#endIfDone()
      this.measure()
      this.#readOn()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Runs the requests that have arrived, up to one that needs time or to the end of the turn. */
  #run(): void {
    this.#reader.limits = this.session.options.login.isMissing ? limitsBeforeLogin : limits
    let text = ''
    for (let args = this.#next(); args !== undefined; args = this.#next()) {
      if (isForeign(args)) {
        this.close()
        return
      }
      this.#counts.commands++
      const answers = this.session.run(args)
      if (!isReady(answers) || !isShortReply(answers)) {
        if (text !== '') this.#send(text)
        this.#isWaiting = true
        this.#requestBytes = heldBytesOf(args)
        this.#answerLater(answers).catch((error: unknown) => this.#fail(error))
        return
      }
      text += this.#textOf(answers)
      if (this.session.isEnding || this.#isClosed) break
      // After a request, and not before: so each client gets on while others change much.
      if (this.#mustWait(text.length)) {
        this.#send(text)
        this.#goOn()
        return
      }
    }
    if (this.#reader.problem !== undefined && !this.session.isEnding) {
      text += writeReply({ error: `ERR Protocol error: ${this.#reader.problem}` }, 2)
      this.session.isEnding = true
    }
    if (text !== '') this.#send(text)
  }

  #next(): readonly string[] | undefined {
    // Those after a login have other limits.
    const coming = this.#reader.limits === limits ? this.#reader.readAhead(aheadCountMax) : []
    if (coming.length > 1) this.#store.prefetch?.(coming)
    return this.#reader.next()
  }

  #mustWait(textSize: number): boolean {
    if (this.#store.isDiskBehind || textSize + this.#unsentBytes > unsentBytesMax) return true
    if (this.session.wasPlain && this.#counts.commands % plainPerLook !== 0) return false
    // The end of the task looks at the clock anyway. A browser gets no answer to its first line.
    return this.#reader.heldBytes > 0 && this.#turns.isOver && !isForeign(this.#reader.peek() ?? [])
  }

  /** Runs the next requests when the disk, the client and the other clients allow it. */
  #goOn(): void {
    this.#isWaiting = true
    if (this.#isClosed) return
    if (this.#store.isDiskBehind || this.#unsentBytes > unsentBytesMax)
      this.#store.whenDurable(() => this.#goOnIfRead())
    else this.#goOnIfRead()
  }

  #goOnIfRead(): void {
    this.#awaitsDrain = this.#isBehind && this.#connection.bufferedBytes > unsentBytesMax
    if (!this.#awaitsDrain) this.#takeTurn()
  }

  /** For answers that need time, or are so long that they are written in steps. */
  async #answerLater(answers: Replies): Promise<void> {
    const ready = isReady(answers) ? answers : await answers.catch(errorReplies)
    if (this.#isClosed) return
    if (isShortReply(ready)) this.#send(this.#textOf(ready))
    else await this.#turns.run(() => this.#sendInSteps(ready))
    this.#requestBytes = 0
    if (!this.session.isEnding) this.#goOn()
  }

  *#sendInSteps(answers: readonly Reply[]): Steps<void> {
    const chunks = yield* writeInSteps(answers, this.session.version, replyBytesMax)
    if (chunks === undefined) this.close()
    // Without a pause, so that no message comes between them.
    else for (const [at, chunk] of chunks.entries()) this.#send(chunk, at === chunks.length - 1)
    this.measure()
  }

  #push(message: Reply): void {
    if (this.#isClosed) return
    this.#send(writeReply(message, this.session.version), false)
    if (this.#unsentBytes + this.#connection.bufferedBytes > replyBytesMax) this.close()
    else this.measure()
  }

  /** A program that sends a few lines and ends, as with `nc`, still gets its answers. */
  #endIfDone(): void {
    if (!this.#hasAllRequests || this.#isWaiting || this.session.isEnding) return
    this.session.isEnding = true
    this.#send('')
  }

  /** The same happens when a handler of the connection throws: all other clients are served on. */
  #fail(error: unknown): void {
    const fields = { remote: this.#connection.remote, handler: 'answer', error: String(error) }
    this.#logger.log('error', 'connection-handler-failed', fields)
    this.close()
  }

  #textOf(answers: readonly Reply[]): string {
    let all = ''
    for (const reply of answers) {
      if (typeof reply === 'object' && reply !== null && 'error' in reply) this.#counts.errors++
      all += writeReply(reply, this.session.version)
    }
    return all
  }

  #readOn(): void {
    if (!this.#isBehind && !this.#isWaiting) this.#connection.resumeReading()
  }

  /** Answers wait for the changes of all clients before them, because they may show one. */
  #send(text: string, mayEnd = true): void {
    const isLast = mayEnd && this.session.isEnding
    if (this.#store.isDurable || this.#store.isStalled === true) {
      this.#write(text, isLast)
      return
    }
    this.#unsentBytes += text.length
    this.#store.whenDurable(() => {
      this.#unsentBytes -= text.length
      this.#write(text, isLast)
    })
  }

  #write(text: string, isLast: boolean): void {
    if (this.#isClosed) return
    const connection = this.#connection
    this.#counts.bytesSent += text.length
    if (!(connection.writeLatin1?.(text) ?? connection.write(bytesFromLatin1(text)))) {
      this.#isBehind = true
      connection.pauseReading()
    }
    if (isLast) {
      this.#isClosed = true
      connection.end()
    }
    this.measure()
  }
}

function errorReplies(error: unknown): readonly Reply[] {
  if (!isQuorateError(error)) throw error
  return [{ error: `ERR ${error.message}` }]
}

/** A browser can be made to send such lines to any port. Redis closes the connection, too. */
function isForeign(args: readonly string[]): boolean {
  const name = args[0] ?? ''
  return (name.length === 4 || name.length === 5) && /^(post|host:)$/i.test(name)
}
