import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ByteReader, ByteWriter, SeededRandom, Span } from '../../base/util/index.ts'
import { Request } from '../../redis/server/index.ts'
import { RequestDecoder, writeRequest } from './request-codec.ts'

function forwarded(requests: readonly Request[]): Request[] {
  const writer = new ByteWriter()
  for (const request of requests) writeRequest(writer, request)
  const bytes = writer.copy()
  const reader = new ByteReader(bytes)
  const decoder = new RequestDecoder(reader)
  const read = requests.map(() => decoder.read(reader.varint()))
  reader.finish('a message')
  bytes.fill(0)
  return read
}

test('forwarded requests keep their arguments, as spans where the command takes them', () => {
  const random = new SeededRandom(1)
  const word = (): string =>
    `${random.between(0, 99)}\xff`.repeat(random.pick([0, 1, 1, 5, 100, 2_500, 15_000]))
  const sent = Array.from({ length: 400 }, () => [
    random.pick(['rpush', 'RPUSH', 'ECHO']),
    ...Array.from({ length: random.between(0, 8) }, word),
  ])
  // The second message is written from the spans of the first.
  const read = forwarded(forwarded(sent.map((args) => new Request(args))))
  const withSpans = read.filter(({ texts }) => texts.some((text) => text instanceof Span))
  assert.deepEqual(new Set(withSpans.map(({ command }) => command.name)), new Set(['RPUSH']))
  assert.ok(JSON.stringify(read.map(({ args }) => args)) === JSON.stringify(sent))
  assert.ok(
    read.every(({ texts }) => texts.every((text) => typeof text === 'string')),
    '`args` has replaced the spans',
  )
})

test('a request that is cut off is malformed', () => {
  const writer = new ByteWriter()
  writeRequest(writer, new Request(['SET', 'key', 'value']))
  for (let end = 1; end < writer.size; end++)
    assert.throws(() => new RequestDecoder(new ByteReader(writer.copy(), 1, end)).read(3), {
      code: 'frame-malformed',
    })
})
