/** What the console gets as JSON about topics, groups and records. The server and the browser share these types. */

/** The response of /page/topics: one page of the topics whose names contain a text. */
export interface TopicsReport {
  readonly topics: readonly ReportedTopic[]
  /** The number of matching topics on all pages. */
  readonly total: number
  /** The topic that the request names, if the user may see it. */
  readonly selected?: TopicDetails
  /** The groups, with their lag in the topics of this report. */
  readonly groups: readonly ListedGroup[]
  /** There are more groups than one response has. */
  readonly hasMoreGroups: boolean
  /** Why some or all groups are missing. */
  readonly groupsProblem?: string
}

export interface ReportedTopic {
  readonly name: string
  readonly partitions: readonly ReportedPartition[]
}

/** The partition has the offsets from `start` to before `end`. Both are absent if they could not be read, or too many were. */
export interface ReportedPartition {
  readonly start?: number
  readonly end?: number
}

export interface TopicDetails {
  readonly name: string
  readonly partitions: readonly (ReportedPartition & {
    /** Ids of brokers. */
    readonly leader?: number
    readonly replicas: readonly number[]
    readonly inSync: readonly number[]
  })[]
  /** The topic's configuration, or a text that says why it is missing. */
  readonly settings:
    | readonly { readonly name: string; readonly value: string; readonly isOwn: boolean }[]
    | string
}

export interface ListedGroup {
  readonly name: string
  /** Kafka's name of the state, such as "Stable" or "Empty". */
  readonly state: string
  readonly lags: readonly TopicLag[]
}

export interface TopicLag {
  readonly topic: string
  /** How many records the group has still to read. Absent if the end of a partition is not known. */
  readonly records?: number
  /** The group has no offset in a partition with records. These are not counted, since its program decides where it begins. */
  readonly isPartial?: true
}

/** The response of /page/groups: one page of the groups whose names contain a text. */
export interface GroupsReport {
  readonly groups: readonly GroupSummary[]
  readonly total: number
}

export interface GroupSummary extends ListedGroup {
  readonly isShareGroup?: boolean
  readonly members?: number
  /** Why only its name and state are known. */
  readonly problem?: string
}

/** The response of /page/group. Without `group`, there is none of that name. */
export interface GroupReport {
  readonly group?: GroupDetails
}

export interface GroupDetails extends ListedGroup {
  readonly isShareGroup: boolean
  readonly members: readonly {
    readonly id: string
    readonly clientId: string
    readonly host: string
    /** How many partitions are assigned to the member. Absent in a share group, whose members share them. */
    readonly partitions?: number
  }[]
  /** All partitions of the topics that it reads. */
  readonly topics: readonly { readonly name: string; readonly partitions: readonly GroupPartition[] }[]
}

export interface GroupPartition extends ReportedPartition {
  /** The committed offset, or the first record that a share group has not finished. Absent if there is none. */
  readonly position?: number
  readonly lag?: number
  /** The index in `members` of the partition's owner. */
  readonly member?: number
}

/** The response of /page/topics/names and its likes: the names that contain a text. */
export interface NamesReport {
  readonly names: readonly string[]
  readonly total: number
}

/** The response of /page/scan: one step through partitions of a topic, merged by time. */
export interface ScanReport {
  readonly records: readonly ReportedRecord[]
  /** What this step has looked at, also what did not match. */
  readonly scanned: { readonly records: number; readonly bytes: number }
  /** How many offsets are still ahead, without those of `skipped`. */
  readonly left: number
  /** Why a value in the wire format of schemas was not decoded. */
  readonly undecoded?: string | undefined
  /** The next step continues here, and tries the skipped partitions again. */
  readonly next: string
  readonly skipped: readonly { readonly partition: number; readonly reason: string }[]
}

/** The response of /page/records: records of one partition in their order. */
export interface RecordsReport {
  readonly start: number
  readonly end: number
  readonly records: readonly ReportedRecord[]
}

/** Bytes are base64, and only the beginning of long ones. */
export interface ReportedRecord {
  readonly partition: number
  readonly offset: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
  readonly key?: string
  /** Absent: the record deletes its key. */
  readonly value?: string
  /** Size of the whole value in bytes. */
  readonly valueBytes: number
  readonly headers: readonly { readonly name: string; readonly value: string }[]
  /** The value is in Confluent's wire format. Without a `problem`, `value` and `valueBytes` are those of its JSON. */
  readonly schema?:
    | { readonly id: number | string; readonly storedBytes: number; readonly problem?: string }
    | undefined
  /** A part of the key or the headers is left out. */
  readonly isCut?: true
}

/** Partitions that one scan merges at most. */
export const mergedPartitionsMax = 256
