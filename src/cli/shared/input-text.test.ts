import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'node:test'
import { readPassword } from '../../base/platform/index.ts'
import { linesOf } from './input-text.ts'

/** The same text as several systems save it. */
function savedForms(text: string): Buffer[] {
  const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`
  const utf16 = (): Buffer => Buffer.from(windows, 'utf16le')
  return [Buffer.from(text), Buffer.from(windows.slice(1)), Buffer.from(windows), utf16(), utf16().swap16()]
}

async function lines(chunks: readonly Buffer[], encoding?: BufferEncoding): Promise<string[]> {
  const found: string[] = []
  for await (const line of linesOf(Readable.from(chunks))) found.push(line.toString(encoding))
  return found
}

test('lines are the same in every saved form, however the input is split', async () => {
  for (const bytes of savedForms('añn:1\n\nb\rc\nlast')) {
    for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
      assert.deepEqual(await lines(chunks), ['añn:1', '', 'b\rc', 'last'])
    }
  }
})

test('short input and bytes that are no text stay as they are, and broken UTF-16 is refused', async () => {
  assert.deepEqual(await lines([Buffer.from('a')]), ['a'])
  assert.deepEqual(await lines([Buffer.of(0xff, 0, 0xe9, 10)], 'hex'), ['ff00e9'])
  await assert.rejects(lines([Buffer.of(0xff, 0xfe, 65)]), { code: 'invalid-argument' })
})

test('a password is the same in every saved form, and one that is no text is refused', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'password-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const read = (bytes: Buffer): string => {
    writeFileSync(join(directory, 'file'), bytes)
    return readPassword(join(directory, 'file'))
  }
  for (const bytes of savedForms('pä ss\n')) assert.equal(read(bytes), 'pä ss')
  assert.throws(() => read(Buffer.from('pä', 'latin1')), /is not text in UTF-8/)
})
