/**
 * kafka/server/handlers: one handler for each API. A handler takes a decoded request, calls the broker, and returns the response.
 *
 * Files in reading order:
 * - `served-apis` is the table of all APIs with what each one needs, and `served-api` one row of it. `call` is what a handler
 *   gets.
 * - Around a handler: `guard` and `group-guards` check permissions, `quotas` delays, `new-topics` and `catch-up` wait for the
 *   catalog, and `changes` orders what a large request changes in it.
 * - Records: `produce` with `produce-check` and `produce-shortage`, `fetch` with `nearest-replica`, `partitions` (offsets),
 *   `transactions`, `transaction-admin`.
 * - Topics: `cluster` (metadata) with `cluster-view`, `topics`, `topic-assignments`, `configurations`. `replica-apis`:
 *   `reassignments`, `elections` and `log-dirs`.
 * - Groups and their members: `groups`, `epoch-groups`, `group-offsets`, `group-admin`.
 * - Records of share groups: `share-fetch`, `share-acknowledge`, `share-offsets`.
 * - Logins, users and quotas: `sasl`, `acl-admin`, `scram-admin`, `quota-admin`.
 */
export type { Call, Services } from './call.ts'
export { serveRaw } from './sasl.ts'
export type { Served } from './served-api.ts'
export { loginApis, servedApis, unknownApiVersions } from './served-apis.ts'
export { partitionsMax } from './topics.ts'
