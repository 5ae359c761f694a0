import { eachInSteps, filterInSteps, type Steps, StringMap } from '../../base/util/index.ts'
import type { Glob } from '../commands/index.ts'

export interface Message {
  readonly channel: string
  readonly text: string
}

/** Receives the messages of its channels. */
export interface Subscriber {
  /** `pattern` is undefined if the subscriber has named the channel itself. */
  deliver(message: Message, pattern: string | undefined): void
}

interface Pattern {
  readonly glob: Glob
  readonly subscribers: Set<Subscriber>
}

/** The memory of a subscription, besides its name. */
const subscriptionBytes = 400

/** The subscribers of this node, by channel and by pattern. */
export class Channels {
  readonly #channels = new StringMap<{ readonly subscribers: Set<Subscriber> }>()
  readonly #patterns = new StringMap<Pattern>()

  /** `glob` is undefined unless the name is a pattern. */
  subscribe(subscriber: Subscriber, name: string, glob: Glob | undefined): void {
    const known = (glob === undefined ? this.#channels : this.#patterns).get(name)
    if (known !== undefined) known.subscribers.add(subscriber)
    else if (glob === undefined) this.#channels.set(name, { subscribers: new Set([subscriber]) })
    else this.#patterns.set(name, { glob, subscribers: new Set([subscriber]) })
  }

  unsubscribe(subscriber: Subscriber, name: string, isPattern: boolean): void {
    const table = isPattern ? this.#patterns : this.#channels
    const subscribers = table.get(name)?.subscribers
    subscribers?.delete(subscriber)
    if (subscribers?.size === 0) table.delete(name)
  }

  /** Returns how many subscriptions got the message. */
  publish(message: Message): Steps<number> {
    return this.#visit(message.channel, (subscriber, pattern) => subscriber.deliver(message, pattern))
  }

  /** How many subscriptions would get a message. */
  reach(channel: string): Steps<number> {
    return this.#visit(channel, () => undefined)
  }

  *#visit(channel: string, visit: (subscriber: Subscriber, pattern?: string) => void): Steps<number> {
    let count = 0
    for (const subscriber of this.#channels.get(channel)?.subscribers ?? []) {
      visit(subscriber)
      count++
      yield
    }
    for (const [pattern, { glob, subscribers }] of this.#patterns) {
      yield
      if (!glob.matches(channel)) continue
      count += subscribers.size
      yield* eachInSteps(subscribers, (subscriber) => visit(subscriber, pattern))
    }
    return count
  }

  /** The channels with subscribers, without those that only match a pattern. */
  names(glob: Glob): Steps<readonly string[]> {
    return filterInSteps(this.#channels.keys(), (name) => glob.matches(name))
  }

  subscriberCount(channel: string): number {
    return this.#channels.get(channel)?.subscribers.size ?? 0
  }

  get channelCount(): number {
    return this.#channels.size
  }

  get patternCount(): number {
    return this.#patterns.size
  }
}

/** The subscriptions of one client. */
export class Subscriptions {
  /** An estimate of their memory. */
  heldBytes = 0
  count = 0
  /** The values are sizes in bytes. */
  readonly channels: StringMap<number> = new StringMap()
  readonly patterns: StringMap<number> = new StringMap()
  readonly #all: Channels
  readonly #subscriber: Subscriber

  constructor(all: Channels, subscriber: Subscriber) {
    this.#all = all
    this.#subscriber = subscriber
  }

  /** `glob` is undefined unless the name is a pattern. */
  add(name: string, glob: Glob | undefined): void {
    const own = glob === undefined ? this.channels : this.patterns
    if (own.has(name)) return
    const bytes = subscriptionBytes + name.length + (glob?.heldBytes ?? 0)
    own.set(name, bytes)
    this.heldBytes += bytes
    this.count++
    this.#all.subscribe(this.#subscriber, name, glob)
  }

  remove(name: string, isPattern: boolean): void {
    const own = isPattern ? this.patterns : this.channels
    this.heldBytes -= own.get(name) ?? 0
    if (own.delete(name)) this.count--
    this.#all.unsubscribe(this.#subscriber, name, isPattern)
  }

  *clear(): Steps<void> {
    yield* eachInSteps(this.channels.keys(), (name) => this.remove(name, false))
    yield* eachInSteps(this.patterns.keys(), (name) => this.remove(name, true))
  }
}
