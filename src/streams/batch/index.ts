/**
 * streams/batch: runs a program over a fixed input, on ordinary workers, and publishes its output all at once.
 *
 * A job passes through three entries of its journal: `opened` fixes the input; `prepared` follows when the staged topics exist
 * and any input keys are copied into them; `published` commits with the output. `cancelled` can end the job before that.
 *
 * Invariants
 * 1. All that is known of a job is in topics and offsets. Workers are equal, and any one of them can finish it.
 * 2. Tasks write only to temporary topics. One transaction copies the output and adds the entry `published`, so readers of
 *    committed records see all of the output or nothing, and see it once.
 * 3. A step reads the journal after it has fenced all other steps of its job. So a paused worker cannot repeat one.
 * 4. The names of all temporary topics, groups and stores have the random id of their run. Each worker that sees the end removes
 *    them, by the names that the journal has.
 *
 * The copy costs one more pass over the output, on one worker. The alternative is a new topic for each job, whose name is
 * published in a key; but every reader would have to know that rule, and Kafka has no keys.
 *
 * A slow worker is not raced by a second copy of its task, which would need state of its own. It gives its tasks away (`pace`).
 *
 * Files in reading order: `contract`, `request`, `earlier-starts`, `journal`, `ranges`, `transfers`, `steps`, `election`,
 * `pace`, `job`.
 *
 * Sources: Dean and Ghemawat, "MapReduce", 2004, for stragglers and for output that appears at once; KIP-98.
 */
export type { BatchInput, BatchProgress, BatchResult, JobSettings, OffsetRange } from './contract.ts'
export { cancelJob, runJob } from './job.ts'
export { type Input, type Request, requestOf } from './request.ts'
