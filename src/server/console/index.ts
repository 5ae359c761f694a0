/**
 * console: the web console at `/` that shows the cluster, its replicas, log, keys, locks and topics in a browser. This module
 * serves the console and its data over HTTP/1. The program of the console is in the folder `page`, runs in the browser, and has
 * its own tsconfig.json.
 *
 * Terms
 * - A *report* is what a member says about itself: its role, its log, its disk.
 * - A *level* is everything directly in one folder of the key tree; "/" separates the folders.
 *
 * Invariants
 * 1. Only a user who has logged in can change something through the console, and nobody at the addresses of `--listen-web-urls`.
 * 2. Another web site can neither read nor write through the browser of a visitor (page-rules).
 * 3. Keys come from the services of etcd, and topics through a Kafka client, so users see only what their permissions allow.
 * 4. A node that nobody looks at spends nothing on the console, neither memory nor time.
 *
 * Files in reading order: page-server (routes), page-rules, page-files; page-data (what the browser gets); own-calls (the
 * services of etcd); key-level, level-reader (the tree); lock-finder; topic-reader, group-changes. In the browser: page/main,
 * which draws with Preact. The page at /patterns is built from testing/playground/page.
 */
export { type LeaseSource, LockFinder } from './lock-finder.ts'
export type { ClusterReport, MemberReport, ReportedMember } from './page-data.ts'

export { createPageHandler, type TopicSource } from './page-server.ts'
