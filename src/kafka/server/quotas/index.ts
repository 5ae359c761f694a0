/**
 * kafka/server/quotas: how long a client must wait. Each node counts for itself.
 *
 * Files in reading order: `client-quotas` with `quota-entities` (whose quota applies) and `quota-rates`. `backlog-gate` holds
 * back producers that are faster than their consumers.
 */
export { BacklogGate, hasBacklogLimit } from './backlog-gate.ts'
export { ClientQuotas, type Quota } from './client-quotas.ts'
export { applyOperations, entityOf, filterProblem, isMatch, readEntity } from './quota-entities.ts'
