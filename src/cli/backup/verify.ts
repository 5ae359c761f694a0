import { fork } from 'node:child_process'
import { once } from 'node:events'
import { QuorateError } from '../../base/util/index.ts'
import { type CheckedBackup, restoreBackup } from '../../server/backup/restore/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { restoreByFlags } from './restore-flags.ts'
import { withScratch } from './scratch.ts'
import { shortfallOf, type TrialData, trialCommand, trialConfigOf } from './trial.ts'

/** Restores into a scratch directory, and reads all data from a node there. Errors: `data-damaged`, `stopped`, a restore's. */
export async function verifyBackup(args: ClientArguments, backup: CheckedBackup): Promise<TrialData> {
  const { keyCount, revision, jobs } = backup.manifest.parts.keys
  const found = await withScratch(args, async (directory) => {
    await restoreByFlags(args, trialConfigOf(directory), (member) => restoreBackup(backup, member))
    return await readBack(directory, revision)
  })
  const ends = Object.fromEntries(
    backup.topics.rows.flatMap((row) => (row.kind === 'partition' ? [[row.name, row.end]] : [])),
  )
  const shortfall = shortfallOf({ keyCount, queueCount: jobs?.queueCount ?? 0, ends }, found)
  if (shortfall === undefined) return found
  throw new QuorateError('data-damaged', `a node that is restored from this backup ${shortfall}`)
}

async function readBack(directory: string, revision: number): Promise<TrialData> {
  const child = fork(process.argv[1] ?? '', [trialCommand, directory, String(revision)])
  const kill = (): boolean => child.kill('SIGKILL')
  let found: TrialData | undefined
  child.on('message', (data: TrialData) => {
    found = data
    kill()
  })
  // Prepended, so that the child is killed before `withScratch` removes its directory.
  process.prependListener('exit', kill)
  const [code, signal] = await once(child, 'exit').finally(() => process.off('exit', kill))
  if (found !== undefined) return found
  throw new QuorateError('stopped', `the restored node has ended with ${signal ?? `code ${code}`}`)
}
