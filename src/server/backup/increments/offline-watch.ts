import { sleep, type Time } from '../../../base/io/index.ts'
import { within } from '../../../base/queues/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import type { TopicBroker } from '../../../kafka/broker/index.ts'
import { groupEntryName } from '../../../redis-raft/service/index.ts'
import type { Databases } from '../../redis/index.ts'

export interface WatchedGroups {
  readonly catalog: Catalog
  readonly backups: Pick<TopicBroker['backups'], 'groupNumbers' | 'probe'>
  readonly databases: Pick<Databases, 'consistent' | 'sharded'>
  readonly time: Time
}

/** Resolves if the group has a majority. */
type Probe = (timeoutMs: number) => Promise<unknown>

/** A group counts as offline after this long without a response. An election takes far less. */
const silenceMs = 10_000
/** How long an increment waits for an offline group to return. A later response counts for the next increment. */
const returnMs = 250
const retryMs = 200
const confirmMsMax = 5_000

/** Knows which groups a continuous backup leaves out. A healthy cluster is never probed. */
export class OfflineWatch {
  readonly #groups: WatchedGroups
  /** The offline groups, each with its running probe, if any. Undefined before the first increment. */
  #offline: Map<number, Promise<void> | undefined> | undefined
  #hasFailed = false

  constructor(groups: WatchedGroups) {
    this.#groups = groups
  }

  /** An increment has failed, so the next one probes all groups. */
  suspect(): void {
    this.#hasFailed = true
  }

  /** Returns the groups to leave out. `known`: those that the last increment has left out. Errors: those of `Catalog.confirm`. */
  async offline(known: readonly number[]): Promise<readonly number[]> {
    this.#offline ??= new Map(known.map((group) => [group, undefined]))
    const offline = this.#offline
    if (this.#hasFailed) {
      for (const group of await silentGroups(this.#groups, silenceMs, [...offline.keys()]))
        offline.set(group, undefined)
      this.#hasFailed = false
    }
    if (offline.size === 0) return []
    const { time } = this.#groups
    const probes = await probesOf(this.#groups)
    const watch = async (group: number, probe: Probe): Promise<void> => {
      if (await responds(probe, time, silenceMs)) offline.delete(group)
      else offline.set(group, undefined)
    }
    for (const [group, running] of offline) {
      const probe = probes.get(group)
      if (probe === undefined) offline.delete(group)
      else if (running === undefined) offline.set(group, watch(group, probe))
    }
    await within(time, returnMs, Promise.all(offline.values()))
    return [...offline.keys()]
  }
}

/** The groups that do not respond within `waitMs`, besides the `skipped` ones. Errors: those of `Catalog.confirm`. */
export async function silentGroups(
  groups: WatchedGroups,
  waitMs: number,
  skipped: readonly number[] = [],
): Promise<number[]> {
  const probes = [...(await probesOf(groups))].filter(([group]) => !skipped.includes(group))
  const silent = await Promise.all(
    probes.map(async ([group, probe]) =>
      (await within(groups.time, waitMs, responds(probe, groups.time, waitMs))) ? [] : [group],
    ),
  )
  // A node that is cut off would find all groups silent, so it must prove that it reaches the core.
  await groups.catalog.confirm(confirmMsMax)
  return silent.flat()
}

async function probesOf({
  catalog,
  backups,
  databases: { consistent, sharded },
}: WatchedGroups): Promise<ReadonlyMap<number, Probe>> {
  const redisGroups = (await sharded.settled(() => true)).map(({ group }) => group)
  if (catalog.get(groupEntryName) !== undefined) {
    await consistent.start()
    redisGroups.push(consistent.routes)
  }
  const probes = new Map<number, Probe>()
  for (const number of backups.groupNumbers)
    probes.set(number, (timeoutMs) => backups.probe(number, timeoutMs))
  for (const group of redisGroups) probes.set(group.number, () => group.changes('now').next())
  return probes
}

async function responds(probe: Probe, time: Time, waitMs: number): Promise<boolean> {
  const endMs = time.monotonicMs() + waitMs
  for (let leftMs = waitMs; leftMs > 0; leftMs = endMs - time.monotonicMs()) {
    try {
      await probe(leftMs)
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (error.code === 'stopped') return false
      // Only a leader refuses with these codes, so the group is online.
      if (isQuorateError(error, 'format-unsupported', 'overloaded')) return true
    }
    await sleep(time, retryMs)
  }
  return false
}
