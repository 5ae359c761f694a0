// The records that one worker writes for a whole job, in parts of a bounded size.
import { costOf, type Delivery, RecordReader, type Transaction } from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { KeyStore } from '../../sdk/api/index.ts'
import type { OffsetRange } from './contract.ts'
import type { Reading } from './journal.ts'

export type Part = Transaction['records']
export type KeyLister = Pick<KeyStore, 'list'>

const partBytes = 2 * 1024 * 1024
const pageKeys = { first: 16, max: 10_000 } as const
const pageMsMax = 30_000

/** Returns how records are sent to `topic`. The timeout is 0, because the transaction sets its own. */
export function deliveryTo(topic: string): Delivery {
  return { topic, codec: compressionCodec.none, timeoutMs: 0 }
}

/** Yields the keys with a prefix as records for `topic`. */
export async function* keysAsRecords(
  store: KeyLister,
  { prefix, revision }: { readonly prefix: string; readonly revision: number | undefined },
  { topic, timestamp }: { readonly topic: string; readonly timestamp: number },
): AsyncGenerator<Part> {
  const delivery = deliveryTo(topic)
  let after: Uint8Array | undefined
  for (let limit: number = pageKeys.first; ;) {
    const page = await store.list(prefix, { revision, after, limit, timeoutMs: pageMsMax })
    if (page.length > 0) yield page.map(({ key, value }) => ({ delivery, record: { key, value, timestamp } }))
    if (!page.more) return
    after = page.at(-1)?.key
    const bytes = page.reduce((sum, pair) => sum + costOf(pair), 0)
    limit = Math.min(pageKeys.max, 4 * limit, Math.ceil((limit * partBytes) / bytes))
  }
}

/** Yields the committed records of `ranges` as records for `topic`. Records with one key keep their order. */
export async function* copiedRecords(
  { client, decompress, signal }: Reading,
  ranges: readonly OffsetRange[],
  topic: string,
): AsyncGenerator<Part> {
  const delivery = deliveryTo(topic)
  for (const range of ranges.filter(({ start, end }) => start < end)) {
    const reader = new RecordReader(client, [{ ...range, offset: range.start }], { decompress })
    let part: Part[number][] = []
    let bytes = 0
    for await (const event of reader.undecodedEvents()) {
      signal.throwIfAborted()
      if ('error' in event) throw event.error
      if ((reader.positions[0]?.offset ?? 0) >= range.end) reader.stop()
      if (event.kind === 'fetched') continue
      for (let next = event.records.next(); next !== undefined; next = event.records.next()) {
        const { key, value, headers, timestamp } = next
        const record = { key, value, headers, timestamp }
        part.push({ delivery, record })
        bytes += costOf(record)
        if (bytes < partBytes) continue
        yield part
        part = []
        bytes = 0
      }
    }
    if (part.length > 0) yield part
  }
}
