/**
 * console: the web console at `/` that shows the cluster, its replicas, log, keys, locks, topics, groups, job queues, schemas and
 * Redis data in a browser. This module serves the console and its data over HTTP/1. The program of the console is in the folder
 * `page`, runs in the browser, and has its own tsconfig.json.
 *
 * Terms
 * - A *report* is what a member says about itself: its role, its log, its disk.
 * - A *level* is everything directly in one folder of the key tree.
 * - A *step* is the bounded part of a search that one request does. The browser keeps the place, so a search is stopped by not
 *   asking again, and an abandoned one leaves nothing on the server. Dead letters are retried and deleted in steps, too.
 *
 * Invariants
 * 1. Only a user who has logged in can change something through the console, and nobody at the addresses of `--listen-web-urls`.
 * 2. Another web site can neither read nor write through the browser of a visitor (page-rules).
 * 3. Keys and jobs come from the gRPC services, and topics through a Kafka client, so users see only what they may.
 * 4. A node that nobody looks at spends nothing on the console but a sample for its charts every five seconds.
 * 5. Redis data is read in an ordinary session of the user. Looking creates no group, and is neither a use of a key nor a hit.
 * 6. What could not be read is named, and never shown as nothing or as zero.
 *
 * Files in reading order: page-server (routes), page-rules, page-files; page-data (what the browser gets); own-calls (the
 * gRPC services); key-level, level-reader (the tree), key-search; lock-finder; topic-data, kafka-routes, partial-reads,
 * topic-reader, group-reader, group-changes; record-scan, partition-cursor, record-match; schema-data, schema-reader;
 * history-data; query-values; queue-data, queue-routes, queue-reader, queue-changes;
 * redis-data, redis-routes, redis-reader, redis-names, redis-visitor. In the browser: page/main, which draws with Preact, and
 * page/screens. The page at /patterns is built from testing/playground/page.
 */
export type { Counter, Gauge, HistoryReport, Measure, NodeHistory } from './history-data.ts'
export type { TopicSource } from './kafka-routes.ts'
export { type LeaseSource, LockFinder } from './lock-finder.ts'
export type { ClusterReport, MemberReport, ReportedBuild, ReportedMember } from './page-data.ts'

export { createPageHandler } from './page-server.ts'
export { QueueRoutes, type QueueSource } from './queue-routes.ts'
export { RedisRoutes } from './redis-routes.ts'
export type { KnownDatabase, RedisSource } from './redis-visitor.ts'
