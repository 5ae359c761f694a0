// Each small mechanism exists once. A pattern finds the usual way to write it again.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import test from 'node:test'
import { sourceFiles } from './layers.ts'

const mechanisms = [
  {
    name: 'a backoff',
    file: 'backoff.ts',
    pattern: /\b2 \*\* [\w.#(]*(fail|attempt|tries|round|count)|Math\.min\((2 \* [\w.#]+Ms|[\w.#]+Ms \* 2),/i,
  },
  {
    name: 'a semaphore',
    file: 'semaphore.ts',
    pattern: /new Promise(<void>)?\(\(resolve\) => this\.#waiting\.(push|add)\(resolve\)\)/,
  },
  {
    name: 'a supervised run of this program',
    file: 'restarted-process.ts',
    pattern: /\[\.\.\.process\.execArgv, /,
  },
  { name: 'a file of sized pieces', file: 'piece-file.ts', pattern: /\.writeUInt32LE\(\w+\.length\)/ },
]

const texts = new Map(sourceFiles.map((path) => [path, readFileSync(path, 'utf8')]))

for (const { name, file, pattern } of mechanisms) {
  test(`only ${file} implements ${name}`, () => {
    const paths = sourceFiles.filter((path) => pattern.test(texts.get(path) ?? ''))
    assert.deepEqual(
      paths.map((path) => (basename(path) === file ? file : path)),
      [file],
    )
  })
}
