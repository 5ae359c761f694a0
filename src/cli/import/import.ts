/** `quorate import`: copies keys, leases, users and roles, or other data, into a running cluster of Quorate. */

import { existsSync } from 'node:fs'
import { Progress, print, printMessage } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { countJobs } from '../../etcd/backup/index.ts'
import { type BackupFile, jobsText, withBackup } from '../../server/backup/files/index.ts'
import { isAclFile, runAclImport } from '../import-redis/acl-import.ts'
import { isRedisImport, runRedisImport } from '../import-redis/import-redis.ts'
import { ClientArguments, connectionFlags, type Flags, withoutEtcdctl } from '../shared/client-arguments.ts'
import { connectMember, findEndpoint } from '../shared/member-flags.ts'
import { onStop } from '../shared/output.ts'
import { copyAccess } from './access-copy.ts'
import { BackupSource } from './backup-source.ts'
import { KeyCopy } from './key-copy.ts'
import { runSchemaImport } from './schema-import.ts'
import { type ImportSource, RunningSource } from './source.ts'
import { whyUnsuitable } from './unsuitable-path.ts'

const text = { type: 'string' } as const
const isSet = { type: 'boolean' } as const
const flags: Flags = {
  from: text,
  continue: isSet,
  merge: isSet,
  schemas: isSet,
  'schema-registry': text,
  'restore-ttls': isSet,
  'skip-hash-check': isSet,
  'from-ca-file': text,
  'from-cert-file': text,
  'from-key-file': text,
  'from-user': text,
  'from-password-file': text,
}

export async function runImport(values: readonly string[]): Promise<void> {
  const args = new ClientArguments(values, flags, connectionFlags, withoutEtcdctl)
  if (args.has('schemas')) return runSchemaImport(args)
  if (args.text('schema-registry') !== undefined)
    throw new QuorateError('flag-invalid', '--schema-registry is only for --schemas')
  if (await isAclFile(args.text('from') ?? '')) return runAclImport(args)
  if (isRedisImport(args)) return runRedisImport(args)
  const from = args.text('from')
  if (from === undefined)
    throw new QuorateError(
      'flag-invalid',
      '--from is missing: the URL of an etcd or a Redis, or the path of a backup',
    )
  const problem = existsSync(from) ? await whyUnsuitable(from) : undefined
  if (problem !== undefined) throw new QuorateError('data-damaged', `${from} cannot be imported: ${problem}`)
  if (args.has('merge')) throw new QuorateError('flag-invalid', '--merge is only for Redis data')
  if (!existsSync(from)) {
    if (from.includes('/') && !from.includes('://'))
      throw new QuorateError('file-not-found', `--from: there is no file or directory ${from}`)
    await copyFrom(
      new RunningSource(connectMember(args, { server: 'from', prefix: 'from-' })),
      args,
      followChanges,
    )
    return
  }
  const check = args.has('skip-hash-check') ? 'never' : 'required'
  await withBackup(from, check, async (backup, file) => {
    const source = new BackupSource(backup)
    const jobs = countJobs(backup.jobRows())
    file.endProgress()
    if (jobs !== undefined)
      printMessage(
        `The import leaves out ${jobsText(jobs)}. "quorate snapshot restore" keeps them, and ` +
          '"quorate backup restore-part --queue" brings a queue of a backup into a running cluster.\n',
      )
    await copyFrom(source, args, (copy) => copyOnce(copy, file))
  })
}

/** Copies users and roles, and then runs `copyKeys`, which returns when all keys are copied. */
async function copyFrom(
  source: ImportSource,
  args: ClientArguments,
  copyKeys: (copy: KeyCopy) => Promise<void>,
): Promise<void> {
  const target = connectMember(args, { address: await findEndpoint(args) })
  const copy = new KeyCopy(source, target)
  let isStopping = false
  onStop(() => {
    isStopping = true
    // Ctrl-C means that the writers of a running source have stopped, so its last changes are still copied.
    if (source instanceof RunningSource) copy.stop()
    else target.close()
  })
  try {
    if (!args.has('continue')) await copy.requireEmptyTarget()
    for (const line of await copyAccess(source, target)) print(`${line}\n`)
    await copyKeys(copy)
  } catch (error) {
    if (!isStopping) throw error
    throw new QuorateError('cancelled', 'stopped before everything was copied: run it again with --continue')
  } finally {
    copy.close()
    source.close()
    target.close()
  }
}

async function copyOnce(copy: KeyCopy, file: BackupFile): Promise<void> {
  const revision = await copyAll(copy)
  file.requireUnchanged()
  print(`All ${copy.comparedKeys} keys are copied, as at revision ${revision} of the backup.\n`)
}

async function copyAll(copy: KeyCopy): Promise<number> {
  const progress = new Progress(() => `${copy.comparedKeys} keys compared, ${copy.writtenKeys} copied`)
  try {
    return await copy.copyAll()
  } finally {
    progress.end()
  }
}

async function followChanges(copy: KeyCopy): Promise<void> {
  while (!copy.isFinished) {
    try {
      const revision = await copyAll(copy)
      print(
        `The keys are as at revision ${revision} of the source, and changes are copied as they happen.\n` +
          'To move: stop all writers of the source, press Ctrl-C, and start them with the addresses of the target.\n',
      )
      await copy.follow(revision)
      print(`Everything up to revision ${copy.revision} is copied.\n`)
    } catch (error) {
      if (!isCompacted(error)) throw error
      printMessage('The source has compacted what was still to be copied: comparing all keys again.\n')
    }
  }
}

function isCompacted(error: unknown): boolean {
  return (
    isQuorateError(error, 'revision-compacted') ||
    (error instanceof Error && /has been compacted/.test(error.message))
  )
}
