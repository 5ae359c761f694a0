import { assert, type NodeId, present, utf8Encode } from '../../../src/base/util/index.ts'
import { decodeConfiguration } from '../../../src/replication/raft/configuration.ts'
import {
  type Configuration,
  type Entry,
  type EntryId,
  entryKind,
  type HardState,
  type RaftRestore,
  type SnapshotMetadata,
  type StorageOperation,
} from '../../../src/replication/raft/contract.ts'
import { createEntry } from '../../../src/replication/raft/log.ts'

/** The state machine of a test: all applied entries, starting with index 1. */
export type State = readonly Entry[]

/** The part of a test node that survives a crash. */
export class TestDisk {
  hardState: HardState = { term: 0, vote: 0n, commit: 0 }
  base: EntryId = { index: 0, term: 0, chain: 0 }
  entries: Entry[] = []
  /** The state at `base`, and the configuration in effect there. */
  state: State = []
  configuration: Configuration
  configurationIndex = 0
  endBeforeCut: number | undefined

  constructor(configuration: Configuration) {
    this.configuration = configuration
  }

  get end(): EntryId {
    const last = this.entries.at(-1)
    return last === undefined ? this.base : { index: last.index, term: last.term, chain: last.chain }
  }

  entryAt(index: number): Entry | undefined {
    return this.entries[index - this.base.index - 1]
  }

  perform(operation: StorageOperation, stateOf: (snapshot: SnapshotMetadata) => State): void {
    if (operation.hardState !== undefined) {
      assert(operation.hardState.commit <= this.end.index, 'a commit index is saved after its entry')
      this.hardState = operation.hardState
    }
    if (operation.kind === 'install') {
      // The state store is not part of this disk, which has only the data for a restart.
      if (!operation.keepsLog) this.#install(operation.snapshot, stateOf(operation.snapshot))
      return
    }
    if (operation.truncateAfter !== undefined) {
      assert(operation.truncateAfter >= this.base.index, 'a truncation lies within the log')
      this.entries.length = operation.truncateAfter - this.base.index
    }
    for (const entry of operation.entries) {
      assert(entry.index === this.end.index + 1, 'entries are written without a gap')
      this.entries.push(entry)
    }
    assert(this.end.chain === operation.end.chain, 'the log ends where the operation says')
  }

  /** Replaces the log up to the end of `state` with a snapshot. */
  release(state: State, configuration: Configuration, configurationIndex: number): EntryId {
    const { index, term, chain } = present(state.at(-1), 'a snapshot has at least one entry')
    assert(index <= this.end.index, 'only durable entries are released')
    this.entries = this.entries.slice(index - this.base.index)
    this.base = { index, term, chain }
    this.state = state
    this.configuration = configuration
    this.configurationIndex = configurationIndex
    return this.base
  }

  /** Fills an empty disk with entries of the given terms. */
  giveLog(group: number, terms: readonly number[], term: number): void {
    assert(this.end.index === 0, 'only an empty disk is filled')
    for (const entryTerm of terms) {
      const index = this.end.index + 1
      const payload = utf8Encode(`${index}.${entryTerm}`)
      const birth = { group, index, term: entryTerm, payload, previousChain: this.end.chain }
      this.entries.push(createEntry({ ...birth, kind: entryKind.command }))
    }
    this.hardState = { term: Math.max(term, this.end.term), vote: 0n, commit: 0 }
  }

  /** The data for a restart. It has `recentMax` more entries than the node needs. */
  restore(recentMax: number): RaftRestore {
    const { hardState, base, end, endBeforeCut } = this
    const configurations = [{ index: this.configurationIndex, configuration: this.configuration }]
    for (const { index, kind, payload } of this.entries) {
      if (kind !== entryKind.configuration) continue
      configurations.push({ index, configuration: decodeConfiguration(payload) })
    }
    const needed = Math.min(Math.max(hardState.commit, base.index), end.index)
    const firstRecent = Math.max(needed - recentMax, base.index + 1)
    const recent = this.entries.slice(firstRecent - base.index - 1)
    return { hardState, base, end, recent, configurations, applied: base.index, endBeforeCut }
  }

  mark(): SnapshotMetadata {
    const { base: end, configuration, configurationIndex } = this
    return { end, configuration, configurationIndex }
  }

  #install(snapshot: SnapshotMetadata, state: State): void {
    this.base = snapshot.end
    this.entries = []
    this.state = state
    this.configuration = snapshot.configuration
    this.configurationIndex = snapshot.configurationIndex
  }
}

export function voterSet(...voters: NodeId[]): Configuration {
  return { voters, outgoing: [], learners: [], context: new Uint8Array(0) }
}
