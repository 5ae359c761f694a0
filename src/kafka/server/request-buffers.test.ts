import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes } from '../../base/util/index.ts'
import { RequestBuffers } from './request-buffers.ts'
import { RequestReader } from './request-reader.ts'

/** Reads a request whose bytes all have this value. It arrives in pieces. */
function read(buffers: RequestBuffers, size: number, value: number): Uint8Array {
  const reader = new RequestReader(1_000_000, buffers, () => undefined)
  const sent = new Uint8Array(4 + size).fill(value)
  new DataView(sent.buffer).setInt32(0, size)
  for (let at = 0; at < sent.length; at += 30_000) {
    reader.push(sent.slice(at, at + 30_000))
    if (reader.size === undefined) continue
    const request = reader.read()
    if (request !== undefined) return request
  }
  return assert.fail('the request is complete')
}

test('a request that was given back loses its first batch, and its buffer serves the next one of this size', () => {
  const buffers = new RequestBuffers()
  const first = read(buffers, 100_000, 1)
  const second = read(buffers, 100_100, 2)
  assert.notEqual(first.buffer, second.buffer, 'a request in progress keeps its buffer')
  assert.deepEqual(first, new Uint8Array(100_000).fill(1))
  buffers.give(first)
  assert.deepEqual(first.subarray(0, 256), new Uint8Array(256).fill(0xff))
  const third = read(buffers, 100_200, 3)
  assert.equal(third.buffer, first.buffer)
  assert.deepEqual(third, new Uint8Array(100_200).fill(3))
  assert.deepEqual(second, new Uint8Array(100_100).fill(2))
})

test('a buffer is given back once, and other memory is ignored', () => {
  const buffers = new RequestBuffers()
  const request = read(buffers, 100_000, 1)
  buffers.give(request)
  buffers.give(request)
  assert.notEqual(read(buffers, 100_000, 2).buffer, read(buffers, 100_000, 3).buffer)
  const small = read(buffers, 1_000, 4)
  buffers.give(small)
  assert.deepEqual(small, new Uint8Array(1_000).fill(4))
})

test('a large chunk is freed when it is read, and its requests stay as they are', () => {
  const sizes = [100, 20_000, 30_000]
  const sent = sizes.map((size, i) => {
    const request = new Uint8Array(4 + size).fill(i + 1)
    new DataView(request.buffer).setInt32(0, size)
    return request
  })
  const stream = concatBytes(sent)
  const freed: Uint8Array[] = []
  const reader = new RequestReader(1_000_000, new RequestBuffers(), (bytes) => freed.push(bytes.fill(0)))
  const requests: Uint8Array[] = []
  for (const chunk of [stream.slice(0, 45_000), stream.slice(45_000)]) {
    reader.push(chunk)
    for (let request = readNext(reader); request !== undefined; request = readNext(reader))
      requests.push(request)
    assert.equal(freed.pop(), chunk.length === 45_000 ? chunk : undefined, 'only large chunks are freed')
  }
  assert.deepEqual(
    requests,
    sent.map((request) => request.subarray(4)),
  )
})

function readNext(reader: RequestReader): Uint8Array | undefined {
  return reader.size === undefined ? undefined : reader.read()
}
