import { sleep, type Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { Broker, Topic } from '../../broker/index.ts'
import type { Exchange } from '../connections/index.ts'
import { type Failure, type KafkaLimits, refusal } from '../requests/index.ts'
import { settingOf, wordsOf } from '../settings/index.ts'

const bytesSetting = 'quorate.backlog.bytes'
const policySetting = 'quorate.backlog.policy'
const pollMs = 100
/** A producer waits for this share of the timeout in its request, so that it gets its response before its own timer ends. */
const waitShare = 0.8
/** Part of the request memory for producers that wait. Further ones get their response at once, so that others can go on. */
const memoryShare = 1 / 4
/** With the policy `drop`, the backlog is cut to this share of its limit, so that not every batch causes a deletion. */
const keptShare = 0.9
const dropTimeoutMs = 5_000

interface ProduceCall extends Exchange {
  readonly broker: Broker
  readonly time: Time
  readonly limits: KafkaLimits
}

interface Batch {
  readonly topic: Topic
  readonly partition: number
  readonly batch: Uint8Array
}

/** Whether the topic limits what its consumer groups have not read. */
export function hasBacklogLimit({ configuration }: Topic): boolean {
  return Number(configuration[bytesSetting] ?? -1) >= 0
}

/** Holds back producers that are faster than the consumer groups of their topic. */
export class BacklogGate {
  #waitingBytes = 0

  /** For a topic with a limit: resolves to undefined when the batch can be appended, or to the reason why it cannot. */
  async admit(
    call: ProduceCall,
    { topic, partition, batch }: Batch,
    timeoutMs: number,
  ): Promise<Failure | undefined> {
    const limit = Number(settingOf(topic.configuration, bytesSetting))
    const isFull = (): boolean => call.broker.backlogs.bytes(topic, partition) > limit
    const text = `partition ${partition} of topic "${topic.name}" has more than ${limit} bytes that a consumer group has not read`
    try {
      await call.broker.backlogs.confirm(topic, partition)
      if (!isFull()) return undefined
      switch (settingOf(topic.configuration, policySetting)) {
        case 'drop':
          // A topic that is only compacted drops nothing: its oldest records may be the only ones of their keys.
          if (!wordsOf(settingOf(topic.configuration, 'cleanup.policy')).includes('delete')) return undefined
          await call.broker.backlogs.drop(topic, partition, limit * keptShare, dropTimeoutMs)
          return undefined
        case 'reject':
          return refusal('policyViolation', text)
        default:
          return (await this.#wait(call, batch.length, timeoutMs, isFull))
            ? undefined
            : refusal('requestTimedOut', text)
      }
    } catch (error) {
      // A batch is refused while a coordinator is unknown, because the limit would not hold without the offsets of all groups.
      const isLimited = settingOf(topic.configuration, policySetting) !== 'drop'
      if (isQuorateError(error, 'no-leader') && isLimited) return refusal('requestTimedOut', error.message)
      // After other errors the batch is admitted: its append then tells the client who leads the partition.
      if (isQuorateError(error)) return undefined
      throw error
    }
  }

  /** Returns whether there is space now. */
  async #wait(call: ProduceCall, bytes: number, timeoutMs: number, isFull: () => boolean): Promise<boolean> {
    const { time, limits, receivedMs } = call
    const waitMs = receivedMs + timeoutMs * waitShare - time.monotonicMs()
    if (waitMs <= 0 || this.#waitingBytes + bytes > limits.requestBytesTotalMax * memoryShare) return false
    let isOver = false
    const end = (): void => {
      isOver = true
    }
    const timer = time.startTimer(waitMs, end)
    const releases = [call.onHurry(end), call.pause(waitMs)]
    this.#waitingBytes += bytes
    try {
      while (isFull()) {
        if (isOver) return false
        await sleep(time, pollMs)
      }
      return true
    } finally {
      this.#waitingBytes -= bytes
      timer.cancel()
      for (const release of releases) release()
    }
  }
}
