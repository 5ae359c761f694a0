import { sleep } from '../../base/io/index.ts'
import { isQuorateError, latin1FromBytes } from '../../base/util/index.ts'
import { type HeldRecord, type KafkaClient, ShareConsumer } from '../../kafka/client/index.ts'
import type { KafkaLink } from '../topics/index.ts'

/** The server reads this much for each fetch, however few jobs it has to deliver. */
const responseBytesMax = 128 * 1024
/** A permission may be granted, so a long wait looks again. */
export const sleepMsMax = 60_000
const retryMs = { passing: 100, lasting: 1_000 } as const

/** Tells the user of a failure that a retry will not mend, or has not mended for long. Once, until something succeeds. */
export class Failures {
  readonly #client: KafkaClient
  readonly #report: (error: unknown) => void
  #sinceMs: number | undefined
  #isReported = false

  constructor(client: KafkaClient, report: (error: unknown) => void) {
    this.#client = client
    this.#report = report
  }

  succeeded(): void {
    this.#sinceMs = undefined
    this.#isReported = false
  }

  /** Resolves when it is time for the next attempt. */
  async failed(error: unknown, ...signals: readonly AbortSignal[]): Promise<void> {
    if (!isQuorateError(error)) throw error
    const { time, timeoutMs } = this.#client
    this.#sinceMs ??= time.monotonicMs()
    const isLasting = !error.retriable || time.monotonicMs() - this.#sinceMs > timeoutMs
    if (isLasting && !this.#isReported) this.#report(error)
    this.#isReported ||= isLasting
    await sleep(time, isLasting ? retryMs.lasting : retryMs.passing, ...signals)
  }
}

/** A member of the share group that has the name of its topic. It never gives up. */
export class Member {
  /** It has connections of its own, and `end` closes them. */
  readonly client: KafkaClient
  readonly consumer: ShareConsumer
  readonly report: (error: unknown) => void
  readonly #failures: Failures

  constructor(
    link: KafkaLink,
    shared: KafkaClient,
    topic: string,
    report: (error: unknown) => void,
    redeliveryMs?: number,
  ) {
    const random = new Uint8Array(16)
    link.entropy.fill(random)
    // Kafka wants an id in this form.
    const memberId = btoa(latin1FromBytes(random)).replace(/=/g, '').replace(/\+/g, '-').replace(/\//g, '_')
    const { decompress } = link.compression
    this.client = shared.fork()
    this.consumer = new ShareConsumer(this.client, {
      group: topic,
      topic,
      memberId,
      decompress,
      bytesMax: responseBytesMax,
      renews: true,
      redeliveryMs,
    })
    this.report = report
    this.#failures = new Failures(this.client, report)
  }

  /** After a failure it pauses, unless `stopping` is aborted, and returns nothing. */
  async poll(countMax: number, stopping: AbortSignal, waitMsMax?: number): Promise<readonly HeldRecord[]> {
    try {
      const { responseCount } = this.consumer
      const records = await this.consumer.poll(countMax, waitMsMax)
      // A silent leader is no success.
      if (this.consumer.responseCount > responseCount) this.#failures.succeeded()
      return records
    } catch (error) {
      await this.#failures.failed(error, stopping)
      return []
    }
  }

  /** The server removes a member that could not say so. */
  async leave(): Promise<void> {
    await this.consumer.leave().catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
    })
  }

  end(): void {
    this.consumer.end()
    this.client.close()
  }
}
