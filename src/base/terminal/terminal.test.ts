import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import type { ClientArguments } from '../../cli/shared/client-arguments.ts'
import { RecordPrinter } from '../../cli/topics/record-printer.ts'
import { createNodeTime } from '../platform/index.ts'
import { print, printBytes, printMessage } from './terminal.ts'

const text = 'a\u001b]52;c;aGk=\u0007\u009b2J\r\u202e\u2028\u2029\tb\nc'
const shown = 'a\\u{1b}]52;c;aGk=\\u{7}\\u{9b}2J\\u{d}\\u{202e}\\u{2028}\\u{2029}\tb\nc'

/** What `work` writes before its first wait. The runner of the tests uses the same stream afterwards. */
function written(t: TestContext, stream: NodeJS.WriteStream, isTTY: boolean, work: () => unknown): string {
  const parts: Buffer[] = []
  const wasTTY = stream.isTTY
  const { mock } = t.mock.method(
    stream,
    'write',
    (part: string | Uint8Array) => parts.push(Buffer.from(part)) > 0,
  )
  stream.isTTY = isTTY
  try {
    work()
  } finally {
    stream.isTTY = wasTTY
    mock.restore()
  }
  return Buffer.concat(parts).toString()
}

test('a terminal gets control characters written out, and a pipe the exact text', (t) => {
  for (const work of [() => print(text), () => printBytes(Buffer.from(text))]) {
    assert.equal(written(t, process.stdout, true, work), shown)
    assert.equal(written(t, process.stdout, false, work), text)
  }
})

test('a message never has control characters', (t) => {
  assert.equal(
    written(t, process.stderr, false, () => printMessage(text)),
    shown,
  )
})

test('consume shows the keys, values and headers of records as text on a terminal', (t) => {
  const bytes = Buffer.from(text)
  const place = { topic: 'notes', partition: 0, offset: 0, timestamp: 0 }
  const record = { ...place, key: bytes, value: bytes, headers: [{ key: text, value: bytes }] }
  const consumed = (flag: string, isTTY: boolean): string =>
    written(t, process.stdout, isTTY, () => {
      const args = { isJson: flag === 'json', has: (name: string) => name === flag, text() {}, count() {} }
      const printer = new RecordPrinter(args as unknown as ClientArguments, createNodeTime())
      void printer.print([record])
      printer.end()
    })
  const [document, line] = [shown.replace('\t', '\\t'), shown.replace('\t', '\\t').replace('\n', '\\n')]
  assert.equal(consumed('', true), `${document}\n`)
  assert.equal(consumed('keys', true), `${line}\t${line}\n`)
  assert.equal(consumed('keys', false), `${text}\t${text}\n`)
  assert.match(consumed('json', true), /^[ -~]+\n$/)
  assert.deepEqual(JSON.parse(consumed('json', true)), JSON.parse(consumed('json', false)))
})
