import assert from 'node:assert/strict'
import test from 'node:test'
import { ScriptCache } from './script-cache.ts'

test('the least recently used script is evicted first, also if clients use it by its hash', () => {
  const cache = new ScriptCache({ countMax: 3, bytesMax: () => 400 })
  const known = (): string =>
    ['a', 'b', 'c', 'd', 'e'].filter((sha) => cache.find(sha) !== undefined).join('')
  const add = (sha: string, source: string): void =>
    cache.add({
      sha,
      source,
      code: source,
      flags: { hasShebang: false, isReadOnly: false, allowsOom: false },
      main: () => undefined,
    })
  add('a', '1')
  add('b', '2')
  add('c', '3')
  cache.useSha('A')
  cache.useSource('2')
  add('d', '4')
  assert.equal(known(), 'abd')
  add('e', '123456789')
  assert.equal(known(), 'de')
})
