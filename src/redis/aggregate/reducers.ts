// The reducers of GROUPBY. Each reads its arguments once, and then makes one accumulator for each group.
import type { SeededRandom, Steps } from '../../base/util/index.ts'
import type { Value } from './contract.ts'
import { IdentityMap } from './identity-map.ts'
import { type Budget, refused, shown } from './limits.ts'
import { orderBy, type SortSlot, sort, TopRows } from './sorting.ts'
import type { Reduction } from './step-parser.ts'
import { compareValues, identityOf, numberOf, operandOf, sizeOf, sizeOfRow, type Values } from './values.ts'
import { keywordOf, type SortKey, Words, withoutAt } from './words.ts'

export interface Accumulator {
  /** May return steps, which the caller runs before it adds another row. */
  add(values: Values): Steps<void> | void
  result(): Value | Steps<Value>
}

export type Reducer = () => Accumulator

/** What a reducer needs from the pipeline before its GROUPBY. */
export interface Context {
  /** Returns the slot of a property, or undefined if there is no such property. */
  readonly slotOf: (name: string) => number | undefined
  readonly allSlots: () => (readonly [name: string, slot: number])[]
  readonly budget: Budget
  readonly random: SeededRandom
}

const sampleSizeMax = 1_000
/** The memory of an empty `IdentityMap`. */
const mapBytes = 300

const planners = new Map<string, (args: Arguments) => Reducer>([
  ['COUNT', count],
  ['COUNT_DISTINCT', (args) => distinct(args, false)],
  // The exact count is within any promised error, and does not depend on a hash function.
  ['COUNT_DISTINCTISH', (args) => distinct(args, false)],
  ['TOLIST', (args) => distinct(args, true)],
  ['SUM', (args) => total(args, (sum) => sum)],
  ['AVG', (args) => total(args, (sum, count) => sum / count)],
  ['MIN', (args) => extreme(args, 1)],
  ['MAX', (args) => extreme(args, -1)],
  ['STDDEV', deviation],
  ['QUANTILE', quantile],
  ['FIRST_VALUE', firstValue],
  ['RANDOM_SAMPLE', randomSample],
  ['COLLECT', collect],
])

/** Throws `Refused`. */
export function planReducer({ reducer: name, args }: Reduction, context: Context): Reducer {
  const plan = planners.get(keywordOf(name))
  if (plan === undefined) throw refused(`No such reducer: ${shown(name)}`)
  const words = new Words(args)
  const missing = `Missing arguments for ${keywordOf(name)}`
  const slotOf = (property: string): number => {
    const slot = context.slotOf(property)
    if (slot === undefined)
      throw refused(`Property \`${shown(property)}\` not present in document or pipeline`)
    return slot
  }
  const reducer = plan({
    ...context,
    words,
    missing,
    slotOf,
    nextSlot: () => slotOf(words.property(missing)),
  })
  if (!words.isAtEnd())
    throw refused(`Unknown argument \`${shown(words.next(missing))}\` for ${keywordOf(name)}`)
  return reducer
}

interface Arguments extends Context {
  readonly words: Words
  /** The error for too few arguments. */
  readonly missing: string
  readonly slotOf: (name: string) => number
  readonly nextSlot: () => number
}

function count({ words }: Arguments): Reducer {
  if (!words.isAtEnd()) throw refused('Count accepts 0 values only')
  return () => {
    let count = 0
    return {
      add() {
        count++
      },
      result: () => count,
    }
  }
}

/** Gives the distinct values in the order of their first rows, or their count. */
function distinct({ nextSlot, budget }: Arguments, isListed: boolean): Reducer {
  const slot = nextSlot()
  return () => {
    budget.hold(mapBytes)
    const seen = new IdentityMap<true>(budget)
    const list: Value[] = []
    return {
      add(values) {
        const value = values[slot]
        if (value === undefined || value === null) return
        const identity = identityOf(value, budget)
        if (seen.get(identity) !== undefined) return
        seen.add(identity, true)
        if (!isListed) return
        budget.hold(sizeOf(value))
        list.push(value)
      },
      result: () => (isListed ? list : seen.size),
    }
  }
}

function total({ nextSlot }: Arguments, resultOf: (sum: number, count: number) => number): Reducer {
  const slot = nextSlot()
  return () => {
    let [sum, count] = [0, 0]
    return {
      add(values) {
        const number = numberOf(values[slot])
        if (number === undefined) return
        sum += number
        count++
      },
      result: () => (count === 0 ? Number.NaN : resultOf(sum, count)),
    }
  }
}

/** Gives the least or greatest number. Other values count only in a group that has no number. */
function extreme({ nextSlot, budget }: Arguments, sign: 1 | -1): Reducer {
  const slot = nextSlot()
  return () => {
    let best: Value = null
    return {
      add(values) {
        const value = numberOf(values[slot]) ?? operandOf(values[slot]) ?? null
        if (value === null || Number.isNaN(value)) return
        const isNumber = typeof value === 'number'
        const isComparable = best !== null && isNumber === (typeof best === 'number')
        if (!(isComparable ? sign * compareValues(value, best, budget) < 0 : isNumber || best === null))
          return
        budget.hold(sizeOf(value) - sizeOf(best))
        best = value
      },
      result: () => best,
    }
  }
}

/** Gives the standard deviation of a sample, by Welford's method. */
function deviation({ nextSlot }: Arguments): Reducer {
  const slot = nextSlot()
  return () => {
    let [count, mean, squares] = [0, 0, 0]
    return {
      add(values) {
        const number = numberOf(values[slot])
        if (number === undefined) return
        const difference = number - mean
        mean += difference / ++count
        squares += difference * (number - mean)
      },
      result: () => (count < 2 ? 0 : Math.sqrt(squares / (count - 1))),
    }
  }
}

/** Gives the exact quantile by the nearest rank. */
function quantile({ words, missing, nextSlot, budget }: Arguments): Reducer {
  const slot = nextSlot()
  const share = numberOf(words.next(missing)) ?? Number.NaN
  if (!(share >= 0 && share <= 1)) throw refused('Percentage must be between 0.0 and 1.0')
  // A third argument is the resolution of Redis' estimate, which an exact result does not need.
  if (!words.isAtEnd()) words.count('Invalid resolution')
  return () => {
    const numbers: number[] = []
    return {
      add(values) {
        const number = numberOf(values[slot])
        if (number === undefined || Number.isNaN(number)) return
        budget.hold(sizeOf(number))
        numbers.push(number)
      },
      *result() {
        const sorted = yield* sort(numbers, Number, () => 0, budget)
        return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN
      },
    }
  }
}

function firstValue(args: Arguments): Reducer {
  const { words, budget } = args
  const slot = args.nextSlot()
  const hasOrder = words.take('BY')
  if (hasOrder && words.isAtEnd()) throw refused(args.missing)
  const order = orderBy(hasOrder ? sortSlotsOf(words.sortKeys(false), args) : [], budget)
  return () => {
    let first: Values | undefined
    return {
      add(values) {
        if (first !== undefined && order(values, first) >= 0) return
        budget.hold(sizeOfRow(values) - (first === undefined ? 0 : sizeOfRow(first)))
        budget.pace(values.length)
        first = values
      },
      result: () => first?.[slot] ?? null,
    }
  }
}

/** Gives a uniform sample, by reservoir sampling. */
function randomSample({ words, nextSlot, budget, random }: Arguments): Reducer {
  const slot = nextSlot()
  const size = words.count('Bad arguments for RANDOM_SAMPLE: Expected the size of the sample')
  if (size > sampleSizeMax) throw refused(`Sample size too large: the limit is ${sampleSizeMax}`)
  return () => {
    const sample: Value[] = []
    let count = 0
    return {
      add(values) {
        const value = values[slot]
        if (value === undefined) return
        const place = ++count <= size ? count - 1 : random.between(0, count)
        if (place >= size) return
        budget.hold(sizeOf(value) - (count <= size ? 0 : sizeOf(sample[place])))
        sample[place] = value
      },
      result: () => sample,
    }
  }
}

/** `COLLECT FIELDS ( * | count { property } ) [ DISTINCT ] [ SORTBY count { key } ] [ LIMIT offset count ]` */
function collect(args: Arguments): Reducer {
  const { words, budget } = args
  let names: string[] | undefined
  let keys: SortKey[] = []
  let [isDistinct, offset, end] = [false, 0, Number.POSITIVE_INFINITY]
  for (;;) {
    if (words.take('FIELDS')) names = words.take('*') ? ['*'] : words.counted('FIELDS')
    else if (words.take('DISTINCT')) isDistinct = true
    else if (words.take('SORTBY')) keys = new Words(words.counted('SORTBY')).sortKeys(true)
    else if (words.take('LIMIT')) {
      offset = words.count('LIMIT needs two numeric arguments')
      end = offset + words.count('LIMIT needs two numeric arguments')
    } else break
  }
  if (names === undefined || names.length === 0) throw refused('COLLECT needs FIELDS')
  const fields = names.includes('*')
    ? args.allSlots()
    : [...new Set(names.map(withoutAt))].map((name) => [name, args.slotOf(name)] as const)
  const order = orderBy(sortSlotsOf(keys, args), budget)
  const entryOf = (values: Values): Value[] => {
    budget.pace(4 * fields.length)
    return fields.flatMap(([name, slot]) => (values[slot] === undefined ? [] : [name, values[slot]]))
  }
  return () => {
    budget.hold(mapBytes)
    // A later row may replace an equal one anywhere in the order, so DISTINCT drops no row before the end.
    const top = new TopRows<{ values: Values }>(order, isDistinct ? Number.POSITIVE_INFINITY : end, budget)
    const seen = isDistinct ? new IdentityMap<{ values: Values }>(budget) : undefined
    return {
      add(values) {
        const row = { values }
        budget.pace(values.length)
        if (seen === undefined) return top.add(row)
        const identity = identityOf(entryOf(values), budget)
        const equal = seen.get(identity)
        if (equal === undefined) {
          seen.add(identity, row)
          return top.add(row)
        }
        if (order(values, equal.values) >= 0) return undefined
        budget.hold(sizeOfRow(values) - sizeOfRow(equal.values))
        equal.values = values
        return undefined
      },
      *result() {
        const rows = yield* top.finish()
        const entries: Value[] = []
        for (let at = offset; at < Math.min(end, rows.length); at++) {
          const entry = { map: entryOf(rows[at]?.values ?? []) }
          budget.hold(sizeOf(entry))
          entries.push(entry)
          if (budget.takePause()) yield
        }
        return entries
      },
    }
  }
}

function sortSlotsOf(keys: readonly SortKey[], { slotOf }: Arguments): SortSlot[] {
  return keys.map(({ name, isDescending }) => ({ slot: slotOf(name), isDescending }))
}
