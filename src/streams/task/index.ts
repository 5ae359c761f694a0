/**
 * streams/task: one partition of a stage. Records, a store and the time go in; records and changes of the state come out. It does
 * no I/O, so workers, batch jobs and the test driver run the same code.
 *
 * Terms
 * - pack: a record of a shuffle topic, with the entries that one commit of a task sends to one partition.
 * - mark: what a task tells its receivers about time: its watermark, and whether it is idle or has ended.
 * - position: an entry's place in the order of time. It is the entry's own time, or the watermark if the entry was behind that.
 * - drain: the call that takes a task's output and state changes, for a commit.
 *
 * Invariants
 * 1. Whether a record is late depends only on the records before it in its source partition, unless that partition was idle
 *    or is new.
 * 2. Watermarks travel in the shuffle topics, behind the records that they cover and in the same transaction. A task waits for
 *    the slowest sender, so results do not depend on which partition is read first, or on when tasks commit.
 * 3. Sessions, joins of streams and `process` hold their records until the watermark has passed, and take them in the order of
 *    time. A record that is behind the watermark takes its place at the watermark, and keeps its own time.
 * 4. A record that fails leaves nothing in the state, the output or the watermark. State is kept as text for that reason: a
 *    handler gets a copy, and sees the same value before and after a restore.
 * 5. An idle sender names the time up to which it may be left out. So it knows which of its later records can be late, and
 *    combines only the others.
 * 6. The packs of a source that has grown name its partition count, so a receiver waits for a new partition from the first such
 *    pack of any partition on.
 *
 * Files in reading order: `contract`, `create`, `source-task`, `watermarks`, `steps`, `lateness`, `outbox`, `senders`, `packs`,
 * `shuffle-task`, `timeline`, `agenda`; `operator` with `tables`, `tombstones`, `windows`, `lookup`, `stream-join` and `process`;
 * `core`, `state`, `values`, `element`, `pending`, `failures`.
 */
export { codecOf } from './codecs.ts'
export type {
  OutputRecord,
  StateChange,
  Store,
  StoreEntry,
  Task,
  TaskOutput,
} from './contract.ts'
export { createTask } from './create.ts'
export { partitionOfRow } from './outbox.ts'
export { readRow } from './tables.ts'
export { checkedKey, keyOf, thaw } from './values.ts'
