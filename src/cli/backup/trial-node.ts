/**
 * The hidden command with which `quorate backup verify` starts a restored member and reads its data back. It is a process of its
 * own because the bundle of the client commands lacks the server. It listens nowhere, and without a Kafka listener sends no
 * webhooks.
 */
import { silentLogger } from '../../base/io/index.ts'
import { finish } from '../../base/util/index.ts'
import { everyKey, plainRange } from '../../etcd/mvcc/index.ts'
import { createEnvironment, type Server, startServer } from '../../server/main/index.ts'
import type { BackupSummary } from '../../server/redis/index.ts'
import { endWithError } from '../report-error.ts'
import { type TrialData, trialConfigOf } from './trial.ts'

const openMsMax = 60_000

export async function runTrialNode([directory = '', revision = '']: readonly string[]): Promise<void> {
  process.on('disconnect', () => process.exit(1))
  const config = trialConfigOf(directory)
  const server = await startServer(
    config,
    { failed: endWithError },
    { ...createEnvironment(config), logger: silentLogger, ownsProcess: true },
  )
  // Count the keys at the saved revision: leases may have expired since the start.
  const keys = finish(
    server.core.range({ ...plainRange(everyKey), countOnly: true, revision: Number(revision) }),
  )
  const data: TrialData = {
    keyCount: keys.kind === 'range' ? keys.count : 0,
    queueCount: await server.jobs.readLocally((jobs) => jobs.queues().reduce((count) => count + 1, 0)),
    ends: await readPartitions(server),
    redisKeyCount: await readRedis(server),
  }
  await server.stop()
  process.send?.(data)
}

async function readPartitions({ broker, backupSource }: Server): Promise<TrialData['ends']> {
  const ends: Record<string, number> = {}
  const { rows, close } = await broker.backups.open(openMsMax)
  for (const row of rows) {
    if (row.kind !== 'partition') continue
    ends[row.name] = row.start
    for await (const { complete } of backupSource.read(row.name, row.start, row.end))
      if (complete) ends[row.name] = row.end
  }
  close()
  return ends
}

async function readRedis({ backupSource }: Server): Promise<number> {
  let text = ''
  for await (const { summary } of backupSource.redis()) text = summary
  const { keyCount, image }: BackupSummary = JSON.parse(text)
  return keyCount + (image?.keyCount ?? 0)
}
