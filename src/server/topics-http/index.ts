/**
 * topics-http: the routes of the JSON gateway that produce and read records, for programs without a Kafka client.
 *
 * Invariants
 * 1. No byte changes silently. JSON values travel as their text, so numbers keep their digits, and the name of a field says how
 *    to read it: `value` is JSON, `valueText` is UTF-8, and `valueBase64` is anything.
 * 2. An error says whether records were stored. Only one with `outcome` "partial" or "unknown" leaves any behind.
 * 3. A read continues exactly where `next` says, or fails. The node keeps nothing between reads, so any node serves the next one.
 * 4. Permissions are checked here, for the user and the address of the HTTP client. The brokers see a client of the node itself.
 *
 * Both routes are POST, also the read: browsers name the origin of every POST, so the gateway's check of it also stops a site
 * whose name resolves to this server. The console merges partitions by time, shortens values and steps over what is deleted or
 * down, so a read shares the console's route to the brokers, but not its scan.
 *
 * Files in reading order: `routes`; `requests`, `fields`, `record-json`, `json-pieces`; `senders`;
 * `read`, `cursor`.
 */
export { TopicRoutes } from './routes.ts'
