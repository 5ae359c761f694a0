import { eachInSteps, type Steps, StringMap } from '../../../base/util/index.ts'
import type { Glob } from '../../commands/index.ts'

export interface Message {
  readonly channel: string
  readonly text: string
  /** Whether the message is for a shard channel. These have a namespace of their own, and no pattern matches them. */
  readonly isSharded?: boolean
}

/** Receives the messages of its channels. */
export interface Subscriber {
  /** `pattern` is undefined if the subscriber has named the channel itself. */
  deliver(message: Message, pattern: string | undefined): void
}

/** The kinds of subscription. Messages between nodes name a kind by its index here, so the order must not change. */
export const subscriptionKinds = ['channels', 'patterns', 'shardChannels'] as const
export type SubscriptionKind = (typeof subscriptionKinds)[number]

interface Entry {
  /** The number of subscribers, without those that are leaving. */
  count: number
  /** The compiled pattern. Undefined for a channel. */
  readonly glob: Glob | undefined
  /** The subscribers. Undefined if they are on another node. */
  readonly subscribers: Set<Subscriber> | undefined
  /** See `withdraw`. */
  leaving?: Set<Subscriber>
}

/** The memory of a subscription, besides its name. */
const subscriptionBytes = 400

/** The subscriptions of one node, by channel and by pattern. */
export class Channels {
  /** Called for each name whose number of subscribers has changed. */
  changed: (kind: SubscriptionKind, name: string) => void = () => undefined
  readonly #entries: Readonly<Record<SubscriptionKind, StringMap<Entry>>> = {
    channels: new StringMap(),
    patterns: new StringMap(),
    shardChannels: new StringMap(),
  }

  /** `glob` is undefined unless the name is a pattern. */
  subscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string, glob: Glob | undefined): void {
    const entry = this.#entries[kind].get(name) ?? { count: 0, glob, subscribers: new Set() }
    entry.subscribers?.add(subscriber)
    if (++entry.count === 1) this.#entries[kind].set(name, entry)
    this.changed(kind, name)
  }

  /** Stops counting the subscriber, which still gets messages until `unsubscribe`. */
  withdraw(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const entry = this.#entries[kind].get(name)
    if (entry?.subscribers?.has(subscriber) !== true || entry.leaving?.has(subscriber) === true) return
    entry.leaving = (entry.leaving ?? new Set()).add(subscriber)
    entry.count--
    this.changed(kind, name)
  }

  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const entry = this.#entries[kind].get(name)
    if (entry?.subscribers?.delete(subscriber) !== true) return
    if (entry.subscribers.size === 0) this.#entries[kind].delete(name)
    if (entry.leaving?.delete(subscriber) === true) return
    entry.count--
    this.changed(kind, name)
  }

  /** Sets the number of subscribers of a name. It is for the subscriptions of another node, which are only counted. */
  setCount(kind: SubscriptionKind, name: string, count: number, glob: Glob | undefined): void {
    if (count === 0) this.#entries[kind].delete(name)
    else this.#entries[kind].set(name, { count, glob, subscribers: undefined })
  }

  /** Returns how many subscriptions got the message. */
  publish(message: Message): Steps<number> {
    return this.#visit(message, true)
  }

  /** How many subscriptions would get the message. */
  reach(message: Message): Steps<number> {
    return this.#visit(message, false)
  }

  *#visit(message: Message, delivers: boolean): Steps<number> {
    const { channel, isSharded } = message
    const named = this.#entries[isSharded ? 'shardChannels' : 'channels'].get(channel)
    let count = named?.count ?? 0
    if (delivers) yield* eachInSteps(named?.subscribers ?? [], (one) => one.deliver(message, undefined))
    for (const [pattern, entry] of isSharded ? [] : this.#entries.patterns) {
      yield
      if (entry.glob?.matches(channel) !== true) continue
      count += entry.count
      if (delivers) yield* eachInSteps(entry.subscribers ?? [], (one) => one.deliver(message, pattern))
    }
    return count
  }

  /** Returns the names that have subscribers, as a live view. */
  names(kind: SubscriptionKind): Iterable<string> {
    return this.#entries[kind].keys()
  }

  get hasSubscribers(): boolean {
    return subscriptionKinds.some((kind) => this.nameCount(kind) > 0)
  }

  nameCount(kind: SubscriptionKind): number {
    return this.#entries[kind].size
  }

  subscriberCount(kind: SubscriptionKind, name: string): number {
    return this.#entries[kind].get(name)?.count ?? 0
  }
}

/** The subscriptions of one client. */
export class Subscriptions {
  /** An estimate of the memory of the subscriptions. */
  heldBytes = 0
  /** The number of subscriptions of all kinds. */
  count = 0
  /** The subscribed names of each kind, with the memory of each subscription in bytes. */
  readonly channels: StringMap<number> = new StringMap()
  readonly patterns: StringMap<number> = new StringMap()
  readonly shardChannels: StringMap<number> = new StringMap()
  readonly #all: Channels
  readonly #subscriber: Subscriber

  constructor(all: Channels, subscriber: Subscriber) {
    this.#all = all
    this.#subscriber = subscriber
  }

  /** `glob` is undefined unless the name is a pattern. */
  add(kind: SubscriptionKind, name: string, glob: Glob | undefined): void {
    if (this[kind].has(name)) return
    const bytes = subscriptionBytes + name.length + (glob?.heldBytes ?? 0)
    this[kind].set(name, bytes)
    this.heldBytes += bytes
    this.count++
    this.#all.subscribe(this.#subscriber, kind, name, glob)
  }

  /** See `Channels.withdraw`. `remove` must follow. */
  withdraw(kind: SubscriptionKind, name: string): void {
    this.#all.withdraw(this.#subscriber, kind, name)
  }

  remove(kind: SubscriptionKind, name: string): void {
    this.heldBytes -= this[kind].get(name) ?? 0
    if (this[kind].delete(name)) this.count--
    this.#all.unsubscribe(this.#subscriber, kind, name)
  }

  /** The number in the reply to a subscription of this kind: shard channels count apart from the others. */
  countLike(kind: SubscriptionKind): number {
    return kind === 'shardChannels' ? this.shardChannels.size : this.count - this.shardChannels.size
  }

  *clear(): Steps<void> {
    for (const kind of subscriptionKinds)
      yield* eachInSteps(this[kind].keys(), (name) => this.remove(kind, name))
  }
}
