import { nearest } from '../../../base/util/index.ts'
import { jobState, type QueueRow, type RestoreQueueResponse } from '../../../etcd/codec/index.ts'
import { counted, listed, type Plan, sizeText } from './plan.ts'

interface QueueFacts {
  readonly saved: {
    readonly row: QueueRow
    readonly scheduleCount: number
    readonly jobCounts: readonly number[]
    readonly cutChildCount: number
    readonly orphanCount: number
  }
  readonly target: string
  /** Names the saved content. */
  readonly source: string
  readonly found: RestoreQueueResponse
  /** What the entries need of the quota: all, and those after the position of the target. */
  readonly bytes: { readonly all: number; readonly undelivered: number }
  readonly replaces: boolean
}

type Action = 'create' | 'continue' | 'nothing' | 'restart' | 'replace' | 'refuse'

export function planQueue(facts: QueueFacts): Plan {
  const { saved, target, bytes } = facts
  const { row, jobCounts, cutChildCount, orphanCount } = saved
  const action = actionOf(facts)
  const counts = Object.entries(jobState).flatMap(([name, state]) =>
    jobCounts[state] ? `${jobCounts[state]} ${name}` : [],
  )
  const lines = [
    `jobs       ${counts.join(', ') || 'none'}; about ${sizeText(bytes.all)}`,
    `schedules  ${saved.scheduleCount}`,
    `settings   ${settingsText(row)}`,
    `target     ${targetText(action, facts)}`,
  ]
  const notes = [
    [jobCounts[jobState.running], `running jobs wait again: ${jobCounts[jobState.running]}`],
    [cutChildCount, `children in other queues that were not over count as cancelled: ${cutChildCount}`],
    [orphanCount, `jobs whose parents are in other queues go on without them: ${orphanCount}`],
    [row.topicId !== '' && row.name !== target, `${target} takes no records from the topic of ${row.name}`],
  ] as const
  return {
    lines: [...lines, ...notes.flatMap(([applies, text]) => (applies ? `note       ${text}` : []))],
    warnings: [],
    refusal: refusalOf(action, facts),
    isDone: action === 'nothing',
  }
}

function actionOf({ found, source, replaces }: QueueFacts): Action {
  if (found.number === 0) return 'create'
  if (found.source === source) return found.isRestoring ? 'continue' : 'nothing'
  if (found.isRestoring) return 'restart'
  return replaces ? 'replace' : 'refuse'
}

function settingsText({ isPaused, concurrency, rate, keys }: QueueRow): string {
  const settings = [
    isPaused && 'paused',
    concurrency !== 0 && `concurrency ${concurrency}`,
    rate !== undefined && `${counted(rate.count, 'start')} in ${rate.perMs} ms`,
    keys !== undefined &&
      (keys.inOrder || keys.concurrency !== 0 || keys.rate !== undefined) &&
      'limits for keys',
  ]
  return settings.filter(Boolean).join(', ') || 'the defaults'
}

function targetText(action: Action, { target, bytes }: QueueFacts): string {
  switch (action) {
    case 'create':
      return `creates ${target}; it refuses workers and changes until it is complete`
    case 'continue':
      return `continues the interrupted restore of ${target}: about ${sizeText(bytes.undelivered)} are left`
    case 'restart':
      return `begins ${target} anew, because its interrupted restore was of another state`
    case 'replace':
      return `DELETES ${target} with its jobs and schedules first; it then refuses workers and changes until it is complete`
    case 'nothing':
      return `${target} was restored from this state before; to do it again, obliterate the queue first`
    case 'refuse':
      return `${target} exists`
  }
}

function refusalOf(action: Action, { target, found, bytes }: QueueFacts): string | undefined {
  if (action === 'nothing') return undefined
  if (action === 'refuse')
    return (
      `the queue ${target} exists, perhaps because a client has used it again. ` +
      'Give --as NAME to restore beside it, or --replace to delete it with its jobs'
    )
  if (found.workers > 0) return `the queue ${target} has ${counted(found.workers, 'worker')}: stop them first`
  const [needed, room] = [
    action === 'continue' ? bytes.undelivered : bytes.all,
    Math.max(found.quotaBytes - found.usedBytes, 0),
  ]
  if (needed <= room) return undefined
  const credit = action === 'replace' || action === 'restart' ? `, such as ${target}` : ''
  return (
    `the queue does not fit: it needs about ${sizeText(needed)}, and the quota of jobs has room for ${sizeText(room)}. ` +
    `Drain or obliterate queues first${credit}, or raise --jobs-quota-bytes`
  )
}

interface OldQueueFacts {
  readonly name: string
  readonly target: string
  readonly topics: readonly string[]
  readonly keyCount: number
  /** Of an earlier run of the same command. */
  readonly progress: 'none' | 'begun' | 'finished'
  /** The cluster has other jobs, keys or topics of this queue. */
  readonly isTaken: boolean
  readonly replaces: boolean
  readonly workerCount: number
  /** The first refusal of the keys or of a topic. */
  readonly partRefusal: string | undefined
}

/** Plans the restore of a queue that an earlier release has kept in topics and keys. */
export function planOldQueue(facts: OldQueueFacts): Plan {
  const { name, target, topics, keyCount, progress, isTaken, replaces, workerCount, partRefusal } = facts
  const saved = `format     of an earlier release: ${counted(keyCount, 'key')}, and the topics ${listed(topics)}`
  const plan = (text: string, refusal: string | undefined, isDone = false): Plan => ({
    lines: [saved, `target     ${text}`],
    warnings: [],
    refusal,
    isDone,
  })
  if (target !== name)
    return plan(
      target,
      'a queue of an earlier release can only get its own name: leave out --as, or use another cluster',
    )
  if (progress === 'finished')
    return plan(
      `${name} was restored from this state before; to do it again, obliterate the queue first`,
      undefined,
      true,
    )
  if (isTaken && !replaces)
    return plan(
      `${name} exists`,
      `the queue ${name} exists, or some of its topics or keys do. Give --replace to delete them with its jobs`,
    )
  const hasWorkers = replaces && workerCount > 0
  const refusal = hasWorkers
    ? `the queue ${name} has ${counted(workerCount, 'worker')}: stop them first`
    : partRefusal
  if (progress === 'begun') return plan(`continues the interrupted restore of ${name}`, refusal)
  const start = isTaken
    ? `DELETES ${name} with its jobs, schedules, topics and keys first`
    : `creates ${name}`
  return plan(`${start}; the cluster migrates it when it is complete`, refusal)
}

export function missingQueueText(
  name: string,
  { savedAt, names }: { savedAt: string; names: readonly string[] },
): string {
  const near = nearest(name, names)
  const has = names.length === 0 ? 'It has no queues' : `It has ${listed(names.toSorted())}`
  return `the backup has no queue ${name} as of ${savedAt}${near === undefined ? '.' : `; did you mean ${near}?`} ${has}`
}
