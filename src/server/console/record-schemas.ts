import type { Time } from '../../base/io/index.ts'
import { isQuorateError, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import {
  RecordViewer,
  type RegistryCall,
  RegistryClient,
  type SchemaId,
  schemaIdOf,
  type Viewed,
} from '../../schemas/client/index.ts'
import { idHeaderOf } from '../../schemas/values/index.ts'
import type { ReportedRecord } from './topic-data.ts'

/** These limits are far below those of a client, because the node parses and decodes on the thread that serves requests. */
const schemaLengthMax = 100_000
const valuesMax = 200_000
const schemasMax = 100
const turnMs = 5
const timeoutMs = 2_000

export interface DecodedRecord extends ReceivedRecord {
  readonly schema?: ReportedRecord['schema']
}

/** Decodes the records of one request. It shares no cache with others, whose users may not see the same schemas. */
export class RecordSchemas {
  /** The time spent on decoding so far, including waits for the registry. */
  busyMs = 0
  /** Why decoding has failed, for the first value that it failed for. */
  problem: string | undefined
  readonly #time: Time
  readonly #viewer: RecordViewer
  /** Why the registry gave no answer for an id; empty if it did. */
  readonly #asked = new Map<SchemaId, string>()
  #outage: string | undefined
  #turnEndMs = 0

  constructor(call: RegistryCall, time: Time) {
    this.#time = time
    this.#viewer = new RecordViewer(new RegistryClient({ call, time, timeoutMs }, schemaLengthMax), valuesMax)
  }

  /** Returns the record with JSON in place of a key or value in the schema wire format. Undefined if neither is in it. */
  decode(record: ReceivedRecord): Promise<DecodedRecord> | undefined {
    return (idOf(record, 'value') ?? idOf(record, 'key')) === undefined ? undefined : this.#decode(record)
  }

  async #decode(record: ReceivedRecord): Promise<DecodedRecord> {
    if (this.#time.monotonicMs() > this.#turnEndMs) {
      await this.#time.yieldTurn()
      this.#turnEndMs = this.#time.monotonicMs() + turnMs
    }
    const startMs = this.#time.monotonicMs()
    const [value, key] = [await this.#view(record, 'value'), await this.#view(record, 'key')]
    this.busyMs += this.#time.monotonicMs() - startMs
    if (value !== undefined && 'problem' in value) this.problem ??= value.problem
    const storedBytes = record.value?.length ?? 0
    return {
      ...record,
      // A key that cannot be decoded is no problem: a binary number also begins with zeros, like the wire format.
      ...(key !== undefined && 'json' in key && { key: utf8Encode(key.json) }),
      ...(value !== undefined && 'json' in value && { value: utf8Encode(value.json) }),
      schema: value && {
        id: value.schemaId,
        storedBytes,
        ...('problem' in value && { problem: value.problem }),
      },
    }
  }

  async #view(record: ReceivedRecord, part: 'key' | 'value'): Promise<Viewed | undefined> {
    const schemaId = idOf(record, part)
    if (schemaId === undefined) return undefined
    const tooMany =
      this.#asked.size >= schemasMax ? `these records have more than ${schemasMax} schemas` : undefined
    const problem = this.#asked.get(schemaId) ?? this.#outage ?? tooMany
    if (problem) return { schemaId, problem }
    this.#asked.set(schemaId, '')
    try {
      return await this.#viewer.view(record, part)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (error.retriable) this.#outage = error.message
      this.#asked.set(schemaId, error.message)
      return { schemaId, problem: error.message }
    }
  }
}

function idOf(record: ReceivedRecord, part: 'key' | 'value'): SchemaId | undefined {
  const bytes = record[part]
  return bytes && schemaIdOf(bytes, idHeaderOf(record, part))
}
