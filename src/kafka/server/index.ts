/**
 * kafka/server: the server side of the Kafka protocol. It decodes requests, calls the `Broker`, and encodes the responses. The
 * state is in `broker` and `consumer-groups`.
 *
 * Terms
 * - API: a kind of request, such as Fetch. Each one has a key and versions.
 * - exchange: one request of a connection with its response.
 * - coordinator: the node that manages all consumer groups and transactions.
 *
 * Invariants
 * 1. Requests of a connection start in their order, and responds leave in the same order.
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
 * Files in reading order
 * - `server` finds the handler of a request. `served-apis` is the table of all APIs with what each one needs, `call` what a
 *   handler gets, `error-map` the errors.
 * - Access: `guard` and `permissions` check what a client may do. `client-session` is the state of a client,
 *   `sasl` and `sasl-exchange` are the logins, `access` has the users and rules, `acl-admin` and `scram-admin` change them.
 *   `delegation` has the permissions of what the servers do on behalf of a user, `group-guards` those of groups.
 * - Connections: `connection-server`, `client-connection`, `request-reader`, `request-buffers`, `request-memory`, `limits`,
 *   `response-parts`, `foreign-protocol`, `counts`.
 * - Records: `produce` with `produce-check`, `produce-shortage` and `refused-batches`, `fetch` with `fetch-memory` and
 *   `nearest-replica`, `partitions` (offsets), `transactions`, `transaction-admin`.
 * - Large requests: `turns` divides their work, `changes` orders what they change in the catalog.
 * - Topics: `cluster` (metadata) with `cluster-view`, `topics`, `topic-name`, `topic-assignments`, `configurations` with
 *   `topic-configuration` and `broker-settings`. `replica-apis`: `reassignments` and `elections`.
 * - Groups and their members: `groups`, `epoch-groups`, `group-offsets`, `group-admin`. `group-host` runs the rules of
 *   `consumer-groups`.
 * - Records of share groups: `share-fetch`, `share-acknowledge`, `share-sessions`, `share-offsets`, `share-settings`.
 *   `share-host` has the partitions that this node leads (`hosted-share`), `dead-letters` copies the records that no member
 *   accepts, and `share-measures` is for the metrics. The rules are in `share-groups`.
 *
 * Sources: the message definitions and the protocol guide of Apache Kafka 4.2; KIP-511 (ApiVersions), KIP-74 (size of a Fetch
 * response), KIP-392 (the nearest replica), KIP-951 (new leaders in responses), KIP-890 (transactions),
 * KIP-932 (share groups).
 */
export type { KafkaAccess } from './access.ts'
export type { BrokerSettings } from './broker-settings.ts'
export type { KafkaCounts } from './counts.ts'
export { ownerProblem } from './delegation.ts'
export { groupSettingOf } from './group-configuration.ts'

export { createKafkaServer, type KafkaServer, type KafkaServerOptions } from './server.ts'
export type { ShareWork } from './share-measures.ts'
