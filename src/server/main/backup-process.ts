/** Connects the process of a continuous backup to this node. */
import { join } from 'node:path'
import { formatId, QuorateError } from '../../base/util/index.ts'
import type { RunBackup } from '../backup/schedule/index.ts'
import type { BackupEvent } from '../backup/store/index.ts'
import { type NodeCalls, runBackupWorker } from '../backup/worker/index.ts'
import type { MeasuredBudget } from '../budget/index.ts'
import type { BackupConfig } from '../config/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import { ownSource } from './own-source.ts'

/** The name of the backup's scratch folder in the data directory. */
export const scratchName = 'backup.tmp'

export function backUpInProcess(backup: BackupConfig, wired: WiredNode, budget: MeasuredBudget): RunBackup {
  const { disk, time, logger } = wired.platform
  const scratch = join(wired.config.dataDirectory, scratchName)
  return async (lease, signal) => {
    await disk.makeDirectory(scratch)
    const [source, increments] = [ownSource(wired, signal), wired.openIncrements()]
    const calls: NodeCalls = {
      ...source,
      keys() {
        requireSpace(wired, budget)
        return source.keys()
      },
      increment: (request) => increments.read(request),
      async *announce(...marks) {
        await lease.announce(...marks)
        yield true
      },
      async *lost(problem) {
        await lease.lost(problem)
        yield true
      },
      async *awaitDemand(...wait) {
        yield await lease.awaitDemand(...wait)
      },
      async *loggedBytes() {
        yield wired.node.log.gauges.bytesWritten
      },
    }
    const report = (event: BackupEvent): void => {
      if (event.kind === 'saved') lease.saved(event)
      else if ('problem' in event) logger.log('warn', `backup-${event.kind}`, { cause: event.problem })
      else logger.log('info', `backup-${event.kind}`, { url: backup.url })
    }
    const { marks, hasBackup } = lease
    const order = { ...backup, marks, hasBackup, scratch, cluster: formatId(wired.node.group.clusterId) }
    const problem = await runBackupWorker(order, { calls, time, report }, signal)
    increments.close()
    await disk.removeTree(scratch)
    throw new QuorateError('cancelled', problem)
  }
}

/** The node and the process each write a copy of the keys, which must not use up the space for clients. */
function requireSpace({ backend }: WiredNode, budget: MeasuredBudget): void {
  const { disk } = budget.status()
  const bytes = 2 * backend.sizeBytes().used
  if (disk !== undefined && disk.freeBytes - bytes < disk.reserveBytes)
    throw new QuorateError(
      'disk-full',
      `a save needs ${bytes} free bytes in the data directory, besides the reserve`,
    )
}
