// The restore of a queue that 0.3.0 or an older release has kept in topics and keys. The cluster migrates such a queue as soon as
// it sees its topic of delayed jobs, and drops each record whose key is missing then. So that topic is begun first and finished
// last. While it is hidden, no program can create it, and it tells a second run that the rest is that of the first.
import { bytesFromLatin1, utf8Encode } from '../../../base/util/index.ts'
import {
  decodeRangeResponse,
  decodeWriteJobsResponse,
  encodeRangeRequest,
  encodeWriteJobsRequest,
  plainRangeRequest,
} from '../../../etcd/codec/index.ts'
import { orThrow } from '../../../etcd/job-service/index.ts'
import { prefixRange } from '../../../etcd/mvcc/index.ts'
import { type PlanOptions, planOldQueue } from '../part-plans/index.ts'
import { callKeys, KeyProgress } from './key-progress.ts'
import { type KeyOptions, prepareKeys } from './key-restore.ts'
import { type PartCluster, type PartRestore, persistently } from './part-restore.ts'
import { inspectQueue } from './queue-restore.ts'
import { sourceOf } from './saved-keys.ts'
import { prepareTopic, type TopicOptions } from './topic-restore.ts'

type Topic = Pick<TopicOptions, 'saved' | 'files'>

export interface OldQueue {
  readonly name: string
  readonly delayed: Topic
  readonly otherTopics: readonly Topic[]
  readonly keys: Omit<KeyOptions, 'target' | 'onConflict'>
}

/** Errors: those of the cluster; `unimplemented` with the remedy. */
export async function prepareOldQueue(
  cluster: PartCluster,
  { name, delayed, otherTopics, keys }: OldQueue,
  { target, onConflict }: PlanOptions & { readonly target: string },
): Promise<PartRestore> {
  const replaces = onConflict === 'replace'
  const topics = [delayed, ...otherTopics]
  const contents = [onConflict, sourceOf(keys.saved, keys.digest), ...topics.map(({ saved }) => saved.source)]
  const source = keys.digest(utf8Encode(contents.join())).slice(0, 16)
  const optionsOf = ({ saved, files }: Topic, ownSource: string): TopicOptions => ({
    saved: { ...saved, source: ownSource },
    files,
    target: saved.name,
    onConflict,
  })
  // The id is in their source, because a migration has deleted the records that an earlier restore has brought.
  const prepareOther = (topic: Topic, id: string) =>
    prepareTopic(cluster, optionsOf(topic, `${source}-${id}`))
  // A request for the queue may have migrated some keys of the first run.
  const keyOptions = { ...keys, target: keys.prefix, onConflict: replaces ? 'replace' : 'keep' } as const
  let current: PartRestore | undefined

  async function restoreRest(id: string): Promise<void> {
    if (replaces) await obliterate(cluster, name)
    // The keys that a first run has delivered may be gone with an obliterated queue.
    await (await KeyProgress.read(cluster, keys.prefix)).remove()
    current = await prepareKeys(cluster, keyOptions)
    await current.run()
    await current.removeMarker?.()
    for (const topic of otherTopics) {
      current = await prepareOther(topic, id)
      await current.run()
    }
    current = undefined
  }

  const last = await prepareTopic(cluster, { ...optionsOf(delayed, source), afterBegin: restoreRest })
  const isContinued = last.action === 'continue'
  const others = await Promise.all(
    otherTopics.map((topic) => prepareOther(topic, isContinued ? (last.foundId ?? '') : '')),
  )
  const found = await inspectQueue(cluster, name)
  const isTaken =
    [last, ...others].some(({ action }) => action === 'refuse' || action === 'replace') ||
    (!isContinued && (found.number !== 0 || (await hasKeys(cluster, keys.prefix))))
  const keyPlan = (await prepareKeys(cluster, { ...keyOptions, onConflict: 'replace' })).plan
  return {
    plan: planOldQueue({
      name,
      target,
      topics: topics.map(({ saved }) => saved.name),
      keyCount: keys.saved.keys.size,
      progress: last.action === 'nothing' ? 'finished' : isContinued ? 'begun' : 'none',
      isTaken,
      replaces,
      workerCount: found.workers,
      partRefusal: [keyPlan, last.plan, ...others.map(({ plan }) => plan)].find(({ refusal }) => refusal)
        ?.refusal,
    }),
    async run() {
      await last.run()
      return `restored the queue ${name}; calls on it wait until the cluster has migrated it`
    },
    progress: () => (current ?? last).progress(),
  }
}

async function hasKeys(cluster: PartCluster, prefix: string): Promise<boolean> {
  const key = bytesFromLatin1(prefix)
  const range = { ...plainRangeRequest, key, rangeEnd: prefixRange(key).end ?? key, countOnly: true }
  return decodeRangeResponse(await callKeys(cluster, 'Range', encodeRangeRequest(range))).count > 0
}

/** The operation needs no session, because repeating it does no harm. */
async function obliterate(cluster: PartCluster, queue: string): Promise<void> {
  const operations = [{ kind: 'obliterate', obliterate: { queue } }] as const
  const request = encodeWriteJobsRequest({ operations, txn: undefined, records: [], session: 0n, request: 0 })
  const response = await persistently(cluster.time, () => cluster.call('/quorate.Jobs/Write', request))
  orThrow(decodeWriteJobsResponse(response).results[0])
}
