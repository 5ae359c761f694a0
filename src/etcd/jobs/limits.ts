/** The limits of job queues. docs/reference/limits.md lists them for users. All replicas must share them. */
export const jobLimits = {
  queues: 10_000,
  /** The longest name of a topic, without the longest suffix that a queue's topics have had. */
  nameLength: 236,
  /** The length of an id, a key, and the name of a step or schedule. */
  textLength: 256,
  dataBytes: (512 * 1024) as number,
  headerBytes: (16 * 1024) as number,
  /** The size of a result, an event and the value of a step. */
  valueBytes: (64 * 1024) as number,
  progressBytes: (4 * 1024) as number,
  errorLength: 1_000,
  stackLength: 16_000,
  steps: 1_000,
  /** The values of all steps of a job together, because each run gets all of them. */
  stepBytes: (1024 * 1024) as number,
  children: 100_000,
  /** The levels of a flow, with its first job. */
  depth: 16,
  schedules: 1_000,
  scheduleBytes: (16 * 1024) as number,
  everyMsMin: 100,
  keepMs: (3_650 * 86_400_000) as number,
  slots: 10_000,
  /** The operations of one request, where each child counts as one. */
  operations: 1_000,
  /** The jobs that one `drain` removes. */
  drained: 1_000,
  listed: 1_000,
} as const
