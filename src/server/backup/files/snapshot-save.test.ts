import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { utf8Encode } from '../../../base/util/index.ts'
import { saveSnapshot } from './snapshot-save.ts'

/** A member whose snapshot is `text`. */
function memberWith(text: string): Parameters<typeof saveSnapshot>[0] {
  const content = utf8Encode(text)
  const checksum = new Uint8Array(createHash('sha256').update(content).digest())
  return {
    async *keys() {
      yield content
      yield checksum
    },
  }
}

test('the keys of the last backup stay until the topics are saved, too', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-save-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'keys.db')
  const textOf = (path: string): string => readFileSync(path).subarray(0, -32).toString()
  await saveSnapshot(memberWith('old'), file, async () => undefined)
  const saving = saveSnapshot(memberWith('new'), file, async (partPath) => {
    assert.deepEqual([textOf(file), textOf(partPath)], ['old', 'new'])
    throw new Error('the connection was lost')
  })
  await assert.rejects(saving, /the connection was lost/)
  assert.equal(textOf(file), 'old')
  assert.deepEqual(readdirSync(directory), ['keys.db'])
})
