/**
 * backup/part-plans: what the restore of one part into a running cluster will do, or why it must not begin.
 *
 * Files in reading order: `plan`, `room`, then one for each kind of part.
 */
export { type Plan, type PlanOptions, sizeText } from './plan.ts'
export { type Rooms, roomsOf } from './room.ts'
export { missingTopicText, planTopic } from './topic-plan.ts'
