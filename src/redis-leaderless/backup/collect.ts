import type { Time } from '../../base/io/index.ts'
import { emptyBytes, formatId, type NodeId } from '../../base/util/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { callAll, findSources, RemoteScan, slotsMsMax } from './remote-scan.ts'
import { cutRound, firstRound } from './rounds.ts'
import { deliveryMsMax } from './source.ts'

export interface RedisSummary {
  /** The number of keys. Each slot is counted when its scan reaches it, so the number is exact only if no client wrote. */
  readonly keyCount: number
  /** Ids of the nodes whose last writes may be missing: they did not respond, or could not reach a source. */
  readonly absentMembers: readonly string[]
}

/**
 * A part of a backup. It has whole updates, except for the last part, which has a `RedisSummary` as JSON. The other field is
 * empty.
 */
export interface BackupPart {
  readonly updates: Uint8Array
  readonly summary: string
}

/**
 * Yields the Redis data of the cluster in parts, each fetched when the caller has taken the previous one. `members.ask` must also
 * reach this node itself. `newScanId` returns random numbers below 2^53.
 *
 * Error `cluster-unhealthy`: some slots are on no node that responds, or a source has failed.
 */
export async function* collectRedisData(
  members: Members,
  time: Time,
  newScanId: () => number,
): AsyncGenerator<BackupPart, void, void> {
  const ids = [...new Set([members.self, ...members.list().ids])]
  const { served, sources } = await findSources(members, ids, time)
  const present = [...served.keys()]
  const deliver = { kind: 'deliver', members: [...sources.keys()] } as const
  const delivered = await callAll(members, present, deliver, deliveryMsMax + slotsMsMax)
  const opening = { kind: 'follow', scan: newScanId() } as const
  const scans = Array.from(
    sources,
    ([source, slots]) => new RemoteScan(members, source, { ...opening, slots }),
  )
  let uncut: readonly NodeId[] = []
  async function* rounds(): AsyncGenerator<Uint8Array, void, void> {
    yield* firstRound(scans, time)
    uncut = yield* cutRound(members, present, scans, newScanId())
  }
  try {
    for await (const updates of rounds()) yield { updates, summary: '' }
  } finally {
    await Promise.all(scans.map((scan) => scan.close()))
  }
  const keyCount = scans.reduce((sum, scan) => sum + scan.keyCount, 0)
  const absentMembers = ids.filter((id) => delivered.get(id)?.[0] !== 1 || uncut.includes(id)).map(formatId)
  yield { updates: emptyBytes, summary: JSON.stringify({ keyCount, absentMembers } satisfies RedisSummary) }
}
