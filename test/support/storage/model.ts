import assert from 'node:assert/strict'
import { present, type SeededRandom } from '../../../src/base/util/index.ts'
import type { Entry, EntryId, HardState } from '../../../src/replication/raft/index.ts'
import type { RecoveredGroup, WriteAheadLog } from '../../../src/replication/wal/log-contract.ts'
import { endOf, entriesAfter, logStart, readAll } from './harness.ts'

/** The expected log of a group. Immutable: each operation creates a new one. */
interface GroupModel {
  readonly base: EntryId
  readonly entries: readonly Entry[]
  readonly hardState: HardState
}

interface Operation {
  readonly kind: 'write' | 'release' | 'reset'
  readonly group: number
  readonly hardState: HardState | undefined
  readonly truncateAfter: number | undefined
  readonly entries: readonly Entry[]
  readonly base: EntryId
  isAcknowledged: boolean
}

type GroupModels = ReadonlyMap<number, GroupModel>

const freshGroup: GroupModel = {
  base: logStart,
  entries: [],
  hardState: { term: 0, vote: 0n, commit: 0 },
}

function lastOf(group: GroupModel): EntryId {
  return group.entries.length === 0 ? group.base : endOf(group.entries)
}

/**
 * A model of the write-ahead log. It draws operations that a replica could request. After a power cut it checks that the log has
 * the state after all acknowledged operations, and possibly after some of the others.
 */
export class LogModel {
  readonly #random: SeededRandom
  readonly #groups: readonly number[]
  /** The recovered state, before the operations. */
  #start: GroupModels
  #now: GroupModels
  #operations: Operation[] = []
  #resetChain = 1
  /** The commit index of each group, with its chain. It must never be lost or changed. */
  readonly #committed = new Map<number, EntryId>()

  readonly #cutEnds = new Map<number, number | undefined>()

  constructor(random: SeededRandom, groups: readonly number[]) {
    this.#random = random
    this.#groups = groups
    this.#start = new Map(groups.map((group) => [group, freshGroup]))
    this.#now = this.#start
  }

  get hasPending(): boolean {
    return this.#operations.some((operation) => !operation.isAcknowledged)
  }

  /** Issues `count` operations in bursts, waits for each burst, and sometimes reads between them. */
  async work(log: WriteAheadLog, count: number): Promise<void> {
    for (let done = 0; done < count;) {
      const burst = this.#random.between(1, 5)
      const promises: Promise<void>[] = []
      for (let i = 0; i < burst; i++) promises.push(this.#issue(log))
      await Promise.all(promises)
      done += burst
      for (const group of this.#groups) this.#committed.set(group, this.#durableCommit(group))
      if (this.#random.chance(0.2)) await this.checkEntries(log)
    }
  }

  #issue(log: WriteAheadLog): Promise<void> {
    const operation = this.#draw()
    this.#operations.push(operation)
    const position = this.#operations.length
    this.#now = applied(this.#now, operation)
    const { group, hardState, truncateAfter, entries, base } = operation
    const promise =
      operation.kind === 'write'
        ? log.write({ group, hardState, truncateAfter, entries })
        : operation.kind === 'release'
          ? log.release(group, base)
          : log.reset(group, base, hardState)
    return promise.then(() => {
      const earlier = this.#operations.slice(0, position - 1)
      assert.ok(
        operation.kind === 'release' || earlier.every((other) => other.isAcknowledged),
        'acknowledged in order',
      )
      operation.isAcknowledged = true
    })
  }

  #draw(): Operation {
    const random = this.#random
    const group = random.pick(this.#groups)
    const now = present(this.#now.get(group), 'a known group')
    const committed = this.#committed.get(group) ?? logStart
    const last = lastOf(now)
    const base = { kind: 'write', group, isAcknowledged: false, base: now.base } as const
    const dice = random.unit()
    if (dice < 0.1 && committed.index > now.base.index) {
      const index = random.between(now.base.index + 1, committed.index + 1)
      const entry = present(now.entries[index - now.base.index - 1], 'a committed entry')
      const mark = { index, term: entry.term, chain: entry.chain }
      return {
        ...base,
        kind: 'release',
        base: mark,
        hardState: undefined,
        truncateAfter: undefined,
        entries: [],
      }
    }
    if (dice < 0.13) {
      const term = now.hardState.term + 1
      const mark = { index: last.index + random.between(-2, 30), term, chain: this.#resetChain++ }
      if (mark.index > Math.max(now.base.index, committed.index, now.hardState.commit)) {
        const hardState = { term, vote: 0n, commit: mark.index }
        return { ...base, kind: 'reset', base: mark, hardState, truncateAfter: undefined, entries: [] }
      }
    }
    const lowest = Math.max(now.hardState.commit, now.base.index, committed.index)
    const isCut = dice < 0.25 && last.index > lowest
    const truncateAfter = isCut ? random.between(lowest, last.index) : undefined
    const isNewTerm = isCut || now.hardState.term === 0 || random.chance(0.15)
    const term = now.hardState.term + (isNewTerm ? 1 : 0)
    const kept = truncateAfter === undefined ? last : lastOf(truncated(now, truncateAfter))
    const count = random.between(0, random.chance(0.1) ? 40 : 5)
    const entries = entriesAfter(kept, count, { group, term, size: random.between(0, 90) })
    const commit = Math.max(now.hardState.commit, random.between(lowest, kept.index + count + 1))
    const hasHardState = isNewTerm || random.chance(0.5)
    const vote = isNewTerm ? BigInt(random.between(0, 4)) : now.hardState.vote
    const hardState = hasHardState ? { term, vote, commit } : undefined
    return { ...base, hardState, truncateAfter, entries }
  }

  /** The commit index after all issued operations have become durable. */
  #durableCommit(group: number): EntryId {
    const now = present(this.#now.get(group), 'a known group')
    return (
      markAt(now, now.hardState.commit) ?? present(this.#committed.get(group), 'a commit index has an entry')
    )
  }

  /** Checks that the log returns the entries that were written. */
  async checkEntries(log: WriteAheadLog): Promise<void> {
    for (const group of this.#groups) {
      const { base, entries } = present(this.#now.get(group), 'a known group')
      if (entries.length === 0) continue
      const last = lastOf({ ...freshGroup, entries }).index
      assert.deepEqual(await readAll(log, group, base.index + 1, last), entries)
      const first = this.#random.between(base.index + 1, last + 1)
      const { previous } = await log.read(group, first, first + 1, 0)
      assert.deepEqual(
        previous,
        first === base.index + 1 ? base : endOf([entries[first - base.index - 2] as Entry]),
      )
    }
  }

  /** Checks the recovered state after a power cut, and continues from it. */
  recover(recovered: readonly RecoveredGroup[]): void {
    const found = new Map(recovered.map((group) => [group.group, group]))
    const match = this.#findState(found)
    assert.ok(match !== undefined, `no state explains what was recovered:\n${this.#describe(recovered)}`)
    const acknowledged = this.#operations.filter(({ isAcknowledged }) => isAcknowledged)
    for (const group of this.#groups) {
      const hardState = found.get(group)?.hardState ?? freshGroup.hardState
      this.#checkHardState(group, hardState, acknowledged)
      const committed = this.#committed.get(group)
      const state: GroupModel = present(match.get(group), 'a known group')
      if (committed !== undefined && committed.index > state.base.index) {
        assert.deepEqual(markAt(state, committed.index), committed, 'committed entries are still there')
      }
      // A commit index in the file must have been committed.
      if (hardState.commit > Math.max(committed?.index ?? 0, state.base.index)) {
        const known = this.#knownCommits(group).some(
          (mark) => mark.index === hardState.commit && mark.chain === markAt(state, hardState.commit)?.chain,
        )
        assert.ok(
          known,
          `group ${group} was never committed up to ${hardState.commit} like this:\n${this.#describe(recovered)}`,
        )
        this.#committed.set(group, present(markAt(state, hardState.commit), 'it is known'))
      }
    }
    for (const { group, endBeforeCut } of recovered) {
      if (!this.hasPending && endBeforeCut !== undefined) {
        assert.equal(endBeforeCut, this.#cutEnds.get(group), 'without a pending operation nothing is cut')
      }
      this.#cutEnds.set(group, endBeforeCut)
    }
    this.#start = new Map(
      [...match].map(([group, state]) => {
        const hardState = found.get(group)?.hardState ?? freshGroup.hardState
        return [group, { ...state, hardState }]
      }),
    )
    this.#now = this.#start
    this.#operations = []
  }

  #findState(found: ReadonlyMap<number, RecoveredGroup>): GroupModels | undefined {
    const firstPending = this.#operations.findIndex((operation) => !operation.isAcknowledged)
    const settled = firstPending === -1 ? this.#operations.length : firstPending
    let groups = this.#start
    for (const [position, operation] of this.#operations.entries()) {
      if (position >= settled) {
        for (const state of partsOf(groups, operation)) if (matches(state, found)) return state
      }
      groups = applied(groups, operation)
    }
    return matches(groups, found) ? groups : undefined
  }

  #checkHardState(group: number, hardState: HardState, acknowledged: readonly Operation[]): void {
    const saved = (operations: readonly Operation[]): HardState[] =>
      operations.flatMap((operation) =>
        operation.group === group && operation.hardState !== undefined ? [operation.hardState] : [],
      )
    const start = present(this.#start.get(group), 'a known group').hardState
    const least = saved(acknowledged).at(-1) ?? start
    const possible = [start, ...saved(this.#operations)]
    assert.ok(
      hardState.term >= least.term,
      `group ${group} fell back from term ${least.term} to ${hardState.term}`,
    )
    const isKnown = possible.some(({ term, vote }) => term === hardState.term && vote === hardState.vote)
    assert.ok(isKnown, `group ${group} never voted for ${hardState.vote} in term ${hardState.term}`)
    assert.ok(hardState.commit >= start.commit, `the commit index of group ${group} fell`)
  }

  /** All commit indexes that were requested, each with the chain at that time. */
  #knownCommits(group: number): EntryId[] {
    const known: EntryId[] = []
    let groups = this.#start
    for (const operation of this.#operations) {
      groups = applied(groups, operation)
      const state: GroupModel = present(groups.get(group), 'a known group')
      // A saved commit index is limited to the durable entries, so it can be any index up to the requested one.
      for (const entry of state.entries) {
        if (entry.index <= state.hardState.commit) known.push(endOf([entry]))
      }
      known.push(state.base)
    }
    return known
  }

  #describe(recovered: readonly RecoveredGroup[]): string {
    const lines = recovered.map(({ group, base, end }) => `found ${group}: ${text(base)} to ${text(end)}`)
    let groups = this.#start
    const state = (): string =>
      [...groups]
        .map(([group, model]) => `${group}: ${text(model.base)} to ${text(lastOf(model))}`)
        .join(', ')
    lines.push(`start ${state()}`)
    for (const operation of this.#operations) {
      groups = applied(groups, operation)
      const { kind, group, hardState, truncateAfter } = operation
      const outcome = operation.isAcknowledged ? 'acknowledged' : 'pending'
      lines.push(`${outcome} ${kind} ${group} commit ${hardState?.commit} cut ${truncateAfter}: ${state()}`)
    }
    return lines.join('\n')
  }
}

function text(mark: EntryId): string {
  return `${mark.index}/${mark.term}/${mark.chain}`
}

function markAt(group: GroupModel, index: number): EntryId | undefined {
  if (index === group.base.index) return group.base
  const entry = group.entries[index - group.base.index - 1]
  return entry === undefined ? undefined : endOf([entry])
}

function truncated(group: GroupModel, after: number): GroupModel {
  return { ...group, entries: group.entries.filter(({ index }) => index <= after) }
}

function applied(groups: GroupModels, operation: Operation): GroupModels {
  const before = present(groups.get(operation.group), 'a known group')
  let group: GroupModel = { ...before, hardState: operation.hardState ?? before.hardState }
  if (operation.kind === 'reset') group = { ...group, base: operation.base, entries: [] }
  if (operation.kind === 'release' && operation.base.index > group.base.index) {
    const entries = group.entries.filter(({ index }) => index > operation.base.index)
    group = { ...group, base: operation.base, entries }
  }
  if (operation.truncateAfter !== undefined) group = truncated(group, operation.truncateAfter)
  group = { ...group, entries: [...group.entries, ...operation.entries] }
  return new Map(groups).set(operation.group, group)
}

/** All states that an interrupted operation can leave: before it, truncated, and truncated with some of its entries. */
function partsOf(groups: GroupModels, operation: Operation): GroupModels[] {
  const parts = [groups]
  for (let count = 0; count < operation.entries.length; count++) {
    parts.push(applied(groups, { ...operation, entries: operation.entries.slice(0, count) }))
  }
  return parts
}

function matches(groups: GroupModels, found: ReadonlyMap<number, RecoveredGroup>): boolean {
  for (const [id, group] of groups) {
    const { base, end } = found.get(id) ?? { base: logStart, end: logStart }
    if (text(base) !== text(group.base) || text(end) !== text(lastOf(group))) return false
  }
  return true
}
