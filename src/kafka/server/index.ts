/**
 * kafka/server: the server side of the Kafka protocol. It decodes requests, calls the `Broker`, and encodes the responses. The
 * state is in `broker` and `consumer-groups`.
 *
 * Terms
 * - API: a kind of request, such as Fetch. Each one has a key and versions.
 * - exchange: one request of a connection with its response.
 * - coordinator: for a client, the node that leads the partition group with the slot of its consumer group or transactional id.
 *
 * Invariants
 * 1. Requests of a connection start in their order, and responses leave in the same order.
 * 2. A client gets an error code that makes it retry only if nothing was done or a retry is harmless.
 * 3. A batch is stored only if all its records can be read. They stay as the producer compressed them, unless some consumers
 *    could not read that.
 * 4. A client that reaches a limit waits. Only one that breaks the protocol, stops, or holds too much memory loses its
 *    connection.
 * 5. An error in a handler is the response to its request, and ends nothing else.
 * 6. Every request has a rule that says what its client must be allowed to do.
 *
 * docs/reference/compatibility/kafka.md lists the requests, the limits and the differences from Kafka.
 *
 * The parts, of which each imports only those before it: `requests/` (limits, turns and errors), `settings/`, `access/`,
 * `connections/`, `quotas/`, `groups/` (their members), `shares/` (the records of share groups), `handlers/`.
 *
 * Files in reading order: `server` creates the parts, and finds the handler of each request. Then handlers/served-apis.ts.
 *
 * Sources: the message definitions and the protocol guide of Apache Kafka 4.2; KIP-511 (ApiVersions), KIP-74 (size of a Fetch
 * response), KIP-392 (the nearest replica), KIP-951 (new leaders in responses), KIP-890 (transactions),
 * KIP-932 (share groups).
 */
export { type KafkaAccess, ownerProblem } from './access/index.ts'
export { partitionsMax } from './handlers/index.ts'
export type { KafkaCounts } from './requests/index.ts'
export { createKafkaServer, type KafkaServer, type KafkaServerOptions } from './server.ts'
export { type BrokerSettings, groupSettingOf, topicNameProblem } from './settings/index.ts'
export type { ShareWork } from './shares/index.ts'
