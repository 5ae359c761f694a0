/**
 * A backup reads its partitions at different times, while programs move records between them and note their progress in keys.
 * It therefore reads what is consumed first, then the keys, and what is written last. So work that ends meanwhile is repeated
 * after a restore, as after a crash of its worker, and none is lost.
 */
import type { BackupRow, PartitionRow } from './rows.ts'

/** The rows of `last`, with the starts of the partitions and the progress of share groups that `first` has. */
export function withBeginning(first: readonly BackupRow[], last: readonly BackupRow[]): BackupRow[] {
  const partitions = new Map(first.filter((row) => row.kind === 'partition').map((row) => [row.name, row]))
  const shares = Map.groupBy(
    first.filter((row) => row.kind === 'share'),
    (row) => row.partition,
  )
  return last.flatMap((row): BackupRow[] => {
    if (row.kind === 'share') return []
    if (row.kind !== 'partition') return [row]
    return [extended(row, partitions.get(row.name)), ...(shares.get(row.name) ?? [])]
  })
}

function extended(last: PartitionRow, first: PartitionRow | undefined): PartitionRow {
  const { start = 0, epochs = [], aborted = [] } = first ?? {}
  const [newestEpoch = -1] = epochs.at(-1) ?? []
  const byMarker = new Map([...aborted, ...last.aborted].map((each) => [each[2], each]))
  return {
    ...last,
    start,
    epochs: [...epochs, ...last.epochs.filter(([epoch]) => epoch > newestEpoch)],
    aborted: [...byMarker.values()],
  }
}
