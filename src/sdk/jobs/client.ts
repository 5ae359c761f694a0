import { backoffMs, randomUnit, sleep } from '../../base/io/index.ts'
import { hexFromBytes, QuorateError } from '../../base/util/index.ts'
import { randomIdDigits, randomIdOf } from '../../etcd/jobs/index.ts'
import type { KafkaLink } from '../topics/index.ts'
import { isTransient, retries } from './failures.ts'
import type { JobKeys, JobPort, JobReadCalls } from './port.ts'
import { StatusStream } from './statuses.ts'
import { explained, Writer } from './writer.ts'

const read = { attemptMs: 7_000, patienceMs: 30_000 } as const
/** How long `close` waits for the running handlers, and then for the last writes. */
const closeMs = { handlers: 2_000, writes: 5_000 } as const
const idsPerDraw = 256

/** What all queues of a node or client share. */
export class JobClient {
  readonly link: KafkaLink
  readonly port: JobPort
  readonly keys: JobKeys
  readonly writer: Writer
  readonly statuses: StatusStream
  readonly workers: Set<{ stop(timeoutMs: number): Promise<void> }> = new Set()
  #randomDigits = ''

  constructor(link: KafkaLink, port: JobPort, keys: JobKeys) {
    this.link = link
    this.port = port
    this.keys = keys
    this.writer = new Writer(link, port, keys)
    this.statuses = new StatusStream(link, port)
    link.beforeClose(() => this.#close())
  }

  /** Returns the id for a job that has none of its own. */
  newId(): string {
    if (this.#randomDigits === '') {
      const random = new Uint8Array((randomIdDigits / 2) * idsPerDraw)
      this.link.entropy.fill(random)
      this.#randomDigits = hexFromBytes(random)
    }
    const digits = this.#randomDigits.slice(0, randomIdDigits)
    this.#randomDigits = this.#randomDigits.slice(randomIdDigits)
    return randomIdOf(digits)
  }

  /** Resolves with the response to a linearizable read. It retries for long enough to outlast an election. */
  read<Name extends keyof JobReadCalls>(
    name: Name,
    request: JobReadCalls[Name][0],
    signal?: AbortSignal,
  ): Promise<JobReadCalls[Name][1]> {
    const { calls, time, entropy } = this.link
    return calls.run(signal, async () => {
      const endMs = time.monotonicMs() + read.patienceMs
      for (let attempt = 0; ; attempt++) {
        try {
          return await this.port.read(name, request, { signal, timeoutMs: read.attemptMs })
        } catch (error) {
          if (!isTransient(error) || time.monotonicMs() >= endMs) throw explained(error)
          await sleep(time, backoffMs(retries, attempt, randomUnit(entropy)))
        }
      }
    })
  }

  async #close(): Promise<void> {
    await Promise.all(Array.from(this.workers, (worker) => worker.stop(closeMs.handlers)))
    if (this.writer.sending !== undefined) {
      const sent = new AbortController()
      void this.writer.sending.then(() => sent.abort())
      await sleep(this.link.time, closeMs.writes, sent.signal)
    }
    this.statuses.end(new QuorateError('stopped', 'the node or client of this queue is closed'))
  }
}
