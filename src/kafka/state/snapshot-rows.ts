import { ConsumerGroups } from './consumer-groups.ts'
import type { PartitionName } from './contract.ts'
import { CoordinatorState } from './coordinator-state.ts'
import { Holds } from './holds.ts'
import type { Partition } from './partition.ts'
import { SettingsRows } from './settings.ts'
import { type DroppedRow, newHead, type Row, SnapshotDecoder, type SnapshotHead } from './snapshot.ts'
import { Splits } from './splits.ts'

/** The parts of a state that a snapshot fills. */
export class SnapshotRows {
  head: SnapshotHead = newHead()
  readonly partitions: Map<PartitionName, Partition> = new Map()
  readonly dropped: Map<PartitionName, DroppedRow> = new Map()
  readonly splits: Splits = new Splits()
  readonly settings: SettingsRows = new SettingsRows()
  readonly holds: Holds = new Holds()
  readonly groups: ConsumerGroups
  readonly coordinator: CoordinatorState
  readonly decoder: SnapshotDecoder

  /** `beforeRemoval` is called before a row of a consumer group or a transaction is deleted or replaced. */
  constructor(beforeRemoval: (row: Row) => void) {
    const { partitions, dropped, splits } = this
    const groups = new ConsumerGroups(beforeRemoval)
    this.groups = groups
    this.coordinator = new CoordinatorState(groups, beforeRemoval)
    this.decoder = new SnapshotDecoder({
      head: (head) => {
        this.head = head
      },
      partition: (partition) => partitions.set(partition.name, partition),
      dropped: (name, droppedMs) => dropped.set(name, { kind: 'dropped', name, droppedMs, snapshot: 0 }),
      offset: (group, offset) =>
        groups.commit(group, offset, { committedMs: offset.committedMs, snapshot: 0 }),
      group: (group, savedMs, state) => groups.save(group, state, { savedMs, snapshot: 0 }),
      share: (row) => groups.saveShare({ ...row, version: 0 }, row),
      split: (row) => splits.add(row),
      settings: (row) => this.settings.put(row),
      hold: (row) => this.holds.put(row),
      coordinator: (row) => this.coordinator.put(row),
    })
  }
}
