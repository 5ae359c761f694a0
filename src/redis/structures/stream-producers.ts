import { StringMap } from '../../base/util/index.ts'
import { Order } from './order.ts'

/** An idempotent id of XADD that a stream remembers. */
export interface Production {
  /** The field of the stream that stores it. */
  readonly field: string
  /** A number that rises with each idempotent id that the stream records. */
  readonly sequence: number
  readonly atMs: number
  /** The id of its entry. */
  readonly id: string
}

const redisDigestSize = 16
const fieldStart = /^I([0-9]{1,8}) /
const valuePattern = /^([0-9]{1,16}) ([0-9]{1,16}) ((?:[a-t][0-9]{1,20}){2})$/

export function productionField(producer: string, idempotentId: string): string {
  return `I${producer.length} ${producer}${idempotentId}`
}

export function idempotentIdOf({ field }: Production, producer: string): string {
  return field.slice(productionField(producer, '').length)
}

export function isProductionField(field: string): boolean {
  return field.startsWith('I')
}

export function encodeProduction({ sequence, atMs, id }: Omit<Production, 'field'>): string {
  return `${sequence} ${atMs} ${id}`
}

/** An index of the idempotent ids of a stream, the oldest first. Their fields arrive in any order. */
export class StreamProducers {
  readonly all: Order<Production> = newOrder()
  readonly byField: StringMap<Production> = new StringMap()
  readonly byProducer: StringMap<Order<Production>> = new StringMap()
  /** Whether any id so far had the size of the digests that IDMPAUTO makes in Redis, so it may have come from there. */
  mayHaveRedisDigests = false

  /** `value` is undefined if the field was removed. */
  set(field: string, value: string | undefined): void {
    const [start, length] = fieldStart.exec(field) ?? []
    if (start === undefined) return
    const producer = field.slice(start.length, start.length + Number(length))
    const own = this.byProducer.get(producer) ?? newOrder()
    const before = this.byField.get(field)
    if (before !== undefined) {
      this.byField.delete(field)
      for (const order of [this.all, own]) order.remove(before)
    }
    const [, sequence, atMs, id] = valuePattern.exec(value ?? '') ?? []
    if (id !== undefined) {
      const production = { field, sequence: Number(sequence), atMs: Number(atMs), id }
      this.byField.set(field, production)
      this.mayHaveRedisDigests ||= field.length - start.length - producer.length === redisDigestSize
      for (const order of [this.all, own]) order.add(production)
    }
    if (own.count === 0) this.byProducer.delete(producer)
    else this.byProducer.set(producer, own)
  }
}

function newOrder(): Order<Production> {
  return new Order<Production>(
    (one, other) =>
      one.sequence - other.sequence || (one.field < other.field ? -1 : Number(one.field > other.field)),
    [],
  )
}
