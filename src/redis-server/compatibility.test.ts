// docs/compatibility/redis.md says what the code does.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { commandNames } from '../redis/index.ts'
import { connectionCommands } from './connection-commands.ts'

test('the page lists all commands, each with a test that runs it', () => {
  const section =
    readFileSync('docs/compatibility/redis.md', 'utf8').split('\n## Commands\n')[1]?.split('\n## ')[0] ?? ''
  const rows = section.split('\n').filter((line) => line.startsWith('|'))
  const listed: string[] = []
  for (const row of rows.slice(2)) {
    const [, , commands = '', , links = ''] = row.split('|').map((cell) => cell.trim())
    const tests = [...links.matchAll(/\((?:\.\.\/)+([^)]+)\)/g)].map(([, path = '']) =>
      readFileSync(path, 'utf8'),
    )
    for (const name of commands.split(' ')) {
      assert.ok(
        new RegExp(`(?<![A-Z])${name}(?![A-Z_])`).test(tests.join('\n')),
        `a test of the row runs ${name}`,
      )
      listed.push(name)
    }
  }
  assert.deepEqual(listed.sort(), [...new Set([...commandNames, ...connectionCommands.keys()])].sort())
})
