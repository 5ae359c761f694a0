import { eachInSteps, type Steps } from '../../base/util/index.ts'
import { Order } from './order.ts'

/** A pending entry: delivered to a consumer, and not acknowledged. */
export interface Delivery {
  /** The entry's id. */
  readonly id: string
  readonly consumer: string
  /** The last delivery, in Unix milliseconds. */
  readonly atMs: number
  readonly count: number
  /** Set after XNACK, and rises with each release of the group. The entry then has no consumer, and the time 0. */
  readonly release?: number | undefined
}

/** The greatest number of 16 digits that a double holds. It stands for the greatest count of Redis. */
export const deliveryCountMax = 9_999_999_999_999_998

/** In Unix milliseconds. */
export interface ConsumerTimes {
  /** Its last attempt to read or claim. */
  readonly seenMs: number
  /** The last entry that became pending for it. Undefined if there was none. */
  readonly activeMs: number | undefined
}

/** By their ids. */
export type Deliveries = Order<Delivery>

export interface StreamConsumer {
  /** The value of its register. Undefined if it does not exist. */
  readonly value: string | undefined
  readonly deliveries: Deliveries
}

export interface StreamGroup extends StreamConsumer {
  readonly consumers: ReadonlyMap<string, StreamConsumer>
  /** No entry has a greater `release`. */
  readonly lastRelease: number
  /** See `deliveriesByTime`. */
  byTime?: Order<Delivery>
}

interface OwnConsumer {
  value: string | undefined
  readonly deliveries: Deliveries
}

interface OwnGroup extends OwnConsumer {
  readonly consumers: Map<string, OwnConsumer>
  lastRelease: number
  byTime?: Order<Delivery>
}

const consumerStart = /^C([0-9]{1,8}) /
const deliveryFieldStart = /^D((?:[a-t][0-9]{1,20}){2})/
const deliveryValueStart = /^([0-9]{1,16}) ([0-9]{1,16}) /

/** Between the times of a consumer. An older build reads both as one number, which is the first. */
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
  // An older build takes a release for a time long ago, so its consumers can claim the entry too.
  return `${release === undefined ? atMs : `0${release}`} ${Math.min(count, deliveryCountMax)} ${consumer}`
}

function decodeDelivery(id: string, value = ''): Delivery | undefined {
  const [start, time = '', count] = deliveryValueStart.exec(value) ?? []
  if (start === undefined) return undefined
  const release = time.length > 1 && time.startsWith('0') ? Number(time) : undefined
  const atMs = release === undefined ? Number(time) : 0
  return { id, consumer: value.slice(start.length), atMs, count: Number(count), release }
}

/** The oldest first. Few groups need this index, so it is built on its first use. */
export function* deliveriesByTime(group: StreamGroup): Steps<Iterable<Delivery>> {
  if (group.byTime !== undefined) return group.byTime
  const order = new Order<Delivery>(compareTimes, [])
  yield* eachInSteps(group.deliveries, (delivery) => order.add(delivery))
  group.byTime = order
  return order
}

/** The groups of a stream by their names. Their registers arrive in any order. */
export class StreamGroups {
  readonly byName: ReadonlyMap<string, StreamGroup>
  readonly #groups = new Map<string, OwnGroup>()

  constructor() {
    this.byName = this.#groups
  }

  /** `value` is undefined if the register has no value. */
  set(field: string, value: string | undefined): void {
    if (field.startsWith('G')) this.#change(field.slice(1), (group) => setValue(group, value))
    const [start, length] = consumerStart.exec(field) ?? []
    if (start !== undefined) {
      const end = start.length + Number(length)
      const name = field.slice(end)
      this.#change(field.slice(start.length, end), (group) => {
        const consumer = consumerOf(group, name)
        consumer.value = value
        pruneIfEmpty(group.consumers, name, consumer)
      })
    }
    const id = deliveryFieldStart.exec(field)?.[1]
    if (id !== undefined) this.#change(field.slice(id.length + 1), (group) => setDelivery(group, id, value))
  }

  #change(name: string, change: (group: OwnGroup) => void): void {
    const group = this.#groups.get(name) ?? { ...newConsumer(), consumers: new Map(), lastRelease: 0 }
    this.#groups.set(name, group)
    change(group)
    if (group.consumers.size === 0) pruneIfEmpty(this.#groups, name, group)
  }
}

function setValue(group: OwnGroup, value: string | undefined): void {
  group.value = value
}

function setDelivery(group: OwnGroup, id: string, value: string | undefined): void {
  const before = group.deliveries.find({ id, consumer: '', atMs: 0, count: 0 })
  if (before !== undefined) {
    group.deliveries.remove(before)
    group.byTime?.remove(before)
  }
  if (before !== undefined && before.release === undefined) {
    const consumer = consumerOf(group, before.consumer)
    consumer.deliveries.remove(before)
    pruneIfEmpty(group.consumers, before.consumer, consumer)
  }
  const delivery = decodeDelivery(id, value)
  if (delivery === undefined) return
  group.deliveries.add(delivery)
  group.byTime?.add(delivery)
  if (delivery.release === undefined) consumerOf(group, delivery.consumer).deliveries.add(delivery)
  else group.lastRelease = Math.max(group.lastRelease, delivery.release)
}

function consumerOf({ consumers }: OwnGroup, name: string): OwnConsumer {
  const consumer = consumers.get(name) ?? newConsumer()
  consumers.set(name, consumer)
  return consumer
}

function newConsumer(): OwnConsumer {
  return { value: undefined, deliveries: new Order<Delivery>(compareIds, []) }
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
