/** `quorate backup restore-part`: one part of a backup goes into the running cluster. See docs/operate/restore-part.md. */
import { isStoreUrl } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { Progress, print, printMessage, shownText } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { databaseCount } from '../../redis/commands/index.ts'
import { offlineLines } from '../../server/backup/files/index.ts'
import { databaseName, type PlanOptions, type RedisDatabase } from '../../server/backup/part-plans/index.ts'
import {
  type PartRestore,
  prepareDatabase,
  prepareKeys,
  prepareOldQueue,
  prepareQueue,
  prepareTopic,
  RedisCalls,
} from '../../server/backup/parts/index.ts'
import {
  gapWarning,
  parseRestoreTime,
  readSavedPrefix,
  readSavedQueue,
  readSavedRedis,
  readSavedTopic,
  readStateInStore,
  requireOwnTopic,
  type SavedPart,
  type SavedState,
  stateInDirectory,
} from '../../server/backup/restore/index.ts'
import { openBackupStore } from '../../server/backup/store/index.ts'
import { type ClientArguments, connectionFlags, type Flags, invalid } from '../shared/client-arguments.ts'
import { printLine } from '../shared/output.ts'
import { keyFileOf, warn } from './open-backup.ts'
import { ClusterCalls } from './part-cluster.ts'
import { redisConnector } from './part-redis.ts'
import { withScratch } from './scratch.ts'

/** The part that the flags name, with the connections to its target. */
interface Wanted {
  /** The name of the part in the sentence "restore ...". */
  readonly title: string
  open(state: SavedState, scratch: string): Promise<{ part: SavedPart; restore: PartRestore }>
  close(): void
}

type Connect = (
  args: ClientArguments,
  name: string,
  options: PlanOptions & { target: string },
) => Promise<Wanted>

const text = { type: 'string' } as const
const isSet = { type: 'boolean' } as const
export const partFlags: Flags = {
  ...connectionFlags,
  ...{ topic: text, queue: text, prefix: text, 'redis-db': text, as: text },
  ...{ replace: isSet, keep: isSet, 'dry-run': isSet },
}
const kinds: Readonly<Record<string, Connect>> = {
  topic: forTopic,
  queue: forQueue,
  prefix: forKeys,
  'redis-db': forDatabase,
}
/** The interval of progress lines if the output is no terminal. */
const loggedProgressMs = 10_000

export async function runRestorePart(args: ClientArguments, place: string): Promise<void> {
  const at = args.text('at')
  const atMs = at === undefined ? undefined : parseRestoreTime(at, Date.now())
  const wanted = await wantedBy(args)
  const prepare = async (state: SavedState, scratch: string): Promise<PartRestore> => {
    const { part, restore } = await wanted.open(state, scratch)
    const { lines, warnings, refusal, isDone } = restore.plan
    printLine(`Plan: restore ${wanted.title} of cluster ${state.manifest.cluster} as of ${part.savedAt}`)
    for (const line of [...lines, ...offlineLines(part.older ?? [])]) printLine(`  ${line}`)
    warn(atMs === undefined ? undefined : gapWarning(atMs, part.savedAt), ...warnings)
    if (refusal !== undefined) throw new QuorateError('conflict', shownText(Buffer.from(refusal)))
    if (!isDone) await part.check()
    return restore
  }
  await withScratch(args, async (scratch) => {
    if (!isStoreUrl(place)) return await run(args, await prepare(stateInDirectory(place), scratch))
    const store = await openBackupStore(place, keyFileOf(args))
    const { result, warnings } = await readStateInStore(store, { atMs, scratch }, (state) =>
      prepare(state, scratch),
    )
    warn(...warnings)
    await run(args, result)
  }).finally(() => wanted.close())
}

/** Returns the part that the flags name, connected to its target. Errors: `flag-invalid`, those of the client. */
function wantedBy(args: ClientArguments): Promise<Wanted> {
  const [given, other] = Object.entries(kinds).filter(([flag]) => args.text(flag) !== undefined)
  if (given === undefined || other !== undefined)
    throw invalid('name one part, with --topic, --queue, --prefix or --redis-db')
  if (args.has('replace') && args.has('keep'))
    throw invalid('--replace deletes what the target has, and --keep keeps it: give one')
  if (args.text('as') === '') throw invalid('--as must not be empty')
  const [flag, connect] = given
  const name = args.text(flag) ?? ''
  const onConflict = args.has('replace') ? 'replace' : args.has('keep') ? 'keep' : 'refuse'
  return connect(args, name, { target: args.text('as') ?? name, onConflict })
}

async function forTopic(...[args, name, options]: Parameters<Connect>): Promise<Wanted> {
  if (options.onConflict === 'keep')
    throw invalid(
      '--keep is not for a topic, because both have the same offsets: restore it beside the other with --as',
    )
  const cluster = await ClusterCalls.open(args)
  return {
    title: `the topic ${name}`,
    async open(state, scratch) {
      await requireOwnTopic(state, { name, target: options.target }, scratch)
      const part = await readSavedTopic(state, name)
      return { part, restore: await prepareTopic(cluster, { ...part, ...options }) }
    },
    close: () => cluster.close(),
  }
}

async function forQueue(...[args, name, options]: Parameters<Connect>): Promise<Wanted> {
  if (options.onConflict === 'keep')
    throw invalid('--keep is not for a queue: restore it beside the other with --as')
  const cluster = await ClusterCalls.open(args)
  return {
    title: `the queue ${name}`,
    async open(state, scratch) {
      const part = await readSavedQueue(state, name, scratch)
      if ('old' in part) return { part, restore: await prepareOldQueue(cluster, part.old, options) }
      return { part, restore: await prepareQueue(cluster, { ...part, ...options }) }
    },
    close: () => cluster.close(),
  }
}

async function forKeys(...[args, prefix, { target, onConflict }]: Parameters<Connect>): Promise<Wanted> {
  const bytesOf = (name: string): string => Buffer.from(name).toString('latin1')
  const cluster = await ClusterCalls.open(args)
  return {
    title: prefix === '' ? 'all keys' : `the keys under ${prefix}`,
    async open(state) {
      const part = await readSavedPrefix(state, bytesOf(prefix))
      return { part, restore: await prepareKeys(cluster, { ...part, target: bytesOf(target), onConflict }) }
    },
    close: () => cluster.close(),
  }
}

async function forDatabase(...[args, name, options]: Parameters<Connect>): Promise<Wanted> {
  const [saved, target] = [databaseOf('--redis-db', name), databaseOf('--as', options.target)]
  const calls = new RedisCalls(await redisConnector(args, target), target)
  return {
    title: databaseName(saved),
    async open(state, scratch) {
      const part = await readSavedRedis(state, saved, scratch)
      const world = {
        calls,
        time: createNodeTime(),
        warn: (text: string) => warn(shownText(Buffer.from(text))),
      }
      const restore = await prepareDatabase({ ...part, ...options, ...world, target })
      return { part, restore }
    },
    close: () => calls.close(),
  }
}

function databaseOf(flag: string, name: string): RedisDatabase {
  if (name === 'cluster') return name
  if (/^\d+$/.test(name) && Number(name) < databaseCount) return Number(name)
  throw invalid(`${flag} is "${name}", but must be a number from 0 to ${databaseCount - 1}, or cluster`)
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
  await restore.removeMarker?.().catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    const remedy = 'Do not restore again, but delete the keys that have quorate-restore: in their names'
    warn(`the restore is complete, but its marker may remain: ${error.message}. ${remedy}`)
  })
}
