import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import {
  type Header,
  type Request,
  RequestWriter,
  readRequest,
  readResponse,
  writeResponse,
} from './messages.ts'

const header: Header = { from: 2n, run: 7, epoch: 3, stable: 4, clock: 6, watermark: 5 }
const headHex =
  '0200000000000000 0700000000000000 0300000000000000 0400000000000000 0600000000000000 0500000000000000'
const register = { seen: [{ actor: 1, through: 9 }], values: [] }

/** The examples of the page on formats. */
const questions: readonly (readonly [Request, string])[] = [
  [{ kind: 'digests', firstSlot: 256, count: 256, size: 1 }, `01 05 02 ${headHex} 8002 8002 01`],
  [{ kind: 'registers', slots: [1, 300] }, `01 05 03 ${headHex} 02 01 ac02`],
  [{ kind: 'keys', keys: [{ key: 'k', digest: 9 }] }, `01 05 04 ${headHex} 01 016b 0900000000000000`],
  [
    {
      kind: 'changes',
      receiver: 8,
      number: 1,
      published: [{ channel: 'c', text: 'hi' }],
      updates: [{ key: 'k', part: 'string', field: '', register }],
    },
    `01 05 01 ${headHex} 0800000000000000 01 01 0163 026869 01 016b 00 01 01 09 00 00`,
  ],
  [
    {
      kind: 'sharded',
      receiver: 8,
      number: 2,
      published: [{ channel: 'c', text: 'hi', isSharded: true }],
      updates: [],
    },
    `01 05 05 ${headHex} 0800000000000000 02 01 0163 026869`,
  ],
]

test('requests and responses have the documented bytes', () => {
  for (const [request, hex] of questions) {
    const bytes = new RequestWriter(header, request).bytes()
    assert.equal(hexFromBytes(bytes), hex.replaceAll(' ', ''))
    assert.deepEqual(readRequest(bytes), { header, request })
  }
  const response = writeResponse(header, { refusal: 'watermark', numbers: [258] })
  assert.equal(hexFromBytes(response), `01${headHex}010201000000000000`.replaceAll(' ', ''))
  assert.deepEqual(readResponse(response), { header, refusal: 'watermark', numbers: [258], updates: [] })
})

test('a request of a later build is refused', () => {
  for (const hex of ['0205', '010509']) {
    assert.throws(() => readRequest(bytesFromHex(hex)), { code: 'format-unsupported' })
  }
})
