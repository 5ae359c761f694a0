import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes } from '../../base/util/index.ts'
import { decodeRangeStreamResponse, type KeyValue, RangeStreamWriter } from './index.ts'

const header = { clusterId: 9n, memberId: 7n, revision: 12, raftTerm: 3 }

function pairOf(index: number, valueBytes: number): KeyValue {
  const key = new Uint8Array([1 + (index >> 8), 1 + (index & 0xff)])
  const value = new Uint8Array(valueBytes).fill(index)
  return { key, value, createRevision: 2, modRevision: 3 + index, version: 1, lease: 0n }
}

test('the messages together are the response, none is much larger than 256 KiB, and the last one alone has its summary', () => {
  const writer = new RangeStreamWriter()
  const pairs = Array.from({ length: 900 }, (_, index) => pairOf(index, index === 500 ? 1_000_000 : 1_024))
  const messages: Uint8Array[] = []
  for (const [index, pair] of pairs.entries()) {
    const start = writer.size
    writer.add(pair)
    // The state machine adds the bytes of a pair again, as it does with cached ones.
    if (index === 100) writer.addBytes(writer.copy(start, writer.size))
    if (index === 300 || index === 301) messages.push(...Array.from(writer.messages(), concatBytes))
  }
  const last = { header, kvs: [], more: true, count: 1_000 }
  messages.push(...Array.from(writer.messages(last), concatBytes))
  const responses = messages.map((message) => decodeRangeStreamResponse(message).rangeResponse)
  assert.deepEqual(
    responses.flatMap((response) => response?.kvs ?? []),
    pairs.toSpliced(101, 0, pairOf(100, 1_024)),
  )
  const summaries = responses.map((response) => [response?.header, response?.more, response?.count])
  assert.deepEqual(summaries.pop(), [header, true, 1_000])
  for (const summary of summaries) assert.deepEqual(summary, [undefined, false, 0])
  const sizes = messages.map(({ length }) => length)
  assert.equal(sizes.filter((size) => size > 257 * 1_024).length, 1)
  assert.equal([...writer.messages()].length, 0)
})

test('a response without pairs is one message', () => {
  const [message, ...others] = new RangeStreamWriter().messages({ header, kvs: [], more: false, count: 0 })
  assert.deepEqual(others, [])
  assert.deepEqual(decodeRangeStreamResponse(concatBytes(message ?? [])).rangeResponse?.header, header)
})
