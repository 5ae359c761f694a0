import { isSteps, type Steps } from '../../base/util/index.ts'
import type { Value } from './contract.ts'
import { IdentityMap } from './identity-map.ts'
import { type Budget, refused } from './limits.ts'
import type { Accumulator, Reducer } from './reducers.ts'
import { identityOf, isList, measureList, sizeOfRow, type Values } from './values.ts'

interface Group {
  readonly keys: Value[]
  readonly accumulators: readonly Accumulator[]
}

/** The memory of a group and of an accumulator, without the values that they keep. */
const groupBytes = 96
const accumulatorBytes = 240

/** The groups of one GROUPBY, in the order of their first rows. A missing key is null. */
export class Groups {
  readonly #keySlots: readonly number[]
  readonly #reducers: readonly Reducer[]
  readonly #budget: Budget
  readonly #byIdentity: IdentityMap<Group>
  readonly #groups: Group[] = []

  constructor(keySlots: readonly number[], reducers: readonly Reducer[], budget: Budget) {
    this.#keySlots = keySlots
    this.#reducers = reducers
    this.#budget = budget
    this.#byIdentity = new IdentityMap(budget)
  }

  /** Adds a row to its group. If keys are lists, the row joins one group for each combination of their items. */
  *add(values: Values): Steps<void> {
    const budget = this.#budget
    let combinationCount = 1
    for (const slot of this.#keySlots) {
      const key = values[slot]
      if (isList(key)) combinationCount *= Math.max(1, key.length)
    }
    for (let combination = 0; combination < combinationCount; combination++) {
      for (const accumulator of this.#groupOf(values, combination).accumulators) {
        const steps = accumulator.add(values)
        if (steps !== undefined) yield* steps
        budget.pace(2)
        if (budget.takePause()) yield
      }
      if (budget.takePause()) yield
    }
  }

  /** Returns a row for each group: its keys, and then the results of its reducers. */
  *finish(): Steps<{ readonly doc: undefined; readonly values: Values }[]> {
    const budget = this.#budget
    const rows = []
    for (const { keys: values, accumulators } of this.#groups) {
      for (const accumulator of accumulators) {
        const result = accumulator.result()
        const value = isSteps<Value>(result) ? yield* result : result
        if (isList(value)) yield* measureList(value, budget)
        values.push(value)
        budget.pace(4)
        if (budget.takePause()) yield
      }
      rows.push({ doc: undefined, values })
      budget.pace(2)
      if (budget.takePause()) yield
    }
    return rows
  }

  /** `combination` has one digit for each key that is a list, whose length is the base of that digit. */
  #groupOf(values: Values, combination: number): Group {
    const budget = this.#budget
    const keys: Value[] = []
    let identity = ''
    let rest = combination
    for (const slot of this.#keySlots) {
      let key = values[slot] ?? null
      if (isList(key)) {
        const base = Math.max(1, key.length)
        key = key[rest % base] ?? null
        rest = Math.floor(rest / base)
      }
      keys.push(key)
      identity += identityOf(key, budget)
    }
    return this.#byIdentity.get(identity) ?? this.#addGroup(identity, keys)
  }

  #addGroup(identity: string, keys: Value[]): Group {
    const budget = this.#budget
    const { groupCountMax } = budget.limits
    if (this.#groups.length >= groupCountMax)
      throw refused(`A GROUPBY can make at most ${groupCountMax} groups`)
    budget.hold(groupBytes + sizeOfRow(keys) + accumulatorBytes * this.#reducers.length)
    budget.pace(4 * this.#reducers.length)
    const group = { keys, accumulators: this.#reducers.map((reducer) => reducer()) }
    this.#byIdentity.add(identity, group)
    this.#groups.push(group)
    return group
  }
}
