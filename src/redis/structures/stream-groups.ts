import { Order } from './order.ts'

/** A pending entry: delivered to a consumer, and not acknowledged. */
export interface Delivery {
  /** The entry's id. */
  readonly id: string
  readonly consumer: string
  /** The time of the last delivery, in Unix milliseconds. */
  readonly atMs: number
  readonly count: number
  /**
   * Set if XNACK has released the entry: a sequence number that rises with each release in the group. A released entry has no
   * consumer, and its `atMs` is 0.
   */
  readonly release?: number | undefined
}

/** The limit of a delivery count: the greatest 16-digit number that a double holds. It represents the greatest count of Redis. */
export const deliveryCountMax = 9_999_999_999_999_998

/** The times of a consumer, in Unix milliseconds. */
export interface ConsumerTimes {
  /** When the consumer last tried to read or claim. */
  readonly seenMs: number
  /** When an entry last became pending for the consumer. Undefined if none ever did. */
  readonly activeMs: number | undefined
}

/** Pending entries, sorted by id unless stated otherwise. */
type Deliveries = Pick<Order<Delivery>, 'count' | 'at' | 'slice' | 'rankOf' | 'find' | typeof Symbol.iterator>

export type DeliveryOrder = Deliveries & Pick<Order<Delivery>, 'add' | 'remove'>

/** Creates an empty order for the deliveries of a group. In an order by time, released deliveries come first. */
type NewOrder = (group: string, by: 'id' | 'time') => DeliveryOrder

export interface StreamConsumer {
  /** The stored value of the consumer's or group's field. Undefined if only other fields refer to it. */
  readonly value: string | undefined
  readonly deliveries: Deliveries
}

export interface StreamGroup extends StreamConsumer {
  readonly consumers: ReadonlyMap<string, StreamConsumer>
  /** An upper bound of the `release` numbers of the group's deliveries. */
  readonly lastRelease: number
  /** The deliveries by time, the oldest first. Few groups need this index, so a small group has none until `indexByTime`. */
  readonly byTime: Deliveries | undefined
  indexByTime(): Deliveries
}

interface OwnConsumer {
  value: string | undefined
  readonly deliveries: DeliveryOrder
}

/** A group with this many deliveries gets its index by time. Indexing more of them at once would hold up other clients. */
const untimedCountMax = 512

const consumerStart = /^C([0-9]{1,8}) /
const deliveryFieldStart = /^D((?:[a-t][0-9]{1,20}){2})/
const deliveryValueStart = /^([0-9]{1,16}) ([0-9]{1,16}) /

/** Separates the two times in the stored value of a consumer. */
const timesSeparator = `.${'0'.repeat(20)}`

export function groupField(group: string): string {
  return `G${group}`
}

export function consumerField(group: string, consumer: string): string {
  return `C${group.length} ${group}${consumer}`
}

export function isConsumerField(field: string): boolean {
  return field.startsWith('C')
}

export function encodeConsumer({ seenMs, activeMs }: ConsumerTimes): string {
  return activeMs === seenMs ? `${seenMs}` : `${Math.max(1, seenMs)}${timesSeparator}${activeMs ?? ''}`
}

export function decodeConsumer(value = '0'): ConsumerTimes {
  const [seen, active = seen] = value.split(timesSeparator)
  return { seenMs: Number(seen), activeMs: active === '' ? undefined : Number(active) }
}

export function deliveryField(group: string, id: string): string {
  return `D${id}${group}`
}

export function encodeDelivery({ atMs, count, consumer, release }: Omit<Delivery, 'id'>): string {
  // The first number is the time, or the release number, which is marked by a leading zero.
  return `${release === undefined ? atMs : `0${release}`} ${Math.min(count, deliveryCountMax)} ${consumer}`
}

/** Returns a dummy delivery that serves as the search key for this id. */
export function deliveryAt(id: string): Delivery {
  return { id, consumer: '', atMs: 0, count: 0 }
}

export function decodeDelivery(id: string, value = ''): Delivery | undefined {
  const [start, time = '', count] = deliveryValueStart.exec(value) ?? []
  if (start === undefined) return undefined
  const release = time.length > 1 && time.startsWith('0') ? Number(time) : undefined
  const atMs = release === undefined ? Number(time) : 0
  return { id, consumer: value.slice(start.length), atMs, count: Number(count), release }
}

/** An index of the consumer groups of a stream, built from the stream's fields, which may arrive in any order. */
export class StreamGroups {
  readonly byName: ReadonlyMap<string, StreamGroup>
  readonly #groups = new Map<string, Group>()
  readonly #newOrder: NewOrder

  constructor(newOrder: NewOrder = (_, by) => new Order(by === 'id' ? compareIds : compareTimes, [])) {
    this.byName = this.#groups
    this.#newOrder = newOrder
  }

  /** Applies the change of one field of the stream. `value` is undefined if the field was removed. */
  set(field: string, value: string | undefined): void {
    if (field.startsWith('G')) this.#change(field.slice(1), (group) => group.setValue(value))
    const [start, length] = consumerStart.exec(field) ?? []
    if (start !== undefined) {
      const end = start.length + Number(length)
      this.#change(field.slice(start.length, end), (group) => group.setConsumer(field.slice(end), value))
    }
    const id = deliveryFieldStart.exec(field)?.[1]
    if (id !== undefined) this.#change(field.slice(id.length + 1), (group) => group.setDelivery(id, value))
  }

  /** Yields the orders of deliveries of all groups and consumers. They include every non-empty order that `newOrder` has made. */
  *orders(): Iterable<DeliveryOrder> {
    for (const { deliveries, byTime, consumers } of this.#groups.values()) {
      yield deliveries
      if (byTime !== undefined) yield byTime
      for (const consumer of consumers.values()) yield consumer.deliveries
    }
  }

  #change(name: string, change: (group: Group) => void): void {
    const group = this.#groups.get(name) ?? new Group(name, this.#newOrder)
    this.#groups.set(name, group)
    change(group)
    if (group.consumers.size === 0) pruneIfEmpty(this.#groups, name, group)
  }
}

class Group implements StreamGroup {
  value: string | undefined
  readonly deliveries: DeliveryOrder
  readonly consumers = new Map<string, OwnConsumer>()
  lastRelease = 0
  byTime: DeliveryOrder | undefined
  readonly #name: string
  readonly #newOrder: NewOrder

  constructor(name: string, newOrder: NewOrder) {
    this.deliveries = newOrder(name, 'id')
    this.#name = name
    this.#newOrder = newOrder
  }

  indexByTime(): Deliveries {
    if (this.byTime !== undefined) return this.byTime
    this.byTime = this.#newOrder(this.#name, 'time')
    for (const one of this.deliveries) this.byTime.add(one)
    return this.byTime
  }

  setValue(value: string | undefined): void {
    this.value = value
  }

  setConsumer(name: string, value: string | undefined): void {
    const consumer = this.#consumer(name)
    consumer.value = value
    pruneIfEmpty(this.consumers, name, consumer)
  }

  setDelivery(id: string, value: string | undefined): void {
    if (this.deliveries.count >= untimedCountMax) this.indexByTime()
    const before = this.deliveries.find(deliveryAt(id))
    if (before !== undefined) {
      this.deliveries.remove(before)
      this.byTime?.remove(before)
    }
    if (before !== undefined && before.release === undefined) {
      const consumer = this.#consumer(before.consumer)
      consumer.deliveries.remove(before)
      pruneIfEmpty(this.consumers, before.consumer, consumer)
    }
    const delivery = decodeDelivery(id, value)
    if (delivery === undefined) return
    this.deliveries.add(delivery)
    this.byTime?.add(delivery)
    if (delivery.release === undefined) this.#consumer(delivery.consumer).deliveries.add(delivery)
    else this.lastRelease = Math.max(this.lastRelease, delivery.release)
  }

  #consumer(name: string): OwnConsumer {
    const consumer = this.consumers.get(name) ?? {
      value: undefined,
      deliveries: this.#newOrder(this.#name, 'id'),
    }
    this.consumers.set(name, consumer)
    return consumer
  }
}

function compareTimes(one: Delivery, other: Delivery): number {
  const last = Number.MAX_SAFE_INTEGER
  return (one.release ?? last) - (other.release ?? last) || one.atMs - other.atMs || compareIds(one, other)
}

function compareIds(one: Delivery, other: Delivery): number {
  return one.id < other.id ? -1 : one.id > other.id ? 1 : 0
}

function pruneIfEmpty<One extends OwnConsumer>(all: Map<string, One>, name: string, one: One): void {
  if (one.value === undefined && one.deliveries.count === 0) all.delete(name)
}
