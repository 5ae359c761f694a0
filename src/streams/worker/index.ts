/**
 * streams/worker: runs a plan on Kafka's protocol. The workers of a program are one consumer group, and need no scheduler.
 *
 * Invariants
 * 1. A task's input offset, changelog and output commit in one transaction. The transaction has the offset of each task that adds
 *    anything, so the group's coordinator refuses it after a rebalance, and the next owner waits for its outcome.
 * 2. A store has only committed changes. After any failure the tasks are dropped, and begin again from their changelogs. That is
 *    the only way of recovery: a move, an abort, an unknown outcome and a restart all take it.
 * 3. A task begins only if its changelog has the commit that its offset names, and belongs to this program and this input.
 *    Whatever is missing is an error.
 * 4. Memory is bounded: fetched records, the queues of slow handlers, and output that waits for a transaction each have a limit.
 * 5. Workers write to no topic of the user but their outputs, and a reset deletes none, whatever its name is.
 * 6. A worker joins the group only if its plan fits the recorded outline, and it runs the stages in the outline's order.
 * 7. A task runs on into a new generation only if it is assigned here again, and no other worker has committed for it in between.
 *    That holds whatever the leader assigns.
 * 8. A source's watermark is committed only with a partition count that the brokers have confirmed after the records were read.
 * 9. A task never returns to an earlier version of the program, so an operator that was added gets its input without a gap.
 *
 * A task moves in two rebalances: the first tells its worker to commit and release it, and the second gives it away. The other
 * tasks run and commit meanwhile. There are no standby copies.
 *
 * Files in reading order: `contract`, `checkpoint`, `topics`, `scan`, `ownership`, `growth`, `history`, `outputs`, `layout`,
 * `outline-log`, `outlines`, `changes`, `assignment`, `membership`, `local-state` (restoring), `uncommitted`, `runner` (one
 * task), `committer`, `processing` (all tasks), `worker`, `queries`, `status`, `reset`, `clock-follower`.
 *
 * Sources: KIP-98 (transactions), KIP-447 (fencing by the group's generation).
 */

export type { Bounds, ProgramStatus, TaskStatus, WorkerSettings } from './contract.ts'
export { isSame } from './local-state.ts'
export { prepareOutputs } from './outputs.ts'
export { isSourceOrOutput } from './ownership.ts'
export { removeProgram } from './reset.ts'
export { ensureTopic, findTopics, onceKnown } from './topics.ts'
export { isTransient, ProgramWorker } from './worker.ts'
