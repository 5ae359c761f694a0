/** `quorate backup list`: the backups in an object store, from its index and the heads of a few increments. */
import { print } from '../../base/terminal/index.ts'
import { hasData, type OfflinePart } from '../../server/backup/increments/index.ts'
import { timeText } from '../../server/backup/restore/index.ts'
import {
  describeOfflinePart,
  isBase,
  openBackupStore,
  type StoreIndex,
} from '../../server/backup/store/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { printJson, printTable } from '../shared/output.ts'
import { keyFileOf } from './open-backup.ts'

interface Increments {
  /** The latest time that `--at` takes with each base, by its number. */
  readonly restorableTo: ReadonlyMap<number, string | undefined>
  /** The offline parts of the newest state. */
  readonly older: readonly OfflinePart[]
}

const noIncrements: Increments = { restorableTo: new Map(), older: [] }

export async function runList(args: ClientArguments, url: string): Promise<void> {
  const index = await (await openBackupStore(url, undefined)).index()
  const isEncrypted = index.keyId !== undefined
  const isContinuous = index.backups.some(isBase)
  const keyFile = isEncrypted ? keyFileOf(args) : undefined
  const lacksKey = isEncrypted && keyFile === undefined
  // Errors in the timeline are ignored, because `status` reports damage and a wrong key.
  const { restorableTo, older: newest } =
    isContinuous && !lacksKey
      ? await readIncrements(url, keyFile, index).catch(() => noIncrements)
      : noIncrements
  const backups = index.backups.map(({ number, beganMs, endedMs, bytes, older }) => ({
    number,
    savedAt: timeText(beganMs),
    endedAt: timeText(endedMs),
    bytes,
    restorableTo: restorableTo.get(number),
    older,
  }))
  if (args.isJson)
    return printJson({
      cluster: index.cluster,
      isEncrypted,
      backups,
      ...(newest.length > 0 && { older: newest }),
    })
  printTable(
    ['NUMBER', 'BEGAN', 'ENDED', 'BYTES', ...(isContinuous ? ['RESTORABLE-TO'] : [])],
    backups.map((row) => [
      row.number,
      row.savedAt,
      row.endedAt,
      row.bytes,
      ...(isContinuous ? [row.restorableTo] : []),
    ]),
  )
  const notes = [
    ...(isContinuous && lacksKey
      ? ['Increments go further than ENDED. To see how far, give --backup-key-file']
      : []),
    ...backups.flatMap(({ number, older = [] }) =>
      older.map((part) => `Backup ${number} has the offline ${describeOfflinePart(part)}`),
    ),
    ...newest.map((part) => `The newest state has the offline ${describeOfflinePart(part)}`),
  ]
  for (const note of notes) print(`${note}\n`)
}

async function readIncrements(
  url: string,
  keyFile: string | undefined,
  index: StoreIndex,
): Promise<Increments> {
  const { timeline } = await openBackupStore(url, keyFile)
  const bases = index.backups.filter(isBase)
  const links = bases.map((base) => base.timeline)
  const [commits, newest] = await Promise.all([timeline.reaches(links), timeline.newest(links.at(-1))])
  const times = bases.map(({ number, endedMs }, at) => {
    const commit = commits[at]
    return [number, commit && timeText(Math.max(endedMs, commit.endedMs))] as const
  })
  return { restorableTo: new Map(times), older: newest?.cursor.older?.filter(hasData) ?? [] }
}
