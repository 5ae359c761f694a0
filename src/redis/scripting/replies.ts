import { assert } from '../../base/util/index.ts'
import { formatDouble, ok, type Reply } from '../codec/index.ts'
import { aborted, costs, type Machine, type Meter, Table, toInteger, type Value } from '../lua/index.ts'

/** The nesting limit of tables in a reply. */
const levelMax = 100
/** About the nesting at which Redis puts an error into the reply. */
const redisLevelMax = 8_000
/** The largest reply of a script: no client may have more unread. A small table can hold one long string many times. */
const replyBytesMax = 32 * 1024 * 1024
/** The steps that one element of a reply costs, here and in the codec, and its least size on the wire. */
const elementSteps = 100
const elementBytesMin = 3

/** Converts a reply to a Lua value. `version` is the RESP version that the script has chosen. */
export function valueFromReply(machine: Machine, reply: Reply, version: 2 | 3): Value {
  machine.meter.spend(costs.item)
  if (typeof reply === 'string') {
    machine.meter.expect(reply.length)
    // Charging for the size also bounds the replies that the history of a first run holds.
    machine.meter.copy(reply.length)
  }
  if (typeof reply === 'string' || typeof reply === 'number') return reply
  if (typeof reply === 'bigint') return Number(reply)
  const missing = version === 2 ? false : undefined
  if (reply === null) return missing
  if (reply === ok) return tableWith('ok', 'OK')
  if (isList(reply)) return listFrom(machine, reply, version)
  if ('status' in reply) return tableWith('ok', reply.status)
  if ('error' in reply) return tableWith('err', reply.error)
  if ('noList' in reply) return missing
  assert(!('encoded' in reply || 'chunks' in reply), 'a script runs where its commands do')
  if ('push' in reply) return listFrom(machine, reply.push, version)
  if ('named' in reply)
    return valueFromReply(machine, version === 2 ? listsOf(reply.named) : { map: reply.named }, version)
  if (version === 3) return typedFrom(machine, reply)
  if ('double' in reply) return formatDouble(reply.double)
  if ('boolean' in reply) return Number(reply.boolean)
  if ('verbatim' in reply) return reply.verbatim
  if ('bigNumber' in reply) return reply.bigNumber
  return listFrom(machine, 'map' in reply ? reply.map : 'set' in reply ? reply.set : reply.pairs, version)
}

type Typed = Exclude<
  Reply,
  | { encoded: string }
  | { chunks: unknown }
  | string
  | number
  | bigint
  | null
  | readonly Reply[]
  | { status: string }
  | { error: string }
  | { push: unknown }
  | { named: unknown }
  | { noList: true }
>

/** In RESP3, a type that Lua lacks becomes a table whose only key names the type. */
function typedFrom(machine: Machine, reply: Typed): Value {
  if ('double' in reply) return tableWith('double', reply.double)
  if ('boolean' in reply) return reply.boolean
  if ('bigNumber' in reply) return tableWith('big_number', reply.bigNumber)
  if ('verbatim' in reply) {
    const text = tableWith('string', reply.verbatim)
    text.set('format', reply.format ?? 'txt')
    return tableWith('verbatim_string', text)
  }
  const table = new Table()
  if ('set' in reply) {
    for (const member of reply.set) machine.setRaw(table, valueFromReply(machine, member, 3), true)
    return tableWith('set', table)
  }
  const items: readonly Reply[] = 'map' in reply ? reply.map : reply.pairs
  for (let i = 0; i < items.length; i += 2) {
    const [key, value] = [items[i] as Reply, items[i + 1] as Reply]
    if ('pairs' in reply) table.set(i / 2 + 1, listFrom(machine, [key, value], 3))
    else machine.setRaw(table, valueFromReply(machine, key, 3), valueFromReply(machine, value, 3))
  }
  return 'pairs' in reply ? table : tableWith('map', table)
}

function listsOf(items: readonly Reply[]): readonly Reply[] {
  return items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1] as Reply]] : []))
}

function isList(reply: Reply): reply is readonly Reply[] {
  return Array.isArray(reply)
}

function listFrom(machine: Machine, items: readonly Reply[], version: 2 | 3): Table {
  return new Table(items.map((item) => valueFromReply(machine, item, version)))
}

function tableWith(key: string, value: Value): Table {
  const table = new Table()
  table.set(key, value)
  return table
}

/** Converts a script's result to a reply. Errors: `LimitError`, also for a cyclic table. */
export function replyFromValue(meter: Meter, result: Value, version: 2 | 3): Reply {
  return new ReplyBuilder(meter, result, version).convert(result, 0)
}

class ReplyBuilder {
  readonly #meter: Meter
  readonly #version: 2 | 3
  readonly #result: Value
  #bytes = 0
  #isEndless = false

  constructor(meter: Meter, result: Value, version: 2 | 3) {
    this.#meter = meter
    this.#result = result
    this.#version = version
  }

  convert(value: Value, level: number): Reply {
    if (typeof value === 'string') return this.#counted(value)
    this.#counted('')
    if (typeof value === 'number') return integerFrom(value)
    if (typeof value === 'boolean') return this.#version === 3 ? { boolean: value } : value ? 1 : null
    if (!(value instanceof Table)) return null
    if (level > levelMax) return this.#tooDeep()
    const special = value.map && this.#special(value, level)
    if (special !== undefined) return special
    const items: Reply[] = []
    // As in Redis, an array ends at its first nil.
    for (const item of value.list) {
      if (item === undefined) break
      items.push(this.convert(item, level + 1))
    }
    return items
  }

  /**
   * Handles a reply that is nested too deeply. If Redis would refuse it too, as for a table that contains itself, it returns the
   * error of Redis. Otherwise it throws a `LimitError`.
   */
  #tooDeep(): Reply {
    this.#isEndless ||= isEndless(this.#meter, this.#result)
    if (!this.#isEndless) throw aborted('its reply is nested too deeply')
    return { error: 'ERR reached lua stack limit' }
  }

  /** Returns the reply for a table whose key names a type, such as `ok` or `map`. Undefined for any other table. */
  #special(table: Table, level: number): Reply | undefined {
    const scalar = scalarFrom(table, (text) => this.#counted(text))
    if (scalar !== undefined) return scalar
    const inner = (item: Value): Reply => this.convert(item, level + 1)
    const [map, set] = [table.get('map'), table.get('set')]
    if (map instanceof Table) return { map: entriesOf(this.#meter, map).flatMap((entry) => entry.map(inner)) }
    return set instanceof Table
      ? { set: entriesOf(this.#meter, set).map(([member]) => inner(member)) }
      : undefined
  }

  #counted(text: string): string {
    this.#bytes += text.length + elementBytesMin
    if (this.#bytes > replyBytesMax) throw aborted('its reply has more than 32 MiB')
    this.#meter.spend(elementSteps + text.length)
    return text
  }
}

/** The reply that a table such as `{ok = 'OK'}` stands for. */
function scalarFrom(table: Table, counted: (text: string) => string): Reply | undefined {
  const [error, status, double, number, text] = ['err', 'ok', 'double', 'big_number', 'verbatim_string'].map(
    (name) => table.get(name),
  )
  if (typeof error === 'string') return { error: counted(error).replace(/^-/, '') }
  if (typeof status === 'string') return { status: counted(status) }
  if (typeof double === 'number') return { double }
  if (typeof number === 'string') return { bigNumber: counted(number) }
  const [verbatim, format] = text instanceof Table ? [text.get('string'), text.get('format')] : []
  return typeof verbatim === 'string' && typeof format === 'string'
    ? { verbatim: counted(verbatim), format }
    : undefined
}

/** Returns a number as an integer reply, truncated towards zero. */
function integerFrom(number: number): Reply {
  const whole = Math.trunc(number)
  return Number.isSafeInteger(whole) ? whole || 0 : toInteger(number)
}

function entriesOf(meter: Meter, table: Table): readonly (readonly Value[])[] {
  const entries: (readonly Value[])[] = []
  const next = table.entries(meter)
  for (let entry = next(); entry[0] !== undefined; entry = next()) entries.push(entry)
  return entries
}

/** Returns whether the tables of a reply are nested more deeply than Redis allows. */
function isEndless(meter: Meter, result: Value): boolean {
  let values: readonly Value[] = [result]
  for (let level = 0; level < redisLevelMax && values.length > 0; level++) {
    const tables = new Set(values.filter((value) => value instanceof Table))
    values = [...tables].flatMap((table) => {
      meter.spend(elementSteps * (1 + table.list.length))
      const named = table.get('map') ?? table.get('set')
      return named instanceof Table ? entriesOf(meter, named).flat() : table.list
    })
  }
  return values.length > 0
}
