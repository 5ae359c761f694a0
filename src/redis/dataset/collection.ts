import { eachInSteps, type Steps, StringMap } from '../../base/util/index.ts'
import type { FieldsName } from '../commands/index.ts'
import {
  type Hashed,
  type HashOrder,
  hashed,
  isEntryField,
  isProductionField,
  type Order,
  orderByHash,
  orderByScore,
  orderEntries,
  type Scored,
  type ScoreOrder,
  type StreamEntry,
  StreamGroups,
  StreamProducers,
} from '../structures/index.ts'
import type { Scalar } from './effects.ts'
import { List } from './list.ts'
import { mix, sumOfScalar } from './sums.ts'

/** The container of one type. */
interface Items {
  readonly count: number
  /** Undefined removes the item. Returns the old value. */
  put(field: Scalar, value: Scalar | undefined): Scalar | undefined
  /** The items may change meanwhile. Every item that stays is visited. */
  walk(): Iterable<readonly [field: Scalar, value: Scalar]>
}

interface Layout {
  readonly create: () => Items
  /** The memory of an empty collection, and of an item besides its strings. */
  readonly emptyBytes: number
  readonly itemBytes: number
}

const layouts: Readonly<Record<FieldsName, Layout>> = {
  hash: { create: () => new Fields(), emptyBytes: 300, itemBytes: 80 },
  set: { create: () => new Fields(), emptyBytes: 300, itemBytes: 60 },
  sortedSet: { create: () => new Scores(), emptyBytes: 600, itemBytes: 130 },
  list: { create: () => new List(), emptyBytes: 400, itemBytes: 28 },
  stream: { create: () => new Stream(), emptyBytes: 900, itemBytes: 130 },
}

const walkedPageSize = 256

export function isFieldsName(name: Scalar | undefined): name is FieldsName {
  return typeof name === 'string' && Object.hasOwn(layouts, name)
}

/** A value with items, and the totals over them. */
export class Collection {
  readonly type: FieldsName
  readonly items: Items
  /** Its term of the checksum. */
  sum: number
  bytes: number
  /** The fields of a hash that have a TTL: a sorted set with their expiries as scores. Never empty. */
  expiries: Collection | undefined
  /** Built on first use, in steps. */
  #byHash: Order<Hashed> | undefined
  #isHashed = false

  constructor(type: FieldsName) {
    this.type = type
    this.items = layouts[type].create()
    this.sum = sumOfScalar(type)
    this.bytes = layouts[type].emptyBytes
  }

  /** Not for lists. */
  get(field: string): Scalar | undefined {
    return (this.items as Fields | Scores | Stream).get(field)
  }

  /** Of a sorted set. */
  get order(): ScoreOrder {
    return (this.items as Scores).order
  }

  put(field: Scalar, value: Scalar | undefined): Scalar | undefined {
    const before = this.items.put(field, value)
    const fieldSum = sumOfScalar(field)
    if (before !== undefined) {
      this.sum = (this.sum - mix(fieldSum, sumOfScalar(before))) | 0
      this.bytes -= lengthOf(before)
    }
    if (value !== undefined) {
      this.sum = (this.sum + mix(fieldSum, sumOfScalar(value))) | 0
      this.bytes += lengthOf(value)
    }
    if ((before === undefined) === (value === undefined)) return before
    this.bytes += (value === undefined ? -1 : 1) * (layouts[this.type].itemBytes + lengthOf(field))
    if (value === undefined) this.#byHash?.remove(hashed(field as string))
    else this.#byHash?.add(hashed(field as string))
    return before
  }

  /** Returns the old expiry. */
  putExpiry(field: Scalar, expiresAt: Scalar | undefined): Scalar | undefined {
    const expiries = this.expiries ?? new Collection('sortedSet')
    const before = expiries.put(field, expiresAt)
    this.expiries = expiries.items.count === 0 ? undefined : expiries
    return before
  }

  /** Not for lists. */
  *fields(): Iterable<string> {
    for (const [field] of this.items.walk()) yield field as string
  }

  *byHash(): Steps<HashOrder> {
    this.#byHash ??= orderByHash([])
    const order = this.#byHash
    if (this.#isHashed) return order
    yield* eachInSteps(this.fields(), (field) => {
      const one = hashed(field)
      if (order.find(one) === undefined) order.add(one)
    })
    this.#isHashed = true
    return order
  }
}

function lengthOf(scalar: Scalar): number {
  return typeof scalar === 'string' ? scalar.length : 0
}

/** A hash, or a set, whose values are all ''. */
class Fields implements Items {
  readonly #values = new StringMap<string>()

  get count(): number {
    return this.#values.size
  }

  get(field: string): string | undefined {
    return this.#values.get(field)
  }

  put(field: string, value: string | undefined): string | undefined {
    const before = this.#values.get(field)
    if (value === undefined) this.#values.delete(field)
    else this.#values.set(field, value)
    return before
  }

  walk(): Iterable<readonly [string, string]> {
    return this.#values
  }
}

class Scores implements Items {
  readonly order: Order<Scored> = orderByScore([])
  readonly #members = new StringMap<Scored>()

  get count(): number {
    return this.#members.size
  }

  get(member: string): number | undefined {
    return this.#members.get(member)?.score
  }

  put(member: string, score: number | undefined): number | undefined {
    const before = this.#members.get(member)
    if (before !== undefined) this.order.remove(before)
    if (score === undefined) this.#members.delete(member)
    else {
      const scored = { member: before?.member ?? member, score }
      this.#members.set(member, scored)
      this.order.add(scored)
    }
    return before?.score
  }

  *walk(): Iterable<readonly [string, number]> {
    for (const [member, { score }] of this.#members) yield [member, score]
  }
}

export class Stream implements Items {
  readonly entries: Order<StreamEntry> = orderEntries()
  readonly groups: StreamGroups = new StreamGroups()
  /** Undefined until the first idempotent XADD. */
  producers: StreamProducers | undefined
  /** The fields of the stream itself, its groups and its producers. */
  readonly #others = new Fields()

  get count(): number {
    return this.entries.count + this.#others.count
  }

  get(field: string): string | undefined {
    return isEntryField(field) ? this.entries.find({ id: field, value: '' })?.value : this.#others.get(field)
  }

  put(field: string, value: string | undefined): string | undefined {
    if (!isEntryField(field)) {
      if (isProductionField(field)) this.producers ??= new StreamProducers()
      this.producers?.set(field, value)
      this.groups.set(field, value)
      return this.#others.put(field, value)
    }
    const entry = { id: field, value: value ?? '' }
    const before = this.entries.find(entry)
    if (before !== undefined) this.entries.remove(before)
    if (value !== undefined) this.entries.add(entry)
    return before?.value
  }

  *walk(): Iterable<readonly [string, string]> {
    const last = this.entries.at(this.entries.count - 1)?.id ?? ''
    for (let after = ''; after < last; ) {
      const first = this.entries.countBefore(({ id }) => id <= after)
      const page = this.entries.slice(first, first + walkedPageSize)
      for (const { id, value } of page) yield [id, value]
      after = page.at(-1)?.id ?? last
    }
    yield* this.#others.walk()
  }
}

/** Most values are strings, and `instanceof` alone is slow for these. */
export function isCollection(value: unknown): value is Collection {
  return typeof value === 'object' && value instanceof Collection
}
