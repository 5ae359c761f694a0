import type { Time } from '../../../base/io/index.ts'
import { outagesOf } from '../../../base/outages/index.ts'
import type { NodeId } from '../../../base/util/index.ts'

/** The voters of one group. Group 0 stands for the core, also on a node that has no vote there. */
export interface Quorum {
  readonly group: number
  readonly voters: readonly NodeId[]
}

export interface ContactWatchOptions {
  readonly time: Time
  readonly tickMs: number
  quorums(): Iterable<Quorum>
  hasPeers(): boolean
  /** It has no connection, or leaves a ping without a pong. Never this node itself. */
  isSilent(peer: NodeId): boolean
}

/** Returns the function that reports the outages of this node. Call it at each tick. */
export function watchContact(options: ContactWatchOptions): () => void {
  const { time, tickMs, quorums, hasPeers, isSilent } = options
  const outages = outagesOf(time)
  return () => {
    const nowMs = time.monotonicMs()
    const lost: number[] = []
    for (const { group, voters } of quorums())
      if (voters.length > 0 && 2 * voters.filter(isSilent).length >= voters.length) lost.push(group)
    outages.isAlone = !hasPeers()
    outages.ticked(nowMs, tickMs)
    outages.reportCutOff(nowMs, lost)
  }
}
