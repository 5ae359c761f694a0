// The cases of testdata/replies.txt. A command is followed by its reply in RESP2, and by that in RESP3 if a case has two.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { IndexedStore } from '../../../test/support/indexed-keys.ts'
import { writeReply } from '../codec/index.ts'

test('each command has its recorded reply', () => {
  const path = join(import.meta.dirname, 'testdata/replies.txt')
  const recorded = readFileSync(path, 'latin1')
  const store = new IndexedStore()
  let command = ''
  const lines = recorded.split('\n').map((line) => {
    if (!/^ {2}[23] /.test(line)) {
      command = line
      if (line !== '' && !line.startsWith('#')) store.run(line, 2)
      return line
    }
    const version = line[2] === '2' ? 2 : 3
    // The sizes in FT.INFO change with the layout of memory.
    const text = writeReply(store.run(command, version), version).replace(
      /(_mb|bytes_per_record_avg)\r\n(?:\$\d+\r\n)?.*/g,
      '$1 SIZE',
    )
    return `  ${version} ${text
      .replace(/\$0\r\n/g, '""')
      .replace(/\$\d+\r\n/g, '')
      .trimEnd()
      .replaceAll('\r\n', ' ')}`
  })
  if (process.env.REWRITE === '1') writeFileSync(path, lines.join('\n'), 'latin1')
  else assert.deepEqual(lines, recorded.split('\n'))
})
