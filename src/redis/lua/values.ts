import { costs, type Meter } from './meter.ts'

/** A value of Lua: nil is undefined, and each character of a string is a byte. */
export type Value = undefined | boolean | number | string | Table | LuaFunction | Userdata

/** A function's result: one value as it is, any other number of them as a list. */
export type Result = Value | readonly Value[]

export type LuaFunction = (...values: Value[]) => Result

/** A value of the host, which scripts can only pass on and compare: `cjson.null`, or a coroutine. */
export class Userdata {
  readonly type: 'userdata' | 'thread'

  constructor(type: 'userdata' | 'thread') {
    this.type = type
  }
}

/** An error that a script can catch. */
export class LuaError {
  readonly value: Value
  /** Where the error was raised, such as `user_script:1`. */
  readonly location: string
  /** Whether this is a stack overflow. */
  isOverflow = false

  constructor(value: Value, location: string) {
    this.value = value
    this.location = location
  }
}

/** No value at all, which is not the same as one nil. */
export const none: readonly Value[] = []

interface Cursor {
  readonly key: Value
  readonly rest: IterableIterator<[Value, Value]>
}

/** How many traversals of one table with `next` can continue at a time after their key was removed. */
const cursorCountMax = 4

export class Table {
  /** The array part: the values of the keys 1, 2 and so on. The last is never nil, and `map` lacks the key after it. */
  readonly list: Value[]
  map: Map<Value, Value> | undefined
  metatable: Table | undefined
  isReadonly = false
  /** The positions of the last calls of `next` in `map`, the newest last. */
  #cursors: Cursor[] | undefined
  /** The greatest length of `list` before it shrank. */
  #formerLength = 0

  /** The table takes ownership of `list`. */
  constructor(list: Value[] = []) {
    this.list = list
    this.#trim()
  }

  /** The table constructor `{...}`. If the last value is nil, Lua finds the length by bisection, and may stop at a gap. */
  static constructed(list: Value[]): Table {
    return list.length === 0 || list[list.length - 1] !== undefined ? new Table(list) : Table.#bisected(list)
  }

  static #bisected(list: Value[]): Table {
    let [low, high] = [0, list.length]
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (list[middle - 1] === undefined) high = middle
      else low = middle
    }
    const rest = list.splice(low)
    const table = new Table(list)
    for (const [at, value] of rest.entries()) table.set(low + at + 1, value)
    return table
  }

  /** Returns the value of a key, ignoring the metatable. */
  get(key: Value): Value {
    if (typeof key === 'number') {
      const { list } = this
      if (key > 0 && key <= list.length && key % 1 === 0) return list[key - 1]
    }
    return this.map?.get(key)
  }

  /** Sets the value of a key, ignoring the metatable. The key must be neither nil nor NaN. */
  set(key: Value, value: Value): void {
    const { list } = this
    if (typeof key === 'number' && key > 0 && key <= list.length + 1 && key % 1 === 0) {
      if (key <= list.length) {
        list[key - 1] = value
        if (value === undefined && key === list.length) {
          this.#formerLength = Math.max(this.#formerLength, key)
          this.#trim()
        }
      } else if (value !== undefined) {
        list.push(value)
        if (this.map !== undefined && this.map.size > 0) this.#moveToList(this.map)
      }
      return
    }
    if (value === undefined) this.map?.delete(key)
    else {
      this.map ??= new Map()
      // A new key ends all traversals, as in Lua. A cursor could still name this key from an earlier position in the map.
      if (this.#cursors !== undefined && !this.map.has(key)) this.#cursors = undefined
      this.map.set(key, value)
    }
  }

  #moveToList(map: Map<Value, Value>): void {
    const { list } = this
    for (;;) {
      const next = map.get(list.length + 1)
      if (next === undefined) return
      map.delete(list.length + 1)
      list.push(next)
    }
  }

  #trim(): void {
    const { list } = this
    while (list.length > 0 && list[list.length - 1] === undefined) list.pop()
  }

  /** An iterator over the keys and values. Keys may be set to nil meanwhile. */
  entries(meter: Meter): () => readonly Value[] {
    let index = 0
    let rest: IterableIterator<[Value, Value]> | undefined
    return () => {
      const { list } = this
      while (index < list.length) {
        meter.spend(costs.field)
        const value = list[index++]
        if (value !== undefined) return [index, value]
      }
      meter.spend(costs.item)
      rest ??= this.#walk(meter)
      return rest?.next().value ?? none
    }
  }

  /**
   * The entry after `key`, none at the end, or undefined if there is no such key. The key may have been set to nil since `after`
   * returned it.
   */
  after(key: Value, meter: Meter): readonly Value[] | undefined {
    const { list } = this
    const at = this.#cursors?.findLastIndex((cursor) => cursor.key === key) ?? -1
    if (at >= 0) return this.#advance(this.#cursors?.splice(at, 1)[0]?.rest)
    if (this.map?.has(key) === true) {
      const rest = this.#walk(meter)
      while (rest?.next().value?.[0] !== key) meter.spend(costs.item)
      return this.#advance(rest)
    }
    const end = Math.max(list.length, this.#formerLength)
    if (key !== undefined && !(typeof key === 'number' && key > 0 && key <= end && key % 1 === 0))
      return undefined
    for (let index = key ?? 0; index < list.length; index++) {
      if (list[index] !== undefined) return [index + 1, list[index]]
      meter.spend(costs.field)
    }
    return this.#advance(this.#walk(meter))
  }

  #advance(rest: Cursor['rest'] | undefined): readonly Value[] {
    const found = rest?.next().value
    if (rest === undefined || found === undefined) return none
    this.#cursors ??= []
    if (this.#cursors.push({ key: found[0], rest }) > cursorCountMax) this.#cursors.shift()
    return found
  }

  /**
   * Starts an iteration of `map`.
   * V8 passes over deleted entries uncounted, up to as many as the map has, so the meter expects that.
   */
  #walk(meter: Meter): IterableIterator<[Value, Value]> | undefined {
    meter.expect(this.map?.size ?? 0)
    return this.map?.entries()
  }
}

/** The name of the type, as `type` returns it. */
export function typeName(value: Value): string {
  if (value === undefined) return 'nil'
  if (value instanceof Table) return 'table'
  return value instanceof Userdata ? value.type : typeof value
}
