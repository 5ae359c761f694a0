/** `quorate backup restore-part`: one part of a backup goes into the running cluster. See docs/operate/restore-part.md. */
import { isStoreUrl } from '../../base/io/index.ts'
import { Progress, print, printMessage } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { PlanOptions } from '../../server/backup/part-plans/index.ts'
import { type PartRestore, prepareTopic } from '../../server/backup/parts/index.ts'
import {
  gapWarning,
  parseRestoreTime,
  readSavedTopic,
  readStateInStore,
  type SavedPart,
  type SavedState,
  stateInDirectory,
} from '../../server/backup/restore/index.ts'
import { openBackupStore } from '../../server/backup/store/index.ts'
import { type ClientArguments, connectionFlags, type Flags, invalid } from '../shared/client-arguments.ts'
import { printLine } from '../shared/output.ts'
import { keyFileOf, warn } from './open-backup.ts'
import { ClusterCalls } from './part-cluster.ts'
import { withScratch } from './scratch.ts'

/** What the flags ask for. */
interface Wanted {
  /** Completes "restore ...". */
  readonly title: string
  open(state: SavedState, cluster: ClusterCalls): Promise<{ part: SavedPart; restore: PartRestore }>
}

const text = { type: 'string' } as const
const isSet = { type: 'boolean' } as const
export const partFlags: Flags = {
  ...connectionFlags,
  topic: text,
  as: text,
  replace: isSet,
  'dry-run': isSet,
}
/** Without a terminal, the progress goes into a log. */
const loggedProgressMs = 10_000

export async function runRestorePart(args: ClientArguments, place: string): Promise<void> {
  const wanted = wantedBy(args)
  const at = args.text('at')
  const atMs = at === undefined ? undefined : parseRestoreTime(at, Date.now())
  const cluster = await ClusterCalls.open(args)
  const prepare = async (state: SavedState): Promise<PartRestore> => {
    const { part, restore } = await wanted.open(state, cluster)
    const { lines, warnings, refusal, isDone } = restore.plan
    printLine(`Plan: restore ${wanted.title} of cluster ${state.manifest.cluster} as of ${part.savedAt}`)
    for (const line of lines) printLine(`  ${line}`)
    warn(atMs === undefined ? undefined : gapWarning(atMs, part.savedAt), ...warnings)
    if (refusal !== undefined) throw new QuorateError('conflict', refusal)
    if (!isDone) await part.check()
    return restore
  }
  try {
    if (!isStoreUrl(place)) return await run(args, await prepare(stateInDirectory(place)))
    const store = await openBackupStore(place, keyFileOf(args))
    await withScratch(args, async (scratch) => {
      const { result, warnings } = await readStateInStore(store, { atMs, scratch }, prepare)
      warn(...warnings)
      await run(args, result)
    })
  } finally {
    cluster.close()
  }
}

/** Error `flag-invalid`. */
function wantedBy(args: ClientArguments): Wanted {
  const onConflict: PlanOptions['onConflict'] = args.has('replace') ? 'replace' : 'refuse'
  const topic = args.text('topic')
  if (topic === undefined) throw invalid('name the part with --topic')
  return {
    title: `the topic ${topic}`,
    async open(state, cluster) {
      const part = await readSavedTopic(state, topic)
      const target = args.text('as') ?? topic
      return { part, restore: await prepareTopic(cluster, { ...part, target, onConflict }) }
    },
  }
}

async function run(args: ClientArguments, restore: PartRestore): Promise<void> {
  if (restore.plan.isDone) return print('There is nothing to do.\n')
  if (args.has('dry-run')) return print('This was a dry run: nothing is changed.\n')
  const progress = new Progress(restore.progress)
  const logging = process.stderr.isTTY
    ? undefined
    : setInterval(() => printMessage(`${restore.progress()}\n`), loggedProgressMs)
  try {
    printLine(await restore.run().finally(() => progress.end()))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    throw new QuorateError(
      error.code,
      `${error.message}. The restore is not complete: run the same command again`,
    )
  } finally {
    clearInterval(logging)
  }
}
