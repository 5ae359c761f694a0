import { endsStep, filterInSteps, mapInSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import { formatDouble, type Reply, type ReplySink } from '../codec/index.ts'
import { slotCount } from '../structures/index.ts'
import { type Command, errors, type Refusal, typeNames } from './command.ts'
import { Glob } from './glob.ts'
import { inIntegerOrder } from './integer-sets.ts'
import type { FieldsName, Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { sliceInSteps } from './pages.ts'
import { listOf, pairsOf, ReplyList } from './reply-list.ts'
import { endWithin } from './shown-items.ts'
import { inCapitals } from './words.ts'

/** A collection up to this size is returned in one reply, as in Redis. */
const smallCountMax = 128
const keysPerStep = 128

const likelyOptions = ['COUNT', 'MATCH']

export const scanCommands: Readonly<Record<string, Command>> = {
  SCAN: {
    group: 'keyspace',
    arity: -2,
    flags: ['quick', 'allKeys'],
    needs: (args) => ({ kind: 'read', of: 'keys', names: [patternOfScan(args)], arePatterns: true }),
    run: scanKeys,
  },
  HSCAN: scanWith('hash', (keyspace, key, field) => keyspace.field(key, field) ?? ''),
  SSCAN: scanWith('set'),
  ZSCAN: scanWith('sortedSet', (keyspace, key, member) => formatDouble(keyspace.score(key, member) ?? 0)),
}

/**
 * SCAN. The cursor is the next slot, and means the same on all nodes. So a reply has whole slots, however large. A key never
 * changes its slot, so a full scan finds each key that existed throughout.
 */
function* scanKeys(keyspace: Keyspace, [cursor = '', ...args]: readonly string[]): Steps<Reply> {
  if (!isCursor(cursor)) return invalidCursor
  const options = readOptions(args)
  if ('error' in options) return options
  const { glob, type } = options
  const isWanted = (key: string): boolean =>
    glob?.matches(key) !== false &&
    (type === undefined || typeNames[keyspace.peekType(key) ?? 'string'].toLowerCase() === type)
  const found = new ReplyList()
  let slot = Number(cursor)
  let work = 0
  for (let seen = 0; slot < slotCount && seen < options.count && !found.isFull; slot++) {
    slot = keyspace.nextSlot(slot)
    if (slot === slotCount) break
    for (const keys of keyspace.keysOf(slot)) {
      seen += keys.length
      for (let at = 0; at < keys.length && !found.isFull; at++) {
        const key = keys[at] as string
        if (isWanted(key)) found.add(key)
        if (++work % keysPerStep === 0 || endsStep(1, key)) yield
      }
      if (found.isFull) break
      if (keys.length === 0) yield
    }
  }
  return found.isFull ? found.reply : [slot >= slotCount ? '0' : `${slot}`, found.reply]
}

/** Returns the record of HSCAN, SSCAN or ZSCAN. `detailOf` returns what follows each field in the reply. */
function scanWith(
  part: FieldsName,
  detailOf?: (keyspace: Keyspace, key: string, field: string) => string,
): Command {
  return {
    group: part === 'sortedSet' ? 'sortedset' : part,
    keys: [1, 1, 1],
    type: part,
    arity: -3,
    flags: ['quick'],
    *run(keyspace, [key = '', cursor = '', ...args], out) {
      if (!isCursor(cursor)) return invalidCursor
      if (keyspace.typeOf(key) === undefined) return ['0', []]
      const options = readOptions(args, part)
      if ('error' in options) return options
      if (options.type !== undefined) return errors.syntax
      if (
        part === 'hash' &&
        options.glob === undefined &&
        isWhole(keyspace, key, part, Number(cursor), options.count)
      )
        return yield* showHash(keyspace, key, options.isOnlyNames, out)
      const { fields, next } = yield* fieldsFrom(keyspace, key, part, Number(cursor), options.count)
      const { glob } = options
      const wanted =
        glob === undefined ? fields : yield* filterInSteps(fields, (field) => glob.matches(field))
      const found = yield* detailOf === undefined || options.isOnlyNames
        ? listOf(wanted, String)
        : pairsOf(wanted, (field) => detailOf(keyspace, key, field))
      return 'error' in found ? found : [next, found]
    },
  }
}

/** Whether one reply has all fields. */
function isWhole(keyspace: Keyspace, key: string, part: FieldsName, cursor: number, count: number): boolean {
  return cursor === 0 && keyspace.count(key, part) <= Math.max(count, smallCountMax)
}

function* showHash(keyspace: Keyspace, key: string, isOnlyNames: boolean, out: ReplySink): Steps<Reply> {
  out.begin('list', 2)
  out.text('0')
  out.begin('list', (isOnlyNames ? 1 : 2) * keyspace.count(key, 'hash'))
  const steps = keyspace.showFields(key, isOnlyNames ? 'names' : 'both', out)
  if (steps !== undefined) yield* steps
  return endWithin(out)
}

/**
 * Returns a page of fields and the next cursor, which is a hash. A field's hash never changes, so a full scan finds each field
 * that existed throughout.
 */
export function* fieldsFrom(
  keyspace: Keyspace,
  key: string,
  part: FieldsName,
  cursor: number,
  count: number,
): Steps<{ readonly fields: readonly string[]; readonly next: string }> {
  if (isWhole(keyspace, key, part, cursor, count)) {
    const fields = yield* mapInSteps(keyspace.fields(key, part), String)
    return { fields: part === 'set' ? inIntegerOrder(fields) : fields, next: '0' }
  }
  const order = yield* keyspace.byHash(key, part)
  const first = order.countBefore(({ hash }) => hash < cursor)
  const last = order.at(Math.min(first + count, order.count) - 1)
  // The page includes all fields with the last hash, because the next call begins after that hash.
  const end = last === undefined ? first : order.countBefore(({ hash }) => hash <= last.hash)
  return {
    fields: yield* mapInSteps(yield* stepsOf(sliceInSteps(order, first, end)), ({ field }) => field),
    next: last === undefined || end >= order.count ? '0' : `${last.hash + 1}`,
  }
}

/** Returns whether it is a number of 64 bits without a sign. Numerals of one length compare as their numbers do. */
function isCursor(text: string): boolean {
  return text === '0' || (/^[0-9]{1,20}$/.test(text) && (text.length < 20 || text <= '18446744073709551615'))
}

const invalidCursor: Reply = { error: 'ERR invalid cursor' }

interface ScanOptions {
  readonly count: number
  readonly glob: Glob | undefined
  readonly type: string | undefined
  /** NOVALUES or NOSCORES. */
  readonly isOnlyNames: boolean
}

function readOptions(options: readonly string[], part?: FieldsName): ScanOptions | Refusal {
  let [count, pattern, type]: [number, string | undefined, string | undefined] = [10, undefined, undefined]
  let isOnlyNames = false
  for (let i = 0; i < options.length; i++) {
    const name = inCapitals(options[i] as string, likelyOptions)
    if (name === 'NOVALUES' || name === 'NOSCORES') {
      const [ownPart, command] = name === 'NOVALUES' ? ['hash', 'HSCAN'] : ['sortedSet', 'ZSCAN']
      if (part !== ownPart) return { error: `ERR ${name} option can only be used in ${command}` }
      isOnlyNames = true
      continue
    }
    const value = options[++i]
    if (value === undefined) return errors.syntax
    if (name === 'COUNT') {
      const number = parseIndex(value)
      if (number === undefined) return errors.notInteger
      if (number < 1) return errors.syntax
      count = number
    } else if (name === 'MATCH') pattern = value
    else if (name === 'TYPE') type = value.toLowerCase()
    else return errors.syntax
  }
  const glob = pattern === undefined ? undefined : Glob.parse(pattern)
  return glob !== undefined && 'error' in glob ? glob : { count, glob, type, isOnlyNames }
}

/** Returns the pattern of a SCAN request, or '' if it has none. Each option has a value, and the last MATCH counts. */
function patternOfScan([, , ...options]: readonly string[]): string {
  let pattern = ''
  for (let i = 0; i < options.length; i += 2)
    if (/^match$/i.test(options[i] ?? '')) pattern = options[i + 1] ?? ''
  return pattern
}
