import type { Text } from '../../base/util/index.ts'
import type { Cells, Dropped } from '../cells/index.ts'
import type { FieldsName } from '../commands/index.ts'
import type { Owner, PieceItems } from '../pieces/index.ts'
import type { HashOrder, ScoreOrder } from '../structures/index.ts'
import type { Input, Scalar } from './effects.ts'
import { Fields } from './fields.ts'
import { List } from './list.ts'
import { Scores } from './scores.ts'
import { Stream } from './stream.ts'
import { mix, sumOfScalar, TextSummer } from './sums.ts'

/** The items of a collection. Each type of collection has its own implementation. */
interface Items extends Dropped {
  readonly count: number
  /** Sets the value of an item, or removes the item if `value` is undefined. Returns the old value. */
  put(field: Input, value: Input | undefined): Scalar | undefined
  /** The items may change meanwhile. Every item that stays is visited. */
  walk(): Iterable<readonly [field: Scalar, value: Scalar]>
}

interface Layout {
  readonly create: (owner: Owner) => Items
  /** The heap that an empty collection takes. */
  readonly emptyBytes: number
}

const layouts: Readonly<Record<FieldsName, Layout>> = {
  hash: { create: (owner) => new Fields(owner, 'text', 'of arrival'), emptyBytes: 190 },
  set: { create: (owner) => new Fields(owner, 'none', 'of arrival'), emptyBytes: 190 },
  sortedSet: { create: (owner) => new Scores(owner), emptyBytes: 290 },
  list: { create: (owner) => new List(owner), emptyBytes: 160 },
  stream: { create: (owner) => new Stream(owner), emptyBytes: 360 },
  json: { create: (owner) => new Fields(owner, 'text'), emptyBytes: 190 },
}

const summer = new TextSummer()

export function isFieldsName(name: Scalar | undefined): name is FieldsName {
  return typeof name === 'string' && Object.hasOwn(layouts, name)
}

/** A value whose items are in packed pieces, and the totals over them. Its cells must be freed with `freeSome`. */
export class Collection implements Owner, Dropped {
  readonly type: FieldsName
  readonly cells: Cells
  readonly items: Items
  /** The collection's term of the checksum. */
  sum: number
  /** The collection's memory, without that of `expiries`. It also depends on the order of past changes. */
  bytes: number
  /** The fields of a hash that have a TTL, as a sorted set with their expiries as scores. Undefined instead of empty. */
  expiries: Collection | undefined

  constructor(type: FieldsName, cells: Cells) {
    this.type = type
    this.cells = cells
    this.sum = sumOfScalar(type)
    this.bytes = layouts[type].emptyBytes
    this.items = layouts[type].create(this)
  }

  /** Returns the value of a field. The collection must not be a list. */
  get(field: Text): Scalar | undefined {
    return (this.items as Fields | Scores | Stream).get(field)
  }

  /** Whether a field exists, without copying its value. The collection must not be a list. */
  has(field: Text): boolean {
    return (this.items as Fields | Scores | Stream).has(field)
  }

  /** Returns the names of the fields or members. The collection must not be a list. */
  fields(): Iterable<string> {
    return (this.items as Fields | Scores | Stream).fields()
  }

  /** The fields in hash order. The collection must be a hash, a set or a sorted set. */
  get byHash(): HashOrder {
    return (this.items as Fields | Scores).byHash
  }

  /** The members by score. The collection must be a sorted set. */
  get order(): ScoreOrder {
    return (this.items as Scores).order
  }

  put(field: Input, value: Input | undefined): Scalar | undefined {
    const before = this.items.put(field, value)
    const fieldSum = sumOfScalar(field)
    if (before !== undefined) this.sum = (this.sum - mix(fieldSum, sumOfScalar(before))) | 0
    if (value !== undefined) this.sum = (this.sum + mix(fieldSum, sumOfScalar(value))) | 0
    return before
  }

  /** Removes entries from the front of a stream, like `Entries.removeFirst`, and updates the checksum. */
  removeFirstEntries(takes: (entry: PieceItems) => boolean): number {
    return (this.items as Stream).entries.removeFirst((entry) => {
      if (!takes(entry)) return false
      entry.showName(summer)
      const idSum = summer.sum
      entry.showValue(summer)
      this.sum = (this.sum - mix(idSum, summer.sum)) | 0
      return true
    })
  }

  /** Sets the expiry of a hash's field, or removes it if `expiresAt` is undefined. Returns the old expiry. */
  putExpiry(field: Input, expiresAt: Input | undefined): Scalar | undefined {
    const expiries = this.expiries ?? new Collection('sortedSet', this.cells)
    const before = expiries.put(field, expiresAt)
    // An empty sorted set has no cells, so it can be dropped without `freeSome`.
    this.expiries = expiries.items.count === 0 ? undefined : expiries
    return before
  }

  /** Frees a batch of cells, and returns false if none is left. The collection is then empty, so a paused `walk` ends. */
  freeSome(): boolean {
    return this.items.freeSome() || (this.expiries?.freeSome() ?? false)
  }
}
