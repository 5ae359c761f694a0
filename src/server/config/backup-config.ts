import { parseStoreUrl } from '../../base/io/index.ts'
import { messageOf } from '../../base/util/index.ts'
import { duration } from './flag-readers.ts'
import { type FlagValues, invalid } from './flags.ts'

export interface BackupConfig {
  readonly url: string
  /** `periodMs` is the time between two increments, and `intervalMs` that between two bases. */
  readonly periodMs: number
  readonly intervalMs: number
  readonly retentionMs: number
  readonly keyFile: string | undefined
}

const intervalMsMin = 1_000
/** The nodes forget a backup that stays away for a minute. */
const periodMsMax = 30_000
/** The index in the store has room for this many bases. */
const retainedMax = 10_000

/** Empty without --backup-url. Error: `flag-invalid`. */
export function backupConfigOf(values: FlagValues): { readonly backup?: BackupConfig } {
  const periodMs = duration(values, 'backup-period')
  const intervalMs = duration(values, 'backup-interval')
  const retentionMs = duration(values, 'backup-retention')
  if (periodMs < intervalMsMin || periodMs > periodMsMax)
    throw invalid(values, 'backup-period', 'must be from 1s to 30s')
  if (intervalMs < intervalMsMin) throw invalid(values, 'backup-interval', 'must be at least 1s')
  if (retentionMs < intervalMs || retentionMs > retainedMax * intervalMs)
    throw invalid(values, 'backup-retention', `must be from 1 to ${retainedMax} times --backup-interval`)
  if (values['backup-url'] === '') return {}
  return {
    backup: {
      url: urlOf(values),
      periodMs,
      intervalMs,
      retentionMs,
      keyFile: values['backup-key-file'] || undefined,
    },
  }
}

function urlOf(values: FlagValues): string {
  try {
    return parseStoreUrl(values['backup-url']).url
  } catch (error) {
    throw invalid(values, 'backup-url', messageOf(error))
  }
}
