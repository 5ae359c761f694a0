/**
 * monitor: what a server reports about itself: /status, /metrics, the probes, and its part of the web console's cluster view.
 * Reading a report changes nothing.
 *
 * Files in reading order:
 * - `monitor`, `status`, `status-http`, `probes`, `stop-probe`, `http-listener`: the data, its HTTP routes, and their ports.
 * - `metrics`, `budget-metrics`, `redis-metrics`, `topic-metrics`, `job-metrics`, `stream-metrics`, `placement-metrics`,
 *   `health-metrics`, `damage`: the metric families, in the format of `metric-text`.
 * - `instruments`, `loop-lag`, `recent-syncs`, `operation-counts`, `open-transactions`, `topic-measures`, `slow-calls`,
 *   `growing-sum`: measurements.
 * - `member-reports`: the RPC with which the web console collects the status of all members.
 * - `process-reports`: the RPC with which a main process collects the metrics and the status of its role processes.
 * - `history`, `history-reading`, `history-reports`: the last hour of each node, for the charts of the web console.
 * - `checkups`, `process-checks`, `node-facts`, `replica-checks`: the facts of all nodes, for `quorate doctor`.
 */
export { serveCheckups } from './checkups.ts'
export { HistoryReports } from './history-reports.ts'
export { type HttpHandler, keepOpen, listenHttp } from './http-listener.ts'
export { Instruments, instrumented } from './instruments.ts'
export { MemberReports, type MemberReportsOptions } from './member-reports.ts'
export { ServerMonitor } from './monitor.ts'
export { withSlowCallsLogged } from './slow-calls.ts'
export type { ServerStatus } from './status.ts'
export { createHttpHandler } from './status-http.ts'
export { withStopProbe } from './stop-probe.ts'
