import type { Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { Cursors, Indexes } from '../../indexes/index.ts'
import type { Waiter } from './blocking.ts'

/** The search indexes of a replica, as the commands of one engine use them. */
export interface SearchBackend {
  readonly indexes: Indexes
  /** Undefined unless the engine is that of a leader. */
  readonly cursors: Cursors | undefined
  /** Whether the engine may change the data now. That can end during any pause of a long query. */
  mayWrite(): boolean
  /** Whether all nodes have a release that knows indexes. */
  allowsIndexes(): boolean
  /** Whether a key or field of the database has expired and is still stored. */
  hasExpired(database: number): boolean
  /** Deletes some of these. Call it only while `mayWrite` holds. */
  expireSome(database: number): void
  /**
   * Runs the first slice of a query in the present task, and returns the reply if that was enough. Otherwise the steps go on in
   * the background, while other clients read and write. They end with an error soon after the `waiter` has left.
   */
  runInSlices(steps: Steps<Reply>, waiter?: Waiter): readonly Reply[] | Promise<readonly Reply[]>
}
