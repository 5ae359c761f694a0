import type { WiredNode } from '../wiring/index.ts'
import { type Family, gauge } from './metric-text.ts'

export function backupFamilies({ backupSchedule }: WiredNode): readonly Family[] {
  if (backupSchedule === undefined) return []
  const { ageMs, failures, offlineGroups } = backupSchedule.status()
  return [
    gauge(
      'quorate_backup_age_seconds',
      'With --backup-url: the writes of this last span may be missing in the backup.',
      ageMs / 1_000,
    ),
    gauge(
      'quorate_backup_failures',
      'Failed attempts in that span. At least 1 after a failed base or a recent loss.',
      failures,
    ),
    gauge(
      'quorate_backup_offline_groups',
      'Groups without a majority that the backup leaves out. Its age is then that of their data.',
      offlineGroups,
    ),
  ]
}
