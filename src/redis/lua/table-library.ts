import { type Arguments, makeLibrary } from './arguments.ts'
import { joinStrings } from './bounded-strings.ts'
import type { Machine } from './machine.ts'
import { costs } from './meter.ts'
import { sort } from './sort.ts'
import { none, type Result, type Table, typeName, type Value } from './values.ts'

/** The library `table`. */
export function makeTableLibrary(machine: Machine): Table {
  return makeLibrary(machine, {
    concat,
    insert,
    remove,
    sort: (args) => machine.defer(sort(args)),
    getn: (args) => args.table(1).list.length,
    setn: () => {
      throw machine.error("'setn' is obsolete")
    },
    maxn: (args) => {
      const table = args.table(1)
      machine.meter.spend(costs.item * (table.map?.size ?? 0))
      let most = table.list.length
      for (const key of table.map?.keys() ?? []) if (typeof key === 'number' && key > most) most = key
      return most
    },
    foreach: (args) => each(args, args.table(1).entries(machine.meter)),
    foreachi: (args) => {
      const table = args.table(1)
      const { length } = table.list
      let at = 0
      return each(args, () => (++at > length ? none : [at, table.get(at)]))
    },
  })
}

function concat(args: Arguments): Result {
  const { machine } = args
  const table = args.table(1)
  const separator = args.has(2) ? args.string(2) : ''
  const [first, last] = [args.integer(3, 1), args.integer(4, table.list.length)]
  const parts: string[] = []
  for (let at = first; at <= last; at++) {
    const value = table.get(at)
    const text = machine.stringOf(value)
    if (text === undefined)
      throw machine.error(`invalid value (${typeName(value)}) at index ${at} in table for 'concat'`)
    parts.push(text)
    machine.meter.spend(costs.item)
  }
  return joinStrings(machine, parts, separator)
}

function insert(args: Arguments): Result {
  const { machine } = args
  const table = args.table(1)
  const { list } = table
  if (args.values.length < 2 || args.values.length > 3)
    throw machine.error("wrong number of arguments to 'insert'")
  const at = args.values.length === 2 ? list.length + 1 : args.integer(2)
  const value = args.value(args.values.length)
  if (at >= 1 && at <= list.length && !table.isReadonly) {
    machine.meter.spend(list.length - at)
    list.splice(at - 1, 0, value)
    // The last element is set again through `set`, because the longer list may now reach a key in the hash part.
    const last = list.pop()
    table.set(list.length + 1, last)
  } else {
    for (let i = list.length + 1; i > at; i--) {
      machine.setRaw(table, i, table.get(i - 1))
    }
    machine.setRaw(table, at, value)
  }
  return none
}

function remove(args: Arguments): Result {
  const { machine } = args
  const table = args.table(1)
  const { list } = table
  const at = args.integer(2, list.length)
  if (at < 1 || at > list.length) return none
  // This write changes nothing, but fails for a read-only table.
  machine.setRaw(table, list.length, list.at(-1))
  if (at === list.length) {
    const last = list.at(-1)
    table.set(at, undefined)
    return last
  }
  machine.meter.spend(list.length - at)
  return list.splice(at - 1, 1)
}

/** Calls a function for each entry until it returns something. */
function each(args: Arguments, next: () => readonly Value[]): Result {
  const [{ machine }, callee] = [args, args.function(2)]
  for (let entry = next(); entry[0] !== undefined; entry = next()) {
    const result = machine.first(machine.call(callee, '', entry))
    if (result !== undefined) return result
  }
  return none
}
