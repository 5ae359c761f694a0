/** `quorate backup`: saves, checks and restores everything. docs/operate/recovery.md explains it to operators. */
import { existsSync } from 'node:fs'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { TopicBackup } from '../../kafka/backup/index.ts'
import { restoredRedisGroup } from '../../redis-leaderless/backup/index.ts'
import { configFromFlags, parseFlags, type ServerConfig } from '../../server/main/index.ts'
import { restoredImages, restoredRedisCatalog } from '../../server/redis/index.ts'
import { nodeArguments } from '../node/cluster.ts'
import { readDataNodes } from '../node/data-nodes.ts'
import { ClientArguments, connectionFlags } from '../shared/client-arguments.ts'
import { printJson } from '../shared/output.ts'
import { print } from '../shared/terminal.ts'
import { contentLines, type Manifest, partPaths, readManifest } from './manifest.ts'
import { setAside } from './old-cluster.ts'
import { checkRedis, type RedisParts, type RedisPaths, readRedis } from './redis-part.ts'
import {
  memberArguments,
  type RestoredRedis,
  reserveDirectory,
  restoreFlags,
  restoreMember,
} from './restore-member.ts'
import { saveBackup } from './save.ts'
import { withBackup } from './snapshot-file.ts'
import { checkTopicDirectory } from './topics-part.ts'

const isSet = { type: 'boolean' } as const

export async function runBackup([verb = '', ...args]: readonly string[]): Promise<void> {
  if (verb === 'save') await runSave(new ClientArguments(args, { ...connectionFlags, json: isSet }, {}))
  else if (verb === 'status') await runStatus(new ClientArguments(args, { json: isSet }, {}))
  else if (verb === 'restore') {
    const flags = {
      ...restoreFlags,
      cluster: isSet,
      replace: isSet,
      'listen-peer-urls': { type: 'string' },
    } as const
    await runRestore(new ClientArguments(args, flags, {}))
  } else {
    const problem = verb === '' ? 'quorate backup needs one more word' : `unknown command "backup ${verb}"`
    throw new QuorateError('flag-invalid', `${problem}; there are: save, status, restore`)
  }
}

async function runSave(args: ClientArguments): Promise<void> {
  const directory = args.name('the directory')
  const manifest = await saveBackup(args, directory)
  if (args.isJson) printJson(manifest)
  else printLines([`saved cluster ${manifest.cluster} in ${directory}`, ...contentLines(manifest)])
}

async function runStatus(args: ClientArguments): Promise<void> {
  const directory = args.name('the directory')
  const { manifest } = await checkBackup(directory)
  const title = `${directory} is a whole backup of cluster ${manifest.cluster} from ${manifest.savedAt}`
  if (args.isJson) printJson(manifest)
  else printLines([title, ...contentLines(manifest)])
}

async function runRestore(args: ClientArguments): Promise<void> {
  const directory = args.name('the directory')
  const own = memberArguments(args, ['listen-peer-urls'])
  if (args.has('replace') && !args.has('cluster'))
    throw new QuorateError('flag-invalid', '--replace is a flag of --cluster')
  const members = args.has('cluster') ? nodeArguments(own) : [own]
  const configs = members.map((flags) => configFromFlags(parseFlags(flags, process.env)))
  const { manifest, topics } = await checkBackup(directory)
  const { keys, redis } = manifest.parts
  const paths = partPaths(directory, manifest.number)
  if (args.has('cluster'))
    await reserveCluster(
      args,
      { directory: parseFlags(own, process.env)['data-dir'], backup: directory },
      configs,
    )
  for (const config of configs) {
    const parts = { topics, redis: restoredRedis(manifest.parts, paths) }
    await withBackup(paths.keys, 'required', (backup, file) => {
      // Another save may have replaced the backup since the check.
      if (file.sha256 !== keys.sha256) throw foreignPartError(paths.keys)
      return restoreMember({ args, config }, { backup, file, ...parts })
    })
  }
  printLines([`restored cluster ${manifest.cluster} as of ${manifest.savedAt}`, ...contentLines(manifest)])
  if (redis.hasListsOrStreams && configs.some(({ initialCluster }) => initialCluster.length > 1))
    printLines([
      'The Redis data has lists or streams. Start the members with --redis-mode consistent, or they cannot change them.',
    ])
}

/** After an interruption, two empty members would be a majority. So all directories are reserved before the first is filled. */
async function reserveCluster(
  args: ClientArguments,
  { directory, backup }: { readonly directory: string; readonly backup: string },
  configs: readonly ServerConfig[],
): Promise<void> {
  const aside = args.has('replace') ? await setAside(directory, backup) : undefined
  if (aside !== undefined) printLines([`moved the old data to ${aside}`])
  try {
    // They would start with the new cluster.
    const [dataNode] = readDataNodes([`--data-dir=${directory}`], {}).dataNodes
    if (dataNode !== undefined)
      throw new QuorateError('flag-invalid', `${directory} has the data node ${dataNode.name}`)
    for (const config of configs) await reserveDirectory(config)
  } catch (error) {
    if (!isQuorateError(error, 'flag-invalid')) throw error
    throw new QuorateError(error.code, `${error.message}; --replace moves the old data aside`)
  }
}

function restoredRedis({ redis, consistent }: RedisParts, paths: RedisPaths): RestoredRedis {
  const images = consistent
    ? restoredImages(consistent, readRedis(paths.consistent, consistent, 'restored'))
    : []
  return {
    contentId: consistent === undefined ? redis.sha256 : `${redis.sha256} and ${consistent.sha256}`,
    groups: [restoredRedisGroup(readRedis(paths.redis, redis, 'restored')), ...images],
    hasImage: consistent !== undefined,
    entries: (voters) => restoredRedisCatalog(redis.catalog ?? {}, consistent, voters),
  }
}

/** Reads all files. Errors: those of `readManifest`; `data-damaged` if a part is damaged, missing, or of another save. */
async function checkBackup(directory: string): Promise<{ manifest: Manifest; topics: TopicBackup }> {
  const manifest = readManifest(directory)
  const { parts } = manifest
  const paths = partPaths(directory, manifest.number)
  const listPath = `${paths.topics.directory}/${paths.topics.list}`
  const missing = [paths.keys, listPath, paths.redis, ...(parts.consistent ? [paths.consistent] : [])].find(
    (path) => !existsSync(path),
  )
  if (missing !== undefined)
    throw new QuorateError('data-damaged', `the backup is incomplete: ${missing} is missing`)
  const sha256 = await withBackup(paths.keys, 'required', (_, file) => file.sha256)
  if (sha256 !== parts.keys.sha256) throw foreignPartError(paths.keys)
  const { backup: topics } = await checkTopicDirectory(paths.topics.directory, paths.topics.list)
  if (topics.checksum !== parts.topics.checksum) throw foreignPartError(listPath)
  checkRedis(paths.redis, parts.redis)
  if (parts.consistent !== undefined) checkRedis(paths.consistent, parts.consistent)
  return { manifest, topics }
}

function foreignPartError(path: string): QuorateError {
  return new QuorateError('data-damaged', `${path} does not match the manifest: it is of another backup`)
}

function printLines(lines: readonly string[]): void {
  print(`${lines.join('\n')}\n`)
}
