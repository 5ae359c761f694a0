import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { JobResult, JobsCommand } from '../codec/index.ts'
import type { JobReads } from '../jobs/index.ts'
import { additionName, currentAccessVersion, encodeCommand, type SessionStamp } from '../mvcc/index.ts'
import type { JobCaller, JobKeys, JobNode } from './contract.ts'

/** A command is proposed this often at most, if the permissions keep changing before it is applied. */
const attemptsMax = 10
/** The caller for what the node does by itself. */
export const nodeItself: JobCaller = { timeoutMs: 7_000 }

/** A command whose permissions are checked. */
export interface Prepared extends Partial<JobsCommand> {
  readonly keys?: JobKeys | undefined
  readonly session?: SessionStamp | undefined
}

/** The outcome of an applied command. */
export interface Decision {
  readonly results: readonly JobResult[]
  readonly revision: number
  /** Ends the names of the entries that a transaction has added to the catalog. Undefined if it has changed nothing. */
  readonly suffix: string | undefined
}

/** Proposes commands for the job queues, and reads them between two commands. */
export class JobLog {
  readonly #node: JobNode

  constructor(node: JobNode) {
    this.#node = node
  }

  /**
   * Resolves when the command is applied. `prepare` checks the permissions and returns the command. It runs again if they change
   * before that. Errors: those of a proposal, of the session, and of the keys.
   */
  async propose({ timeoutMs, guard }: JobCaller, prepare: () => Prepared): Promise<Decision> {
    const node = this.#node
    for (let attempt = 1; ; attempt++) {
      const { operations = [], refusals = [], task, keys, session, bytesMax = node.quotaBytes } = prepare()
      if (keys !== undefined) node.reserve(keys)
      const jobs = { operations, refusals, task, bytesMax: node.isShort() ? 0 : bytesMax }
      const accessVersion = currentAccessVersion(node.core.catalog)
      const command = encodeCommand({ session, accessVersion, write: { kind: 'jobs', jobs, keys } })
      const proposed = await node.group.propose(command, { timeoutMs, guard })
      const { revision, result } = proposed.result
      if (result.kind === 'jobs') {
        const hasChanged = result.results.length > 0 && result.results[0]?.error === undefined
        const suffix = keys !== undefined && hasChanged ? additionName('', proposed) : undefined
        return { results: result.results, revision, suffix }
      }
      if (result.kind !== 'refused')
        throw new QuorateError('request-number-too-old', 'the response to this request is no longer known')
      if (result.code !== 'access-changed' || attempt === attemptsMax)
        throw new QuorateError(result.code, result.detail)
      guard?.delay()
    }
  }

  /** Resolves when this replica has all that was committed. Errors: those of a read barrier. */
  async catchUp({ timeoutMs }: JobCaller): Promise<void> {
    if (!this.#node.group.isUpToDate) await this.#node.group.readBarrier({ timeoutMs })
  }

  /**
   * Runs `read` when no command is half applied, which is now in most cases. Error: `leader-changed` while a snapshot replaces
   * the state.
   */
  async read<Result>(read: (jobs: JobReads) => Result): Promise<Result> {
    const { core, group } = this.#node
    while (core.isApplying) await group.waitApplied(() => !core.isApplying, nodeItself)
    return read(core.jobs)
  }
}

/** Ignores an expected failure of work that nothing depends on. Any other error is a bug, and is thrown. */
export function ignoreFailure(error: unknown): void {
  if (!isQuorateError(error)) throw error
}

/** Returns a result, or throws its error. */
export function orThrow<Result extends Pick<JobResult, 'error'> | undefined>(result: Result): Result {
  if (result?.error !== undefined)
    throw new QuorateError(result.error.code as ErrorCode, result.error.message)
  return result
}
