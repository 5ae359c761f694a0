import type { Cells, Dropped } from '../cells/index.ts'
import type { FieldsName } from '../commands/index.ts'
import type { Owner, PieceItems } from '../pieces/index.ts'
import type { HashOrder, ScoreOrder } from '../structures/index.ts'
import type { Scalar } from './effects.ts'
import { Fields } from './fields.ts'
import { List } from './list.ts'
import { Scores } from './scores.ts'
import { Stream } from './stream.ts'
import { mix, sumOfScalar, TextSummer } from './sums.ts'

/** The container of one type. */
interface Items extends Dropped {
  readonly count: number
  /** Undefined removes the item. Returns the old value. */
  put(field: Scalar, value: Scalar | undefined): Scalar | undefined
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
  /** Its term of the checksum. */
  sum: number
  /** Its memory, without that of `expiries`. It also depends on the order of past changes. */
  bytes: number
  /** The fields of a hash that have a TTL: a sorted set with their expiries as scores. Never empty. */
  expiries: Collection | undefined

  constructor(type: FieldsName, cells: Cells) {
    this.type = type
    this.cells = cells
    this.sum = sumOfScalar(type)
    this.bytes = layouts[type].emptyBytes
    this.items = layouts[type].create(this)
  }

  /** Not for lists. */
  get(field: string): Scalar | undefined {
    return (this.items as Fields | Scores | Stream).get(field)
  }

  /** Not for lists. It does not copy the value. */
  has(field: string): boolean {
    return (this.items as Fields | Scores | Stream).has(field)
  }

  /** Not for lists. */
  fields(): Iterable<string> {
    return (this.items as Fields | Scores | Stream).fields()
  }

  /** Of a hash, a set or a sorted set. */
  get byHash(): HashOrder {
    return (this.items as Fields | Scores).byHash
  }

  /** Of a sorted set. */
  get order(): ScoreOrder {
    return (this.items as Scores).order
  }

  put(field: Scalar, value: Scalar | undefined): Scalar | undefined {
    const before = this.items.put(field, value)
    const fieldSum = sumOfScalar(field)
    if (before !== undefined) this.sum = (this.sum - mix(fieldSum, sumOfScalar(before))) | 0
    if (value !== undefined) this.sum = (this.sum + mix(fieldSum, sumOfScalar(value))) | 0
    return before
  }

  /** Of a stream. See `Entries.removeFirst`. */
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

  /** Returns the old expiry. */
  putExpiry(field: Scalar, expiresAt: Scalar | undefined): Scalar | undefined {
    const expiries = this.expiries ?? new Collection('sortedSet', this.cells)
    const before = expiries.put(field, expiresAt)
    // An empty sorted set has no cells.
    this.expiries = expiries.items.count === 0 ? undefined : expiries
    return before
  }

  /** Afterwards it is empty, so a paused `walk` ends. */
  freeSome(): boolean {
    return this.items.freeSome() || (this.expiries?.freeSome() ?? false)
  }
}
