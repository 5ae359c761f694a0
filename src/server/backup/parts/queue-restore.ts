import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  decodeRestoreQueueResponse,
  encodeRestoreCommand,
  encodeRestoreQueueRequest,
  type RestoreCommand,
  type RestoredEntry,
  type RestoreQueueResponse,
} from '../../../etcd/codec/index.ts'
import { encodeRestoredEntry, growthOfEntry, jobLimits } from '../../../etcd/jobs/index.ts'
import { counted, type PlanOptions, planQueue } from '../part-plans/index.ts'
import { type PartCluster, type PartRestore, packed, persistently } from './part-restore.ts'
import type { SavedQueue } from './saved-queue.ts'

interface QueueOptions extends PlanOptions {
  readonly saved: SavedQueue
  readonly target: string
  /** Returns a hash of the pieces as a short text. */
  digest(pieces: Iterable<Uint8Array>): string
}

/** Fits any node, which accepts 512 KiB beyond its `--max-request-bytes`. A larger job has a request of its own. */
const requestBytesMax = 480 * 1024
const entryBytesMin = Math.ceil(requestBytesMax / jobLimits.operations)

/** Errors: those of the cluster and of the saved entries; `unimplemented` with the remedy. */
export async function prepareQueue(cluster: PartCluster, options: QueueOptions): Promise<PartRestore> {
  const { saved, target, onConflict, digest } = options
  const { isPaused, concurrency, rate, keys, name, topicId } = saved.row
  const numberCount = saved.jobCounts.reduce((sum, count) => sum + count, 0)
  const begin = {
    settings: { queue: target, isPaused, concurrency, rate, keys },
    numberCount,
    replacedNumber: 0,
    isMigrated: name === target && saved.row.isMigrated,
  }
  // The queue's topic has the saved name, so a queue under another name is not linked to it.
  const end = name === target ? { topicId, positions: saved.positions } : { topicId: '', positions: [] }
  const noStep = noStepOf(target)
  const ask = (step: Partial<RestoreCommand>): Promise<RestoreQueueResponse> =>
    persistently(cluster.time, () => send(cluster, { ...noStep, ...step }))

  const found = await inspectQueue(cluster, target)
  const bytes = { all: 0, undelivered: 0 }
  function* content(): Iterable<Uint8Array> {
    yield encodeRestoreCommand({ ...noStep, begin, end })
    let position = 0
    for (const entry of saved.entries(target)) {
      const growth = growthOfEntry(entry)
      bytes.all += growth
      if (position++ >= found.position) bytes.undelivered += growth
      yield encodeRestoredEntry(entry)
    }
  }
  const source = digest(content())
  let restoredCount = 0

  /** Sends a step, and returns the position up to which the queue is restored. */
  async function advance(step: Partial<RestoreCommand>): Promise<number> {
    const reached = await ask({ ...step, source })
    if (reached.source === source) return reached.position
    throw new QuorateError(
      'conflict',
      `the queue ${target} was obliterated, or another restore has taken it over`,
    )
  }

  async function run(): Promise<string> {
    let reached = await advance({ begin: { ...begin, replacedNumber: found.number } })
    let position = 0
    const sizeOf = (entry: RestoredEntry): number => Math.max(growthOfEntry(entry), entryBytesMin)
    for (const batch of packed(saved.entries(target), sizeOf, requestBytesMax)) {
      const entries = batch.slice(Math.max(reached - position, 0))
      if (entries.length > 0) reached = await advance({ position: reached, entries })
      position += batch.length
      restoredCount += batch.filter(({ kind }) => kind === 'job').length
    }
    await advance({ position, end })
    return `restored the queue ${target}`
  }

  return {
    plan: planQueue({ saved, target, source, found, bytes, replaces: onConflict === 'replace' }),
    run,
    progress: () => `${restoredCount} of ${counted(numberCount, 'job')} restored`,
  }
}

/** Returns what the cluster has of a queue. Errors: those of `prepareQueue`. */
export function inspectQueue(cluster: PartCluster, queue: string): Promise<RestoreQueueResponse> {
  return persistently(cluster.time, () => send(cluster, noStepOf(queue)))
}

function noStepOf(queue: string): RestoreCommand {
  return { queue, source: '', begin: undefined, position: 0, entries: [], end: undefined }
}

async function send(cluster: PartCluster, step: RestoreCommand): Promise<RestoreQueueResponse> {
  const request = encodeRestoreQueueRequest({ step: encodeRestoreCommand(step) })
  try {
    return decodeRestoreQueueResponse(await cluster.call('/quorate.Backup/RestoreQueue', request))
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    const text = 'this server cannot restore a queue: it is etcd, or an older release. Upgrade all nodes'
    throw new QuorateError('unimplemented', `${text} (${error.message})`)
  }
}
