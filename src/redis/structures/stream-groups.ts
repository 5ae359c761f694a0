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
  /** See `deliveriesByTime`. */
  byTime?: Order<Delivery>
}

interface OwnConsumer {
  value: string | undefined
  readonly deliveries: Deliveries
}

interface OwnGroup extends OwnConsumer {
  readonly consumers: Map<string, OwnConsumer>
  byTime?: Order<Delivery>
}

const consumerStart = /^C([0-9]{1,8}) /
const deliveryFieldStart = /^D((?:[a-t][0-9]{1,20}){2})/
const deliveryValueStart = /^([0-9]{1,16}) ([0-9]{1,16}) /

export function groupField(group: string): string {
  return `G${group}`
}

export function consumerField(group: string, consumer: string): string {
  return `C${group.length} ${group}${consumer}`
}

export function deliveryField(group: string, id: string): string {
  return `D${id}${group}`
}

export function encodeDelivery({ atMs, count, consumer }: Omit<Delivery, 'id'>): string {
  return `${atMs} ${count} ${consumer}`
}

/** The oldest first. Few groups need this index, so it is built on its first use. */
export function* deliveriesByTime(group: StreamGroup): Steps<Iterable<Delivery>> {
  if (group.byTime !== undefined) return group.byTime
  const order = new Order<Delivery>((one, other) => one.atMs - other.atMs || compareIds(one, other), [])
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
    const group = this.#groups.get(name) ?? { ...newConsumer(), consumers: new Map() }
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
    const consumer = consumerOf(group, before.consumer)
    consumer.deliveries.remove(before)
    pruneIfEmpty(group.consumers, before.consumer, consumer)
  }
  const [start, atMs, count] = deliveryValueStart.exec(value ?? '') ?? []
  if (value === undefined || start === undefined) return
  const delivery = { id, consumer: value.slice(start.length), atMs: Number(atMs), count: Number(count) }
  group.deliveries.add(delivery)
  group.byTime?.add(delivery)
  consumerOf(group, delivery.consumer).deliveries.add(delivery)
}

function consumerOf({ consumers }: OwnGroup, name: string): OwnConsumer {
  const consumer = consumers.get(name) ?? newConsumer()
  consumers.set(name, consumer)
  return consumer
}

function newConsumer(): OwnConsumer {
  return { value: undefined, deliveries: new Order<Delivery>(compareIds, []) }
}

function compareIds(one: Delivery, other: Delivery): number {
  return one.id < other.id ? -1 : one.id > other.id ? 1 : 0
}

function pruneIfEmpty<One extends OwnConsumer>(all: Map<string, One>, name: string, one: One): void {
  if (one.value === undefined && one.deliveries.count === 0) all.delete(name)
}
