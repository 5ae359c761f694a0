/** The response of /page/history. The server and the program in the browser share these types. */
export interface HistoryReport {
  readonly nodes: readonly {
    readonly name: string
    /** Absent if the node does not respond. */
    readonly history?: NodeHistory
    /** The time since the node last responded. */
    readonly ageMs: number
  }[]
}

/** What a node has measured in the last hour, or since its start. Times are relative to now, so no clocks need to agree. */
export interface NodeHistory {
  /** Later versions may add measures. */
  readonly measures: readonly Measure[]
  /** The oldest first. `values` are in the order of `measures`. */
  readonly samples: readonly (readonly [endedAgoMs: number, durationMs: number, ...values: number[]])[]
}

/** What has happened during a sample. */
export type Counter =
  | 'etcdCalls'
  /** The log entries that the node has committed as the leader of group 0. */
  | 'entries'
  | 'diskWrites'
  | 'diskWriteMs'
  | 'kafkaRecordsIn'
  | 'kafkaBytesOut'
  | 'redisCommands'
  | 'redisHits'
  | 'redisMisses'
  | 'redisEvicted'
  | 'redisExpired'

/** The state at the end of a sample. */
export type Gauge = 'redisBytes' | 'redisClients'

export type Measure = Counter | Gauge
