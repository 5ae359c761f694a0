/** What the browser gets about the schema registry. */

export interface SchemaVersion {
  readonly version: number
  readonly id: number
  readonly type: string
  readonly text: string
  readonly references: readonly {
    readonly name: string
    readonly subject: string
    readonly version: number
  }[]
}

export interface SubjectDetails {
  readonly versions: readonly number[]
  readonly compatibility: string
  /** Undefined: the subject has no such version. */
  readonly shown: SchemaVersion | undefined
  /** The version that it is compared with. */
  readonly other: SchemaVersion | undefined
}

export interface SubjectReport {
  /** Absent: there is no such subject. */
  readonly subject?: SubjectDetails | undefined
}
