/** `quorate backup`: saves, checks and restores everything. docs/operate/recovery.md explains it to operators. */
import { isStoreUrl, parseStoreUrl } from '../../base/io/index.ts'
import { print, printMessage } from '../../base/terminal/index.ts'
import { messageOf, QuorateError, readDurationMs } from '../../base/util/index.ts'
import { contentLines, type Manifest, saveInDirectory, saveInStore } from '../../server/backup/files/index.ts'
import { ageWarning, type CheckedBackup, restoreBackup } from '../../server/backup/restore/index.ts'
import { openBackupStore } from '../../server/backup/store/index.ts'
import { directoryConfigFromFlags, parseFlags } from '../../server/main/index.ts'
import { describeMembers } from '../inspect/mixed-releases.ts'
import { nodeArguments } from '../node/cluster.ts'
import { ClientArguments, connectionFlags, type Flags } from '../shared/client-arguments.ts'
import { printJson } from '../shared/output.ts'
import { runList } from './list.ts'
import { findCluster } from './member-source.ts'
import { keyFileOf, warn, withCheckedBackup } from './open-backup.ts'
import { memberArguments, reserveCluster, restoreByFlags, restoreFlags } from './restore-flags.ts'
import { partFlags, runRestorePart } from './restore-part.ts'
import { withScratch } from './scratch.ts'
import { verifyBackup } from './verify.ts'

interface Verb {
  readonly flags: Flags
  /** `place` is a directory, or the URL of an object store. */
  run(args: ClientArguments, place: string): Promise<void>
}

const isSet = { type: 'boolean' } as const
const text = { type: 'string' } as const
const storeFlags = { 'backup-key-file': text, 'scratch-dir': text }
const readFlags = { ...storeFlags, at: text }

const verbs: ReadonlyMap<string, Verb> = new Map<string, Verb>([
  ['save', { run: runSave, flags: { ...connectionFlags, ...storeFlags, retention: text, json: isSet } }],
  ['list', { run: runList, flags: { 'backup-key-file': text, json: isSet } }],
  ['status', { run: runStatus, flags: { ...readFlags, json: isSet } }],
  ['verify', { run: runVerify, flags: { ...readFlags, 'root-password-file': text } }],
  ['restore-part', { run: runRestorePart, flags: { ...partFlags, ...readFlags } }],
  [
    'restore',
    {
      run: runRestore,
      flags: { ...restoreFlags, ...readFlags, cluster: isSet, replace: isSet, 'listen-peer-urls': text },
    },
  ],
])

export async function runBackup([word = '', ...rest]: readonly string[]): Promise<void> {
  const verb = verbs.get(word)
  if (verb === undefined) {
    const problem = word === '' ? 'quorate backup needs one more word' : `unknown command "backup ${word}"`
    throw new QuorateError('flag-invalid', `${problem}; there are: ${[...verbs.keys()].join(', ')}`)
  }
  const args = new ClientArguments(rest, verb.flags, {})
  await verb.run(args, placeOf(args))
}

function placeOf(args: ClientArguments): string {
  const place = args.name('the directory or URL')
  if (isStoreUrl(place)) return parseStoreUrl(place).url
  const flag = ['at', 'retention', 'backup-key-file'].find((name) => args.text(name) !== undefined)
  if (flag === undefined) return place
  throw new QuorateError(
    'flag-invalid',
    `--${flag} needs a URL with s3:// or file://. A plain directory has one backup, without encryption`,
  )
}

async function runSave(args: ClientArguments, place: string): Promise<void> {
  const manifest = isStoreUrl(place)
    ? await saveAtUrl(args, place)
    : await saveInDirectory(await findCluster(args), place)
  if (args.isJson) return printJson(manifest)
  const absent = await describeMembers(args, manifest.parts.redis.absentMembers)
  printLines([`saved cluster ${manifest.cluster} in ${place}`, ...contentLines(manifest, absent)])
}

async function saveAtUrl(args: ClientArguments, url: string): Promise<Manifest> {
  const retentionMs = retentionMsOf(args)
  const store = await openBackupStore(url, keyFileOf(args))
  const request = { ...(await findCluster(args)), retentionMs }
  const manifest = await withScratch(args, (scratch) => saveInStore(request, store, scratch))
  await store
    .removeGarbage()
    .catch((error: unknown) =>
      printMessage(`quorate: expired objects were not removed: ${messageOf(error)}\n`),
    )
  return manifest
}

/** Reads `--retention`, which needs a unit. Taking a bare number for seconds would remove backups if the user means days. */
function retentionMsOf(args: ClientArguments): number | undefined {
  const given = args.text('retention')
  if (given === undefined) return undefined
  const ms = readDurationMs(given) ?? 0
  if (ms > 0) return ms
  throw new QuorateError(
    'flag-invalid',
    `--retention must be a duration with a unit, such as 7d, not "${given}"`,
  )
}

function runStatus(args: ClientArguments, place: string): Promise<void> {
  return withDatedBackup(args, place, (backup) => {
    requireWhole(backup)
    const { manifest, span } = backup
    const kind = manifest.parts.older === undefined ? 'whole backup' : 'backup'
    const title = `${place} is a ${kind} of cluster ${manifest.cluster} from ${manifest.savedAt}`
    const times = span ? [`A restore can go to any time from ${span.from} to ${span.to}`] : []
    if (args.isJson) printJson({ ...manifest, span })
    else printLines([title, ...contentLines(manifest), ...times])
    requireOneTime(manifest)
  })
}

function runVerify(args: ClientArguments, place: string): Promise<void> {
  return withDatedBackup(args, place, async (backup) => {
    const { manifest } = backup
    const { redisKeyCount } = await verifyBackup(args, backup)
    requireWhole(backup)
    printLines([
      `verified the backup of cluster ${manifest.cluster} from ${manifest.savedAt}`,
      ...contentLines(manifest),
      `A restored node has all keys and partitions. Redis keys that it has now: ${redisKeyCount}`,
    ])
    requireOneTime(manifest)
  })
}

/** Like `withCheckedBackup`, but warns if the newest state of a continuous backup is old. */
function withDatedBackup(
  args: ClientArguments,
  place: string,
  use: (backup: CheckedBackup) => Promise<void> | void,
): Promise<void> {
  // The clock is read first, because a long download would make every backup look old.
  const nowMs = Date.now()
  return withCheckedBackup(args, place, (backup) => {
    warn(backup.span && ageWarning(backup.manifest.savedAt, nowMs))
    return use(backup)
  })
}

/** Throws if the backup has any damage, even damage that a restore gets around. */
function requireWhole({ detour }: CheckedBackup): void {
  if (detour !== undefined) throw new QuorateError('data-damaged', `${detour}, so a restore still works`)
}

/** Throws if the backup has offline parts, which lack the last writes of their groups. */
function requireOneTime({ parts: { older } }: Manifest): void {
  if (older !== undefined)
    throw new QuorateError(
      'data-damaged',
      'the backup lacks the last writes of groups that were offline. A restore still works',
    )
}

async function runRestore(args: ClientArguments, place: string): Promise<void> {
  const own = memberArguments(args, ['listen-peer-urls'])
  if (args.has('replace') && !args.has('cluster'))
    throw new QuorateError('flag-invalid', '--replace is a flag of --cluster')
  const members = args.has('cluster') ? nodeArguments(own) : [own]
  const configs = members.map((flags) => directoryConfigFromFlags(parseFlags(flags, process.env)))
  await withDatedBackup(args, place, async (backup) => {
    const { manifest } = backup
    warn(backup.detour)
    if (args.has('cluster')) {
      const directory = parseFlags(own, process.env)['data-dir']
      await reserveCluster(args, { directory, backup: backup.directory }, configs)
    }
    const skipsRevisions = args.text('bump-revision') === undefined
    for (const config of configs)
      await restoreByFlags(args, config, (member) => restoreBackup(backup, { ...member, skipsRevisions }))
    printLines([`restored cluster ${manifest.cluster} as of ${manifest.savedAt}`, ...contentLines(manifest)])
    if (
      manifest.parts.redis.hasListsOrStreams &&
      configs.some(({ initialCluster }) => initialCluster.length > 1)
    )
      printLines([
        'The Redis data has lists or streams, which several members can change only in the consistent mode.',
        'If the saved cluster has chosen the always-writable mode, start the members with --redis-mode consistent.',
      ])
  })
}

function printLines(lines: readonly string[]): void {
  print(`${lines.join('\n')}\n`)
}
