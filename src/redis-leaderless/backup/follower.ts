import type { Time } from '../../base/io/index.ts'
import { emptyBytes, formatId } from '../../base/util/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { findSources, RemoteScan } from './remote-scan.ts'
import { cutRound, firstRound } from './rounds.ts'

/**
 * Follows the changes of the cluster for a continuous backup. There is no common log, so it keeps its scans open. The caller must
 * call `close`, also after a round that it has not saved.
 */
export class UpdateFollower {
  readonly #members: Members
  readonly #time: Time
  readonly #newScanId: () => number
  #scans: readonly RemoteScan[] | undefined

  constructor(members: Members, time: Time, newScanId: () => number) {
    this.#members = members
    this.#time = time
    this.#newScanId = newScanId
  }

  /**
   * Yields the updates since the last round. The first round, also the first after `close`, yields an empty piece and then all
   * data, unless `skipsData` is set. Returns the members whose last writes may be missing. Error: `cluster-unhealthy`.
   */
  async *read(skipsData: boolean): AsyncGenerator<Uint8Array, readonly string[], void> {
    const members = this.#members
    const ids = [...new Set([members.self, ...members.list().ids])]
    let scans = this.#scans
    if (scans === undefined) {
      const { sources } = await findSources(members, ids, this.#time)
      const opening = { kind: skipsData ? 'tail' : 'follow', scan: this.#newScanId() } as const
      scans = Array.from(sources, ([source, slots]) => new RemoteScan(members, source, { ...opening, slots }))
      this.#scans = scans
      if (!skipsData) yield emptyBytes
      // The data is read before the cut begins, because that can take longer than the members can record their transactions.
      yield* firstRound(scans, this.#time)
    }
    return (yield* cutRound(members, ids, scans, this.#newScanId())).map(formatId)
  }

  close(): void {
    for (const scan of this.#scans ?? []) void scan.close()
    this.#scans = undefined
  }
}
