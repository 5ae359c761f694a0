/**
 * `quorate import` for Redis data: copies an RDB file, or follows a running Redis or Valkey, through the Redis port of Quorate.
 *
 * Invariants
 * 1. Nothing is written before the whole file was read once, so a damaged, newer or unsuitable one changes nothing.
 * 2. No command of the source runs twice. If the outcome of one is unknown, the import ends.
 * 3. It acknowledges to the source only what the target has acknowledged.
 *
 * Files in reading order: `target`, `rdb-file`, `survey`, `file-copy`; for a running source `replica`, `spool`,
 * `command-stream`, `follower`, `replicated-commands`, `held-ttls`.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { Progress, print, printMessage } from '../../base/terminal/index.ts'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { isRdbFile } from '../../redis/rdb/index.ts'
import { exitCode } from '../exit-codes.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { onStop } from '../shared/output.ts'
import { findRedis, isRedisUrl, redisAddress } from '../shared/redis-address.ts'
import type { RedisAddress } from '../shared/redis-connection.ts'
import { CommandStream } from './command-stream.ts'
import { FileCopy } from './file-copy.ts'
import { Follower } from './follower.ts'
import { HeldTtls } from './held-ttls.ts'
import { RdbFile } from './rdb-file.ts'
import { Replica } from './replica.ts'
import { Spool, temporaryFile } from './spool.ts'
import { Survey } from './survey.ts'
import { type Abilities, Target } from './target.ts'

interface Import {
  readonly args: ClientArguments
  readonly target: Target
  readonly abilities: Abilities
  /** Aborts on Ctrl-C. */
  readonly stop: AbortSignal
}

/** Whether the arguments of `quorate import` are about Redis data. */
export function isRedisImport(args: ClientArguments): boolean {
  const from = args.text('from') ?? ''
  if (args.has('restore-ttls') || isRedisUrl(from) || isRedisUrl(args.text('endpoints') ?? '')) return true
  if (statSync(from, { throwIfNoEntry: false })?.isFile() !== true) return false
  const [file, start] = [openSync(from, 'r'), new Uint8Array(16)]
  readSync(file, start)
  closeSync(file)
  return isRdbFile(start) || from.endsWith('.rdb')
}

export async function runRedisImport(args: ClientArguments): Promise<void> {
  const from = args.text('from') ?? ''
  if (args.has('restore-ttls') === (from !== ''))
    throw new QuorateError('flag-invalid', 'give either --from, with a URL or an RDB file, or --restore-ttls')
  if (args.has('continue') && args.has('merge'))
    throw new QuorateError(
      'flag-invalid',
      '--continue deletes the keys of the target and --merge keeps them: give one',
    )
  const source = isRedisUrl(from)
    ? redisAddress(args, { flag: 'from', url: from, prefix: 'from-', title: 'the source' })
    : undefined
  if (source === undefined && from !== '' && statSync(from, { throwIfNoEntry: false })?.isFile() !== true)
    throw new QuorateError('file-not-found', '--from is neither a redis:// URL nor a regular file')
  const { address, connection } = await findRedis(args, 'the target')
  connection.close()
  const target = await Target.open(address)
  const stopping = new AbortController()
  try {
    const job = { args, target, abilities: await target.abilities(), stop: stopping.signal }
    if (from === '') return await restoreTtls(HeldTtls.ofEarlierImport(), address, job.abilities)
    if (!args.has('continue') && !args.has('merge')) await requireEmpty(target)
    onStop(() => stopping.abort(new QuorateError('cancelled', 'stopped before everything was copied')))
    await (source === undefined ? importFile(job, from) : follow(job, source, address))
  } catch (error) {
    if (!isQuorateError(error) || !target.isChanged) throw error
    const again = args.has('merge') ? 'run the import again' : 'run the import again with --continue'
    throw new QuorateError(error.code, `${error.message}. The target is incomplete: ${again}`)
  } finally {
    target.close()
  }
}

async function requireEmpty(target: Target): Promise<void> {
  const count = await target.keyCount()
  if (count === 0) return
  const choices = '--merge keeps them unless the source has the same name, and --continue deletes them all'
  throw new QuorateError('flag-invalid', `the target has ${count} Redis keys: ${choices}`)
}

async function importFile(job: Import, path: string): Promise<void> {
  const handle = await open(path)
  try {
    await copyFile(job, new RdbFile(path, handle, (await handle.stat()).size), undefined)
  } finally {
    await handle.close()
  }
}

/** Returns the database in which the commands after the file begin. */
async function copyFile(job: Import, file: RdbFile, heldTtls: HeldTtls | undefined): Promise<number> {
  const { args, target, abilities, stop } = job
  const survey = new Survey(abilities)
  const hasChecksum = await showing(() => `${file.percent} % checked`, file.read(survey, stop))
  survey.end()
  if (!hasChecksum && heldTtls === undefined && !args.has('skip-hash-check'))
    throw new QuorateError('data-damaged', `${file.name} has no checksum: --skip-hash-check accepts it`)
  for (const note of survey.notes) say(note)
  if (args.has('continue')) target.add(0, ['FLUSHALL'])
  const copy = new FileCopy({ target, survey, heldTtls, replaces: args.has('merge') })
  await showing(() => `${file.percent} % copied, ${copy.copiedCount} keys`, file.read(copy, stop))
  copy.end()
  await target.drain()
  const libraries = copy.libraryCount > 0 ? ` and ${copy.libraryCount} libraries of functions` : ''
  const expired = copy.expiredCount > 0 ? ` ${copy.expiredCount} more had expired.` : ''
  say(`All ${copy.copiedCount} keys${libraries} are copied.${expired}`)
  return survey.streamDatabase
}

async function follow(job: Import, source: RedisAddress, targetAddress: RedisAddress): Promise<void> {
  const { args, target, abilities, stop } = job
  const [file, spooled] = [await temporaryFile(), await temporaryFile()]
  const [replica, spool, heldTtls] = [new Replica(source), new Spool(spooled), new HeldTtls()]
  process.on('exit', warnOfHeldTtls)
  try {
    const close = (): void => replica.close()
    stop.addEventListener('abort', close)
    await showing(() => `${replica.fileBytes} bytes received`, replica.receiveFile(file)).finally(() =>
      stop.throwIfAborted(),
    )
    stop.removeEventListener('abort', close)
    const offset = replica.receivedOffset
    const stream = new CommandStream(replica, spool)
    const data = new RdbFile(`the data of ${source.name}`, file, replica.fileBytes)
    const database = await copyFile(job, data, heldTtls)
    const isMerging = args.has('merge')
    const follower = new Follower({ target, abilities, heldTtls, isMerging, offset, database })
    say(await stream.copy(follower, target, { stop, timeoutMs: source.timeoutMs }))
  } finally {
    replica.close()
    await Promise.all([file.close(), spooled.close()])
    if (target.isChanged) await endHolding(heldTtls, job, targetAddress)
    else process.off('exit', warnOfHeldTtls)
  }
}

/** Restores the TTLs on a new connection, because that of the import may have failed. */
async function endHolding(
  ttls: HeldTtls,
  { target, abilities }: Import,
  address: RedisAddress,
): Promise<void> {
  await target.drain().catch(() => undefined)
  try {
    await restoreTtls(ttls, address, abilities)
    process.off('exit', warnOfHeldTtls)
  } catch (error) {
    printMessage(`quorate: ${messageOf(error)}\n`)
    process.exitCode = exitCode.failed
  }
}

async function restoreTtls(ttls: HeldTtls, address: RedisAddress, abilities: Abilities): Promise<void> {
  const target = await Target.open(address)
  await showing(() => 'restoring the TTLs', ttls.release(target, !abilities.isAlwaysWritable)).finally(() =>
    target.close(),
  )
  say('The TTLs are those of the source.')
}

/** Runs on `exit`, so that the user also sees it after a second Ctrl-C. */
function warnOfHeldTtls(): void {
  printMessage('TTLs at the target may still be too long: run "quorate import --restore-ttls".\n')
}

async function showing<Result>(text: () => string, work: Promise<Result>): Promise<Result> {
  const progress = new Progress(text)
  return work.finally(() => progress.end())
}

function say(line: string): void {
  print(`${line}\n`)
}
