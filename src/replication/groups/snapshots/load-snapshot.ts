import { assert, present } from '../../../base/util/index.ts'
import type { SnapshotFile, SnapshotStore } from '../../wal/index.ts'
import type { FlushLimits, StateBackend, StateMachine } from '../contract/index.ts'

export interface LoadTarget<Result> {
  readonly machine: StateMachine<Result>
  /** Undefined if the state has no store. */
  readonly backend: StateBackend | undefined
  readonly snapshots: SnapshotStore
  readonly limits: FlushLimits
}

/**
 * Replaces the state by the one in `file`. Resolves when it is durable.
 *
 * The state machine is notified before its store is cleared. So reads are refused, and do not find an empty store.
 *
 * An exception in `beforeChunk` ends the load. Error `data-damaged`: the file is damaged. In both cases the store is incomplete.
 */
export async function loadSnapshot<Result>(
  { machine, backend, snapshots, limits }: LoadTarget<Result>,
  file: SnapshotFile,
  beforeChunk: () => void = () => undefined,
): Promise<void> {
  const commits = new Commits(machine, backend, limits)
  const sink = machine.beginRestore()
  await backend?.clear()
  try {
    await snapshots.load(file, async (chunk) => {
      beforeChunk()
      sink.write(chunk)
      if (commits.isDue) await commits.start()
    })
    sink.finish()
    await commits.start()
  } finally {
    // Also after a failure: the caller may clear the store for another snapshot, and no commit may follow that.
    await commits.end()
  }
  assert(machine.appliedIndex === file.mark.end.index, 'the restored state ends where the snapshot ends')
}

/** Commits one batch to the store while the next one is filled. */
class Commits<Result> {
  readonly #machine: StateMachine<Result>
  readonly #backend: StateBackend | undefined
  readonly #limits: FlushLimits
  /** Size of the batch that is being committed. */
  #out = { operations: 0, bytes: 0 }
  #underWay: Promise<void> = Promise.resolve()

  constructor(machine: StateMachine<Result>, backend: StateBackend | undefined, limits: FlushLimits) {
    this.#machine = machine
    this.#backend = backend
    this.#limits = limits
  }

  get isDue(): boolean {
    const { operations, bytes } = this.#machine.pending
    const { flushOperations, flushBytes } = this.#limits
    return operations - this.#out.operations > flushOperations || bytes - this.#out.bytes > flushBytes
  }

  /** Starts the commit of the filled batch, after the previous one has ended. */
  async start(): Promise<void> {
    await this.#underWay
    const taken = this.#machine.takeBatch()
    if (taken === undefined) return
    const backend = present(this.#backend, 'a state with a batch has a store')
    this.#out = { ...this.#machine.pending }
    this.#underWay = backend.commit(taken.batch).then(() => {
      this.#machine.flushed()
      this.#out = { operations: 0, bytes: 0 }
    })
    // The next `start` or `end` reports the failure.
    this.#underWay.catch(() => undefined)
  }

  /** Resolves when the last commit has ended. Rejects if it failed. */
  async end(): Promise<void> {
    await this.#underWay
  }
}
