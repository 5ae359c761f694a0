import type { Disk, Logger, Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { openStoppedLog } from '../../wal/index.ts'
import { readIdentity } from '../directory/index.ts'
import { type LoggedEntry, loggedEntry } from '../log/index.ts'

/** The log of a group in the data directory of a member that does not run. */
export interface StoppedMemberLog {
  readonly firstIndex: number
  readonly lastIndex: number
  /** Entries up to here were committed when the member ended. Later ones may have been, too. */
  readonly commitIndex: number
  /** Returns entries of [first, end): at least one, then as many as fit into `bytesMax`. */
  read(first: number, end: number, bytesMax: number): Promise<readonly LoggedEntry[]>
  close(): Promise<void>
}

/** Whether a member has data there. Errors: `data-damaged`, `format-unsupported`. */
export async function isMemberDirectory(disk: Disk, dataDirectory: string): Promise<boolean> {
  return (await readIdentity(disk, dataDirectory)) !== undefined
}

/** Opens the log of a stopped member for reading. The caller holds the lock of the directory. Errors: the data codes. */
export async function openMemberLog(
  environment: { readonly disk: Disk; readonly time: Time; readonly logger: Logger },
  dataDirectory: string,
  groupNumber = 0,
): Promise<StoppedMemberLog> {
  const identity = await readIdentity(environment.disk, dataDirectory)
  if (identity === undefined)
    throw new QuorateError('file-not-found', `${dataDirectory} has no data of a member`)
  const { clusterId, nodeId } = identity
  const log = await openStoppedLog({ ...environment, directory: `${dataDirectory}/wal`, clusterId, nodeId })
  const group = log.recovered.find(({ group: number }) => number === groupNumber)
  return {
    firstIndex: (group?.base.index ?? 0) + 1,
    lastIndex: group?.end.index ?? 0,
    commitIndex: group?.hardState.commit ?? 0,
    read: async (first, end, bytesMax) =>
      (await log.read(groupNumber, first, end, bytesMax)).map(loggedEntry),
    close: () => log.close(),
  }
}
