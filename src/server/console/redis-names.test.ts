import assert from 'node:assert/strict'
import test from 'node:test'
import { Glob } from '../../redis/commands/index.ts'
import { parseAddress } from './page/address.ts'
import { folderOf, linkTo, patternOf, placeOf, wholeDatabase } from './page/redis-place.ts'
import { anyCasePattern, Folding, literalPattern } from './redis-names.ts'

const bytesOf = (text: string): string => Buffer.from(text).toString('latin1')
const matches = (pattern: string, name: string): boolean =>
  (Glob.parse(pattern) as Glob).matches(bytesOf(name))

test('the text of a user is no pattern, and is found in any case', () => {
  const text = 'Größe*[a-z]?\\É'
  assert.ok(matches(literalPattern(bytesOf(text)), text))
  for (const name of [text, text.toLowerCase(), 'GRÖßE*[A-Z]?\\é'])
    assert.ok(matches(anyCasePattern(text), name))
  assert.ok(!matches(anyCasePattern('a*'), 'ab') && !matches(literalPattern('[a]'), 'a'))
})

test('keys fold at the next colon, and what does not fit is counted', () => {
  const found = new Folding('a:', true, 3)
  for (const key of ['a:', 'b:1', `a:${'x'.repeat(5_000)}`, 'a:b:1', 'a::', 'a:c', 'a:b:2:3']) found.add(key)
  assert.deepEqual(
    [found.keys, Object.fromEntries(found.folders), found.omittedCount],
    [['a:'], { 'a:b:': 2, 'a::': 1 }, 2],
  )
})

test('a typed text gives a pattern and its folder, and an address keeps any key', () => {
  const texts = ['', 'user:1', 'a\\b:', 'user:*:cart', '*:cart']
  assert.deepEqual(
    texts.map((text) => `${patternOf(text)} ${Buffer.from(folderOf(text))}`),
    [' ', 'user:1* user:', 'a\\\\b:* a\\b:', 'user:*:cart user:', '*:cart '],
  )
  for (const key of [undefined, new Uint8Array(0), Uint8Array.of(0xff, 0x3a, 0)]) {
    const place = {
      ...wholeDatabase('sharded'),
      folder: Uint8Array.of(0xff, 0x3a),
      text: '#?&*',
      isFlat: true,
      key,
    }
    assert.deepEqual(placeOf(parseAddress(linkTo(place))), place)
  }
})
