// Logs, snapshots and backups hold these bytes, so they must stay readable. docs/internals/formats/redis-json.md describes them.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { bytesFromLatin1 } from '../../base/util/index.ts'

const sized = (text: string): string => String.fromCharCode(text.length) + text
const parts = {
  $: 'O',
  '#': '4',
  '/': 'L"id"\n"list"',
  '"id"': '18446744073709551615',
  '"list"': 'A0',
  '/0': 'I2:1\n1:2',
  '/1': 'L1.5\n{"a":["\xc3\xa9\\n"]}',
  '/2': 'LO3',
  '/3': 'L"b"',
  '3"b"': 'null',
}
const effects = Object.entries(parts).map(([name, text]) => `\xd0${sized(name)}${sized(text)}`)
const chunk = bytesFromLatin1(`\x01\x86\x00${sized('k')}${sized('json')}${effects.join('')}`)

test('a document in the effects of 0.4.0 opens with its checksum, and can be changed', () => {
  const replica = new Replica().apply([chunk])
  const text = '{"id":18446744073709551615,"list":[1.5,{"a":["\xc3\xa9\\n"]},{"b":null}]}'
  assert.deepEqual([replica.reply('JSON.GET', 'k'), replica.dataset.checksum], [text, 3_435_711_553])
  const long = `[${'1,'.repeat(200)}1]`
  assert.equal(replica.run(`JSON.SET k $.list[2].c ${long}`), '+OK')
  assert.equal(replica.reply('JSON.GET', 'k'), text.replace('null', `null,"c":${long}`))
})
