import type { NodeId } from '../../base/util/index.ts'
import type { Configuration, HardState, IndexedConfiguration, Role } from './contract.ts'
import type { Core } from './core.ts'
import { isSettled } from './core.ts'

/** A read-only view of the state. It is a class, because V8 keeps a literal with getters as a slow dictionary. */
export class CoreView {
  readonly #core: Core

  constructor(core: Core) {
    this.#core = core
  }

  get id(): NodeId {
    return this.#core.id
  }

  get role(): Role {
    return this.#core.role
  }

  get term(): number {
    return this.#core.term
  }

  get vote(): NodeId {
    return this.#core.vote
  }

  get leader(): NodeId {
    return this.#core.leader
  }

  get commitIndex(): number {
    return this.#core.commitIndex
  }

  get appliedIndex(): number {
    return this.#core.appliedIndex
  }

  get applyLag(): number {
    const { commitIndex, leaderCommitIndex, appliedIndex } = this.#core
    return Math.max(commitIndex, leaderCommitIndex) - appliedIndex
  }

  get lastIndex(): number {
    return this.#core.log.lastIndex
  }

  get durableIndex(): number {
    return this.#core.storage.durableIndex
  }

  get durableState(): HardState {
    return this.#core.storage.durableState
  }

  get configuration(): Configuration {
    return this.#core.configurations.current
  }

  get configurations(): readonly IndexedConfiguration[] {
    return this.#core.configurations.all
  }

  get isSettledLeader(): boolean {
    return isSettled(this.#core)
  }

  get hasLostEntries(): boolean {
    return this.#core.lostEnd !== undefined
  }
}
