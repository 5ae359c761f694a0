import { backoffMs, randomUnit, sleep } from '../../base/io/index.ts'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import type { JobOperation, JobResult } from '../../etcd/codec/index.ts'
import { orThrow } from '../../etcd/job-service/index.ts'
import { growthOf, jobLimits, runOf } from '../../etcd/jobs/index.ts'
import type { Lease } from '../api/index.ts'
import type { KafkaLink } from '../topics/index.ts'
import { isTransient, patienceMs, retries } from './failures.ts'
import type { JobKeys, JobPort } from './port.ts'

/** Half of the largest request that a node accepts by default. */
const requestBytesMax = 768 * 1024
/**
 * Limits the operations of a request, so that a session can keep their results and the entry is applied in a few milliseconds.
 */
const requestCountMax = 250
const waitingBytesMax = 256 * 1024 * 1024
const sessionTtlSeconds = 60
const attemptMs = 7_000

interface Pending {
  readonly operation: JobOperation
  readonly bytes: number
  readonly signal: AbortSignal | undefined
  resolve(result: JobResult): void
  reject(error: unknown): void
}

/** A queue whose removal from the front takes constant time. */
class Fifo {
  #items: Pending[] = []
  #first = 0

  get first(): Pending | undefined {
    return this.#items[this.#first]
  }

  push(item: Pending): void {
    this.#items.push(item)
  }

  shift(): void {
    if (2 * ++this.#first < this.#items.length) return
    this.#items = this.#items.slice(this.#first)
    this.#first = 0
  }
}

/**
 * Sends the operations of all queues of a program, in their order. One request is under way at a time, and carries all that have
 * gathered meanwhile. It has a number in a session, so it happens once, however often it is sent.
 */
export class Writer {
  readonly #link: Pick<KafkaLink, 'time' | 'entropy'>
  readonly #port: JobPort
  readonly #keys: JobKeys
  /**
   * The reports of workers, and all other operations. The reports go first, so that a flood of adds does not idle the workers.
   */
  readonly #fifos = [new Fifo(), new Fifo()] as const
  #waitingBytes = 0
  #bytesMax = requestBytesMax
  #session: { readonly lease: Lease; request: number } | undefined
  /** Defined while operations are waiting or under way. It never rejects. */
  sending: Promise<void> | undefined

  constructor(link: Pick<KafkaLink, 'time' | 'entropy'>, port: JobPort, keys: JobKeys) {
    this.#link = link
    this.#port = port
    this.#keys = keys
  }

  /**
   * Rejects with the operation's refusal, or after a minute without a response: with `outcome-unknown` if it may have happened.
   * It is not sent once its signal is aborted.
   */
  write(operation: JobOperation, signal?: AbortSignal): Promise<JobResult> {
    const isOfWorker = operation.kind === 'slots' || runOf(operation) !== undefined
    const bytes = sizeOf(operation)
    if (!isOfWorker && this.#waitingBytes + bytes > waitingBytesMax)
      return Promise.reject(
        new QuorateError('overloaded', 'too many jobs wait to be sent; await the calls that add them'),
      )
    this.#waitingBytes += bytes
    this.sending ??= this.#sendAll()
    return new Promise((resolve, reject) =>
      this.#fifos[isOfWorker ? 0 : 1].push({ operation, bytes, signal, resolve, reject }),
    )
  }

  async #sendAll(): Promise<void> {
    for (;;) {
      // The callers that the last response has woken add their next operations first.
      await this.#link.time.yieldTurn()
      const batch = this.#take(this.#bytesMax, requestCountMax)
      if (batch.length === 0) break
      await this.#deliver(batch)
    }
    this.sending = undefined
  }

  #take(bytesMax: number, countMax: number): Pending[] {
    const batch: Pending[] = []
    let [bytes, count] = [0, 0]
    for (const fifo of this.#fifos)
      for (let next = fifo.first; next !== undefined; next = fifo.first) {
        bytes += next.bytes
        count += next.operation.kind === 'children' ? next.operation.children.jobs.length : 1
        if (batch.length > 0 && (bytes > bytesMax || count > countMax)) return batch
        fifo.shift()
        this.#waitingBytes -= next.bytes
        if (next.signal?.aborted === true)
          next.reject(new QuorateError('cancelled', 'the call was aborted by its signal'))
        else batch.push(next)
      }
    return batch
  }

  async #deliver(batch: readonly Pending[]): Promise<void> {
    let results: readonly JobResult[]
    try {
      results = await this.#request(batch.map(({ operation }) => operation))
    } catch (error) {
      if (isQuorateError(error, 'request-too-large') && batch.length > 1) {
        // The node has a lower limit than the default.
        this.#bytesMax = batch.reduce((sum, { bytes }) => sum + bytes, 0) / 2
        await this.#deliver(batch.slice(0, batch.length / 2))
        return await this.#deliver(batch.slice(batch.length / 2))
      }
      for (const { reject } of batch) reject(error)
      // Each of the others would wait as long, and must not overtake an operation that may still happen.
      const unsent = isTransient(error) ? this.#take(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY) : []
      for (const { reject } of unsent)
        reject(new QuorateError('timeout', `it was not sent: ${messageOf(error)}`))
      return
    }
    for (const [at, { resolve, reject }] of batch.entries())
      try {
        resolve(orThrow(results[at] as JobResult))
      } catch (error) {
        reject(error)
      }
  }

  async #request(operations: readonly JobOperation[]): Promise<readonly JobResult[]> {
    const { time, entropy } = this.#link
    const endMs = time.monotonicMs() + patienceMs
    let stamp: { readonly id: Lease['id']; readonly request: number } | undefined
    for (let attempt = 0; ; attempt++) {
      const mayHaveRun = stamp !== undefined
      try {
        stamp ??= await this.#nextStamp()
        return await this.#port.write(operations, stamp, { signal: undefined, timeoutMs: attemptMs })
      } catch (error) {
        const isSessionLost = isQuorateError(error, 'session-expired', 'request-number-too-old')
        if (isSessionLost) {
          this.#session?.lease.release().catch(() => undefined)
          stamp = undefined
        }
        const goesOn = isSessionLost ? !mayHaveRun : isTransient(error)
        if (!goesOn || time.monotonicMs() >= endMs)
          throw mayHaveRun ? outcomeUnknown(error) : explained(error)
        await sleep(time, backoffMs(retries, attempt, randomUnit(entropy)))
      }
    }
  }

  async #nextStamp(): Promise<{ readonly id: Lease['id']; readonly request: number }> {
    if (this.#session === undefined || this.#session.lease.signal.aborted)
      this.#session = { lease: await this.#keys.holdLease(sessionTtlSeconds), request: 0 }
    return { id: this.#session.lease.id, request: ++this.#session.request }
  }
}

/** Returns an upper bound for the bytes of an operation, except for texts that are not ASCII. */
function sizeOf(operation: JobOperation): number {
  const headBytes = 64
  switch (operation.kind) {
    case 'finish':
      return headBytes + (operation.finish.result?.length ?? 0)
    case 'fail':
      return headBytes + operation.fail.error.length + operation.fail.stack.length
    case 'step':
    case 'send':
      return headBytes + (operation.kind === 'step' ? operation.step : operation.send).value.length
    case 'progress':
      return jobLimits.progressBytes
    default:
      return headBytes + growthOf(operation)
  }
}

function outcomeUnknown(cause: unknown): QuorateError {
  if (isQuorateError(cause, 'stopped')) return cause
  return new QuorateError('outcome-unknown', `the change may have happened or not: ${messageOf(cause)}`, {
    cause,
  })
}

/** Returns the error, with advice to upgrade if it comes from a server that has no job queues. */
export function explained(cause: unknown): unknown {
  if (!isQuorateError(cause, 'unimplemented', 'cluster-version-too-low')) return cause
  const text = `jobs need a Quorate cluster whose nodes all have this release; upgrade the nodes first (${cause.message})`
  return new QuorateError(cause.code, text, { cause })
}
