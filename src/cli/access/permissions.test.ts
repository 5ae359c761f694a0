import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rangeOf, rangeText } from './permissions.ts'

function shown(key: string, other?: string): string {
  const end = other?.startsWith('--') ? undefined : other
  const range = rangeOf({ key, end, isPrefix: other === '--prefix', isFromKey: other === '--from-key' })
  return `${[range.key, range.rangeEnd].map((bytes) => Buffer.from(bytes).toString('hex'))} ${rangeText(range)}`
}

test('a permission covers a key, a prefix, a range or all keys', () => {
  assert.equal(shown('a'), '61, the key "a"')
  assert.equal(shown('é/', '--prefix'), 'c3a92f,c3a930 keys that begin with "é/"')
  assert.equal(shown('a', 'f'), '61,66 keys from "a" up to "f"')
  assert.equal(shown('a', '--from-key'), '61,00 keys from "a" on')
  assert.equal(shown('', '--prefix'), '00,00 all keys')
  assert.throws(() => shown(''), /add --prefix for all keys/)
})
