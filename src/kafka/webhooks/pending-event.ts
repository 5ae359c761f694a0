import type { Time } from '../../base/io/index.ts'
import type { ReceivedRecord } from '../client/index.ts'
import {
  nextStep,
  type Outcome,
  type Progress,
  type Webhook,
  type WebhookEvent,
} from '../webhook-rules/index.ts'

/** An event that waits longer than this for its next attempt counts as resting. */
const waitMsMax = 10_000
/** The pause after the cluster has failed to store a dead letter or to disable the webhook. */
const ownRetryMs = 5_000

export interface EventParts {
  readonly webhook: Webhook
  readonly time: Time
  /** Returns a random number that is at least 0 and below 1. */
  random(): number
  eventOf(record: ReceivedRecord): WebhookEvent
  send(event: WebhookEvent): Promise<Outcome>
  /** Resolves when the event is in the dead letters. */
  giveUp(event: WebhookEvent, attempts: number, problem: string): Promise<void>
  /** Resolves when no node delivers for this webhook any more. */
  disable(): Promise<void>
  /** Called when `progress` or `isResting` has changed. */
  changed(): void
}

/** An event from its first attempt on this node until it is settled: delivered, or in the dead letters. */
export class PendingEvent {
  readonly #parts: EventParts
  readonly #record: ReceivedRecord
  progress: Progress
  /** The event waits for its next attempt for longer than `waitMsMax`, perhaps for hours. */
  isResting = false
  #isStopped = false
  /** Ends the present wait for the next attempt. */
  #endWait: (() => void) | undefined

  constructor(parts: EventParts, record: ReceivedRecord, progress: Progress) {
    this.#parts = parts
    this.#record = record
    this.progress = progress
  }

  /** Makes `settle` resolve as soon as the present attempt has ended. */
  stop(): void {
    this.#isStopped = true
    this.#endWait?.()
  }

  /**
   * Makes attempts until the event is settled, and returns true. False: it was stopped, or the webhook was disabled, and the
   * event remains for whoever delivers this partition later. Never rejects.
   */
  async settle(): Promise<boolean> {
    const { webhook, time, random, send, eventOf, giveUp, disable } = this.#parts
    while (!this.#isStopped) {
      const event = eventOf(this.#record)
      const response = await send(event)
      // The outcome of an interrupted attempt is unknown.
      if (this.#isStopped && 'problem' in response) return false
      const attempts = this.progress.attempts + 1
      const step = nextStep(response, attempts, webhook.retry, { random: random(), nowMs: time.wallMs() })
      if (step.kind === 'done') return true
      this.progress = { attempts, problem: step.problem }
      if (step.kind === 'retry') {
        await this.#wait(step.delayMs)
        continue
      }
      try {
        if (step.kind === 'giveUp') await giveUp(event, attempts, step.problem)
        else await disable()
        return step.kind === 'giveUp'
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error)
        this.progress = { attempts, problem: `${step.problem}, and then: ${reason}` }
        await this.#wait(ownRetryMs)
      }
    }
    return false
  }

  async #wait(delayMs: number): Promise<void> {
    if (this.#isStopped) return
    this.isResting = delayMs > waitMsMax
    this.#parts.changed()
    await new Promise<void>((resolve) => {
      const timer = this.#parts.time.startTimer(delayMs, resolve)
      this.#endWait = () => {
        timer.cancel()
        resolve()
      }
    })
    this.isResting = false
  }
}
