import type { Timer } from '../../base/io/index.ts'
import { deadLetterTopic, readWebhook } from '../webhook-rules/index.ts'
import type { WebhookCounts, WebhookEnvironment } from './contract.ts'
import { Delivery, type DeliveryPlan } from './delivery.ts'
import { RequestSlots } from './request-slots.ts'

/**
 * At most this many webhooks are delivered, because each has a few connections to the servers. Further ones, in the order of
 * their names, wait.
 */
const webhookCountMax = 200
const requestLimits = { shared: 256, perWebhookMax: 16 }
/** How often topics and permissions are looked at. A new topic, partition or permission is noticed this much later. */
const updateMs = 1_000

interface Running {
  readonly delivery: Delivery
  /** The plan as a string. */
  readonly plan: string
  isStopping: boolean
}

/** Delivers all webhooks of the cluster together with the other nodes. */
export class Webhooks {
  readonly #environment: WebhookEnvironment
  readonly #slots = new RequestSlots(requestLimits)
  /** The deliveries of this node, by consumer group. */
  readonly #running = new Map<string, Running>()
  readonly #counts = new Map<string, WebhookCounts>()
  /** By consumer group, why its owner may not run the webhook, as of the last update. */
  #forbidden: ReadonlyMap<string, string> = new Map()
  #timer: Timer | undefined
  /** By the name of each webhook that is not paused: why no node delivers for it, if that is so. */
  #obstacles = new Map<string, string | undefined>()
  #isStopped = false
  #wasFull = false

  constructor(environment: WebhookEnvironment) {
    this.#environment = environment
    this.update()
  }

  /** The counters of all webhooks that this node has delivered for, by name. */
  get counts(): ReadonlyMap<string, Readonly<WebhookCounts>> {
    return this.#counts
  }

  /** By the name of each webhook that should deliver: why it does not, as far as this node knows. Undefined: it does. */
  get problems(): ReadonlyMap<string, string | undefined> {
    return new Map(
      [...this.#obstacles].map(([name, obstacle]) => [name, obstacle ?? this.#counts.get(name)?.problem]),
    )
  }

  /** Starts, restarts and stops deliveries as the configurations say. Call it after one has changed. */
  update(): void {
    if (this.#isStopped) return
    this.#timer?.cancel()
    this.#timer = this.#environment.time.startTimer(updateMs, () => this.update())
    const configured = this.#environment.directory.configuredGroups()
    for (const name of this.#counts.keys()) if (!configured.has(name)) this.#counts.delete(name)
    const plans = new Map(this.#plans().map((plan) => [plan.group, plan]))
    for (const [group, running] of this.#running) {
      const plan = plans.get(group)
      if (plan === undefined || JSON.stringify(plan) !== running.plan) this.#stop(group, running)
    }
    for (const [group, plan] of plans) {
      if (this.#running.has(group)) continue
      const counts = this.#countsOf(plan.webhook.name)
      const delivery = new Delivery(this.#environment, plan, { slots: this.#slots, counts })
      this.#running.set(group, { delivery, plan: JSON.stringify(plan), isStopping: false })
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    await Promise.all([...this.#running.values()].map(({ delivery }) => delivery.stop()))
  }

  /** Stops a delivery. The next update may start it again, but not before its member has left the group. */
  #stop(group: string, running: Running): void {
    if (running.isStopping) return
    running.isStopping = true
    void running.delivery.stop().then(() => {
      this.#running.delete(group)
      this.update()
    })
  }

  #plans(): readonly DeliveryPlan[] {
    const { directory, logger } = this.#environment
    const plans: DeliveryPlan[] = []
    const webhooks = [...directory.configuredGroups()]
      .flatMap(
        ([name, configuration]) =>
          readWebhook(name, (setting) => directory.settingOf(configuration, setting)) ?? [],
      )
      .sort((left, right) => (left.name < right.name ? -1 : 1))
    const isFull = webhooks.length > webhookCountMax
    if (isFull && !this.#wasFull) logger.log('warn', 'webhooks-too-many', { served: webhookCountMax })
    this.#wasFull = isFull
    const forbidden = new Map<string, string>()
    this.#obstacles = new Map()
    for (const { replayEnds, ...rest } of webhooks.slice(0, webhookCountMax)) {
      // The plan leaves out `replayEnds`, so that a replay does not restart the normal delivery.
      const webhook = { ...rest, replayEnds: [] }
      const add = (group: string, name: string, ends: readonly number[] | undefined): void => {
        const topic = directory.topic(name)
        if (topic === undefined) return
        const cause = directory.ownerProblem(webhook.name, 'read', name)
        if (cause === undefined) plans.push({ group, webhook, topic: name, ...topic, ends })
        else forbidden.set(group, cause)
      }
      if (webhook.state === 'gone')
        this.#obstacles.set(webhook.name, 'it has stopped, because the answer was 410')
      if (webhook.state !== 'running') continue
      add(webhook.name, webhook.topic, undefined)
      this.#obstacles.set(webhook.name, forbidden.get(webhook.name))
      const deadLetters = deadLetterTopic(webhook.name)
      if (replayEnds.length > 0) add(deadLetters, deadLetters, replayEnds)
    }
    for (const [group, cause] of forbidden)
      if (this.#forbidden.get(group) !== cause) logger.log('warn', 'webhook-forbidden', { group, cause })
    this.#forbidden = forbidden
    return plans
  }

  #countsOf(webhook: string): WebhookCounts {
    const known = this.#counts.get(webhook)
    if (known !== undefined) return known
    const counts = { delivered: 0, failed: 0, deadLetters: 0, lost: 0 }
    this.#counts.set(webhook, counts)
    return counts
  }
}
