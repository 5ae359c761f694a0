/**
 * The validation of the records in a produced batch. A consumer cannot get past a batch that it cannot read, so each record is
 * parsed before the batch is stored.
 *
 * Source: LogValidator of Kafka 4. Kafka renumbers compressed records with wrong offsets, and has no limit on the headers of a
 * record; both are refused here.
 */
import { isQuorateError } from '../../../base/util/index.ts'
import {
  type BatchHeader,
  errorCodes,
  headersProblem,
  type ProduceResponseRecordError,
  RecordCursor,
} from '../../codec/index.ts'

/** Records and headers between two pauses: about a millisecond. */
export const stepsPerSlice = 20_000
const noTimestamp = -1

export interface RecordRules {
  /** Every record must have a key, because the topic is compacted. */
  readonly needsKeys: boolean
  /** The bounds for timestamps, inclusive, in milliseconds since 1970. A record without a timestamp is always allowed. */
  readonly timestampMin: number
  readonly timestampMax: number
  /** At most this many invalid records are listed in the result. */
  readonly errorCountMax: number
}

export interface AcceptedRecords {
  /** The largest timestamp of the records. The header of the batch may claim another one. */
  readonly maxTimestamp: number
  /** The size of the uncompressed records. */
  readonly sizeBytes: number
  /** The batch to store instead, if some consumers cannot read the compression of the original. */
  readonly portableBatch?: Uint8Array
}

export interface RefusedRecords {
  readonly errorCode: number
  readonly text: string
  readonly recordErrors: readonly ProduceResponseRecordError[]
}

/** Checks the uncompressed records of a batch. Yields where other work may run. */
export function* checkRecords(
  header: BatchHeader,
  records: Uint8Array,
  rules: RecordRules,
): Generator<void, AcceptedRecords | RefusedRecords, void> {
  const check = new RecordCheck(header, records, rules)
  while (!check.advance()) yield
  return check.refused ?? { maxTimestamp: check.maxTimestamp, sizeBytes: records.length }
}

/** The state of one check. It is a class, because V8 compiles a loop in a method better than one in a generator. */
class RecordCheck {
  maxTimestamp: number = noTimestamp
  refused: RefusedRecords | undefined
  readonly #cursor: RecordCursor
  readonly #rules: RecordRules
  readonly #errors: ProduceResponseRecordError[] = []
  /** The index of the current record. */
  #index = -1
  #headersLeft = 0
  #headerNameBytes = 0

  constructor(header: BatchHeader, records: Uint8Array, rules: RecordRules) {
    this.#cursor = new RecordCursor(header, records)
    this.#rules = rules
  }

  /** Checks a slice. Returns whether the end was reached. */
  advance(): boolean {
    const cursor = this.#cursor
    try {
      for (let step = 0; step < stepsPerSlice; step++) {
        if (this.#headersLeft > 0) this.#headerNameBytes += cursor.skipHeader(--this.#headersLeft === 0)
        else {
          this.#index++
          if (!cursor.next()) return true
          this.#headersLeft = cursor.openHeaders()
          this.#headerNameBytes = 0
          this.#checkRecord()
        }
        const problem = headersProblem(this.#headersLeft, this.#headerNameBytes)
        if (problem !== undefined) return this.#refuseBatch(problem)
      }
      return false
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed')) throw error
      return this.#refuseBatch(`cannot be read: ${error.message}`)
    }
  }

  /** Refuses the batch without a record error, as Kafka does: clients fail on the index of a record that they have not sent. */
  #refuseBatch(problem: string): true {
    const text = `record ${this.#index} ${problem}`
    this.refused = { errorCode: errorCodes.invalidRecord, text, recordErrors: [] }
    return true
  }

  #checkRecord(): void {
    const { keyBytes, timestamp } = this.#cursor
    const { needsKeys, timestampMin, timestampMax } = this.#rules
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    if (needsKeys && keyBytes < 0)
      this.#refuse(errorCodes.invalidRecord, 'a record has no key, and the topic is compacted')
    else if (timestamp < timestampMin && timestamp !== noTimestamp)
      this.#refuse(
        errorCodes.invalidTimestamp,
        'a record is older than message.timestamp.before.max.ms allows',
      )
    else if (timestamp > timestampMax)
      this.#refuse(
        errorCodes.invalidTimestamp,
        'a record is newer than message.timestamp.after.max.ms allows',
      )
  }

  /** Refuses the present record. Among several errors, a wrong timestamp decides the error code of the batch. */
  #refuse(errorCode: number, text: string): void {
    const recordErrors = this.#errors
    if (recordErrors.length < this.#rules.errorCountMax)
      recordErrors.push({ batchIndex: this.#index, batchIndexErrorMessage: text })
    if (this.refused?.errorCode !== errorCodes.invalidTimestamp)
      this.refused = { errorCode, text, recordErrors }
  }
}
