/**
 * job-reports: what people see of job queues. It turns the responses of quorate.Jobs into plain data, so that `quorate jobs`, the
 * web console and the metrics use the same words and the same rules.
 *
 * Invariant: a report has ids, keys, errors and data as they are. Whoever shows it escapes them.
 *
 * Files in reading order: `queues`, `jobs`.
 */
export {
  type ChildReport,
  childReportOf,
  type JobReport,
  jobReportOf,
  type ListedJobReport,
  listedJobReportOf,
  previewLength,
  previewOf,
  type StateName,
  type StepReport,
  stateNames,
} from './jobs.ts'
export {
  isStalled,
  limitTexts,
  type QueueSummary,
  type ScheduleReport,
  scheduleReportsOf,
  summaryOf,
} from './queues.ts'
