import { describeJobs, type JobHistory, newJobHistory } from '../../support/jobs/job-history.ts'

/** What the programs that use the SDK have done and seen. Times are those of the scheduler. */
export interface SdkHistory {
  /** In the order of the calls. */
  readonly published: PublishedRecord[]
  /** In the order in which the loops got them. */
  readonly consumed: ConsumedValue[]
  /** The committed values of each partition, by offset. Undefined if they could not be read. */
  final: ReadonlyMap<number, string>[] | undefined
  readonly jobs: JobHistory
}

export type PublishOutcome =
  | { readonly kind: 'stored'; readonly partition: number; readonly offset: number }
  | { readonly kind: 'committed' }
  | { readonly kind: 'refused'; readonly message: string }
  | { readonly kind: 'unknown' }

export interface PublishedRecord {
  readonly program: string
  /** No other record has it. */
  readonly value: string
  readonly key?: string | undefined
  readonly partition?: number | undefined
  /** The same for all records of a transaction. */
  readonly transaction?: string
  /** Acknowledgements had shown the program that there are this many partitions. 0 if it has to believe each broker. */
  readonly partitionsSeen: number
  outcome: PublishOutcome
}

export interface ConsumedValue {
  /** The group, or the program if it reads alone. */
  readonly reader: string
  readonly isAlone: boolean
  readonly partition: number
  readonly offset: number
  readonly value: string
  readonly beganAt: number
  /** Undefined if the program died first. */
  finishedAt: number | undefined
}

export function newSdkHistory(): SdkHistory {
  return { published: [], consumed: [], final: undefined, jobs: newJobHistory() }
}

export function describeSdk({ published, consumed, jobs }: SdkHistory): string {
  const stored = published.filter(({ outcome }) => outcome.kind === 'stored' || outcome.kind === 'committed')
  return `sdk records ${stored.length}/${published.length} consumed ${consumed.length} ${describeJobs(jobs)}`
}
