import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes } from '../../../base/util/index.ts'
import { RequestBuffers } from './request-buffers.ts'
import { RequestReader } from './request-reader.ts'

/** Reads a request whose bytes all have this value. It arrives in pieces. */
function read(buffers: RequestBuffers, size: number, value: number): Uint8Array {
  const reader = new RequestReader(1_000_000, buffers)
  const sent = new Uint8Array(4 + size).fill(value)
  new DataView(sent.buffer).setInt32(0, size)
  let request: Uint8Array | undefined
  for (let at = 0; at < sent.length; at += 30_000) {
    reader.receive(sent.slice(at, at + 30_000), () => {
      request = readNext(reader)
    })
  }
  return request ?? assert.fail('the request is complete')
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

test('received bytes may be overwritten at once, also if they are read later', () => {
  const sizes = [100, 20_000, 30_000, 8, 50]
  const sent = sizes.map((size, i) => {
    const request = new Uint8Array(4 + size).fill(i + 1)
    new DataView(request.buffer).setInt32(0, size)
    return request
  })
  const stream = concatBytes(sent)
  for (const chunkBytes of [3, 106, 45_000, stream.length]) {
    const reader = new RequestReader(1_000_000, new RequestBuffers())
    const requests: Uint8Array[] = []
    const readOne = (): void => {
      const request = readNext(reader)
      if (request !== undefined) requests.push(request)
    }
    for (let at = 0; at < stream.length; at += chunkBytes) {
      const chunk = stream.slice(at, at + chunkBytes)
      reader.receive(chunk, readOne)
      chunk.fill(0)
    }
    sizes.forEach(readOne)
    assert.deepEqual(
      requests,
      sent.map((request) => request.subarray(4)),
    )
  }
})

function readNext(reader: RequestReader): Uint8Array | undefined {
  return reader.size === undefined ? undefined : reader.read()
}
