import { copyBytes } from '../../base/util/index.ts'
import type { KafkaRecord } from '../../kafka/codec/index.ts'
import type { RecordInfo } from '../plan/index.ts'
import { bytesOf, decoded } from './state.ts'
import { invalid } from './values.ts'

/** What travels with a value through the steps of a stage. Key and headers are decoded only for a handler that reads them. */
export class Element implements RecordInfo {
  readonly timeMs: number
  /** The record of a source topic. */
  readonly source: KafkaRecord | undefined
  #key: string | undefined

  /** Without `key`, the element has the key of `source`. */
  constructor(key: string | undefined, timeMs: number, source?: KafkaRecord) {
    this.timeMs = timeMs
    this.source = source
    this.#key = key
  }

  get key(): string | undefined {
    if (this.#key !== undefined || this.source?.key === undefined) return this.#key
    this.#key = decoded(this.source.key)
    if (this.#key === undefined)
      throw invalid('the key is not text in UTF-8; group by a function of keyBytes')
    return this.#key
  }

  get keyBytes(): Uint8Array | undefined {
    return this.#key === undefined ? this.source?.key : bytesOf(this.#key)
  }

  get headers(): RecordInfo['headers'] {
    const headers = this.source?.headers ?? []
    return Object.fromEntries(
      headers.map(({ key, value }) => [key, value && (decoded(value) ?? copyBytes(value))]),
    )
  }
}
