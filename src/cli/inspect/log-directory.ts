import { silentLogger } from '../../base/io/index.ts'
import { createNodeDisk, createNodeTime, lockDirectory } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { LogEntry } from '../../etcd/codec/index.ts'
import {
  isMemberDirectory,
  type LoggedEntry,
  openMemberLog,
  type StoppedMemberLog,
} from '../../replication/groups/index.ts'
import { describeEntry } from '../../server/main/index.ts'
import { describePart, redisGroupNumber } from '../../server/redis/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import type { LogPrinter } from './log-printer.ts'

const stepBytes = 1024 * 1024

export interface LogPlace {
  /** The first index to print. Undefined prints the last entries. */
  readonly from: number | undefined
  readonly count: number
}

/**
 * Prints entries from the data directory of a member that does not run. Writes nothing there, except for its lock. Errors:
 * `file-not-found` if no member has data there, `data-locked` while it runs, `log-index-out-of-range`, and the data codes.
 */
export async function printLogOf(
  directory: string,
  { from, count }: LogPlace,
  args: KeyArguments,
  printer: LogPrinter,
): Promise<void> {
  const disk = createNodeDisk()
  // Check before locking: the lock would create a file in a directory that may be something else.
  if (!(await isMemberDirectory(disk, directory)))
    throw new QuorateError('file-not-found', `${directory} is no data directory of a member`)
  const isRedis = args.has('redis')
  const lock = await lockDirectory(directory)
  try {
    const log = await openMemberLog(
      { disk, time: createNodeTime(), logger: silentLogger },
      directory,
      isRedis ? redisGroupNumber : 0,
    )
    try {
      await print(
        log,
        { from, count },
        (entry) => describeEntry(entry, args.has('values'), isRedis ? describePart : undefined),
        printer,
      )
    } finally {
      await log.close()
    }
  } finally {
    await lock.release()
  }
}

async function print(
  log: StoppedMemberLog,
  { from, count }: LogPlace,
  describe: (entry: LoggedEntry) => LogEntry,
  printer: LogPrinter,
): Promise<void> {
  const { firstIndex, lastIndex, commitIndex } = log
  if (from !== undefined && from > lastIndex)
    throw new QuorateError('log-index-out-of-range', `the log ends with entry ${lastIndex}`)
  if (from !== undefined && from < firstIndex) printer.printGap(firstIndex)
  let next = Math.max(from ?? lastIndex - count + 1, firstIndex)
  const end = Math.min(next + count, lastIndex + 1)
  while (next < end) {
    const entries = await log.read(next, end, stepBytes)
    printer.print(entries.map(describe), { commitIndex, appliedIndex: undefined })
    next += entries.length
  }
}
