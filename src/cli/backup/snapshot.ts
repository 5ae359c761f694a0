/** `quorate snapshot`: saves, checks and restores keys in etcd's format, and topics. See docs/operate/recovery.md. */

import { print } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { backupStatus, countJobs } from '../../etcd/backup/index.ts'
import { type BackupRow, withOpenTopics } from '../../kafka/backup/index.ts'
import {
  type ClusterSource,
  checkTopicDirectory,
  hasManifest,
  jobsText,
  passwordWarning,
  saveSnapshot,
  saveTopicDirectory,
  withBackup,
  withCut,
} from '../../server/backup/files/index.ts'
import { restoreMember } from '../../server/backup/restore/index.ts'
import { directoryConfigFromFlags, parseFlags } from '../../server/main/index.ts'
import { viewOf } from '../inspect/status.ts'
import { ClientArguments, connectionFlags, withoutEtcdctl } from '../shared/client-arguments.ts'
import { connectMember, endpointsOf, findEndpoint } from '../shared/member-flags.ts'
import { printJson, printTable } from '../shared/output.ts'
import { sourceOf } from './member-source.ts'
import { memberArguments, restoreByFlags, restoreFlags } from './restore-flags.ts'

const text = { type: 'string' } as const
const isSet = { type: 'boolean' } as const
const noRedis = 'Redis data is not in it. "quorate backup save DIRECTORY" saves everything.'
const onlyWithJobs = 'A restore into etcd, or into a Quorate up to 0.3, leaves them out.'
const noTopics = 'Topics are not in it: no records, groups, schemas or webhooks.'

export async function runSnapshot([verb = '', ...args]: readonly string[]): Promise<void> {
  if (verb === 'save')
    await runSave(new ClientArguments(args, { ...connectionFlags, topics: text }, {}, withoutEtcdctl))
  else if (verb === 'status') await runStatus(new ClientArguments(args, { json: isSet, topics: text }, {}))
  else if (verb === 'restore')
    await runRestore(
      new ClientArguments(args, { ...restoreFlags, 'skip-hash-check': isSet, topics: text }, {}),
    )
  else {
    const problem =
      verb === '' ? 'quorate snapshot needs one more word' : `unknown command "snapshot ${verb}"`
    throw new QuorateError('flag-invalid', `${problem}; there are: save, status, restore`)
  }
}

async function runSave(args: ClientArguments): Promise<void> {
  const path = args.name('the file')
  const topics = args.text('topics')
  // If no member has a majority, the first endpoint is saved anyway.
  const address = await findEndpoint(args).catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    return endpointsOf(args)[0]
  })
  const client = connectMember(args, { address })
  try {
    const member = sourceOf(client)
    const lines: string[] = []
    const save = (source: ClusterSource, beginning?: readonly BackupRow[]): Promise<unknown> =>
      saveSnapshot(source, path, async (partPath) => {
        const { revision, totalSize, jobs, warning } = await withBackup(partPath, 'required', (backup) => ({
          ...backupStatus(backup),
          jobs: countJobs(backup.jobRows()),
          warning: passwordWarning(backup),
        }))
        const saved =
          topics === undefined ? noTopics : await saveTopicDirectory(source, topics, { beginning, revision })
        // etcd has only keys, so it needs no notes about topics and Redis data. It is recognised by its lack of Members/View.
        const isEtcd = topics === undefined && (await viewOf(client).catch(() => 'unknown')) === undefined
        lines.push(
          `saved ${path}: revision ${revision}, ${totalSize} bytes`,
          ...(jobs === undefined ? [] : [`It has ${jobsText(jobs)}. ${onlyWithJobs}`]),
          ...(isEtcd ? [] : [saved, noRedis]),
        )
        if (warning !== undefined) lines.push(warning)
      })
    const saveCut = (beginning: readonly BackupRow[]): Promise<unknown> =>
      withCut(member, (source) => save(source, beginning))
    await (topics === undefined ? save(member) : withOpenTopics(member, saveCut))
    print(`${lines.join('\n')}\n`)
  } finally {
    client.close()
  }
}

async function runStatus(args: ClientArguments): Promise<void> {
  const status = await withBackup(fileOf(args), 'if-present', (backup) => ({
    ...backupStatus(backup),
    jobs: countJobs(backup.jobRows()),
  }))
  const directory = args.text('topics')
  const topics = directory === undefined ? undefined : (await checkTopicDirectory(directory)).status
  if (args.isJson) {
    printJson(topics === undefined ? status : { ...status, topics })
    return
  }
  const { hash, revision, totalKey, totalSize, version } = status
  const titles = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION']
  printTable(titles, [
    [hash?.toString(16), String(revision), String(totalKey), String(totalSize), version || undefined],
  ])
  if (status.jobs !== undefined)
    printTable(['QUEUES', 'JOBS'], [[status.jobs.queueCount, status.jobs.jobCount]])
  if (topics === undefined) return
  const { groups, partitions, bytes } = topics
  printTable(
    ['TOPICS', 'PARTITIONS', 'GROUPS', 'RECORD BYTES', 'KEYS REVISION'],
    [[topics.topics, partitions, groups, bytes, topics.revision]],
  )
}

async function runRestore(args: ClientArguments): Promise<void> {
  const path = fileOf(args)
  const config = directoryConfigFromFlags(parseFlags(memberArguments(args), process.env))
  const directory = args.text('topics')
  const topics = directory === undefined ? undefined : (await checkTopicDirectory(directory)).backup
  await withBackup(path, args.has('skip-hash-check') ? 'never' : 'required', async (backup, file) => {
    await restoreByFlags(args, config, (member) => restoreMember(member, { backup, file, topics }))
    if (args.has('skip-hash-check') && !file.hasChecksum && backup.appliedIndex > 0)
      print(`${withoutLogText(backup.appliedIndex)}\n`)
  })
  print(
    `A snapshot has no ${topics === undefined ? 'topics and no ' : ''}Redis data, so none was restored.\n`,
  )
}

function fileOf(args: ClientArguments): string {
  const path = args.name('the file')
  if (!hasManifest(path)) return path
  throw new QuorateError('flag-invalid', `${path} is a backup of everything: use "quorate backup" for it`)
}

function withoutLogText(appliedIndex: number): string {
  return (
    `The file is a copy of an etcd database, which may lack the latest writes: all after entry ${appliedIndex} of etcd's log. ` +
    'If etcd still runs, use "quorate snapshot save" instead.'
  )
}
