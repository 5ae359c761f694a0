import assert from 'node:assert/strict'
import test from 'node:test'
import { type Format, JsonPieces } from './json-pieces.ts'

function quoted(bytes: Uint8Array, format: Format): JsonPieces {
  const json = new JsonPieces()
  json.add('"')
  json.addBytes(bytes, format)
  json.add('"')
  return json
}

const parse = (json: JsonPieces): unknown => JSON.parse([...json].join(''))

test('a long value stays whole, wherever a piece ends within a character', () => {
  for (const start of ['', 'a', 'ab', 'abc']) {
    for (const character of ['😀', '\ufeff']) {
      const text = start + character.repeat(150_000)
      const bytes = Buffer.from(text)
      assert.ok(parse(quoted(bytes, 'json')) === text)
      assert.ok(parse(quoted(bytes, 'text')) === text)
      assert.ok(parse(quoted(bytes, 'base64')) === bytes.toString('base64'))
    }
  }
})

test('a long value takes the memory of its bytes, and leaves in short pieces', () => {
  const bytes = Buffer.alloc(1_000_000)
  const json = quoted(bytes, 'text')
  // The reader uses the memory of its batch again.
  bytes.fill(1)
  assert.equal(json.heldBytes, 1_000_002)
  assert.ok([...json].every(({ length }) => length < 1_200_000))
  assert.ok(parse(json) === '\0'.repeat(1_000_000))
})
