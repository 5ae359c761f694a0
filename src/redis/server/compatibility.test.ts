// docs/reference/compatibility/redis.md says what the code does. test/clients/redis/compare.ts compares its names with those of
// Redis.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { listed, notInRedis, rowsBelow } from '../../../test/support/redis-page.ts'
import { namedTestProblems } from '../../../test/tidy/named-tests.ts'
import { commandTable } from './command-table.ts'

/** In COMMAND LIST of Redis 7.0, without subcommands. */
const redisCommandCount = 240

test('the page lists all commands, each with a test that runs it', () => {
  for (const [, commands = '', , links = ''] of rowsBelow('Commands')) {
    const tests = [...links.matchAll(/\((?:\.\.\/)+([^)]+)\)/g)].map(([, path = '']) =>
      readFileSync(path, 'utf8'),
    )
    for (const name of commands.split(' ')) {
      assert.ok(
        new RegExp(`(?<![A-Z])${name}(?![A-Z_])`).test(tests.join('\n')),
        `a test of the row runs ${name}`,
      )
    }
  }
  assert.deepEqual(listed.commands.toSorted(), commandTable.map(({ name }) => name).sort())
})

test('the page has each command of Redis once', () => {
  const names = listed.commands.filter((name) => !notInRedis.includes(name))
  assert.deepEqual([names.length, new Set(names).size], [redisCommandCount, redisCommandCount])
})

test('the subcommands of the page are known, and those that it calls missing are refused', async (t) => {
  const client = await (await serveRedis(t))()
  const refusal =
    /^-ERR (unknown subcommand|MODULE is refused|Users and permissions are|This instance has cluster support disabled)/
  const argumentsOf = (name: string): string =>
    name === 'CLIENT|SETINFO' ? 'lib-name x' : /^(ACL.WHOAMI|MODULE.LIST)$/.test(name) ? '' : 'x'
  const ask = (name: string): Promise<string> => client.run(`${name.replace('|', ' ')} ${argumentsOf(name)}`)
  for (const name of listed.subcommands) assert.doesNotMatch(await ask(name), refusal, name)
  for (const name of listed.missingSubcommands) assert.match(await ask(name), refusal, name)
  assert.ok(listed.subcommands.length > 30 && listed.missingSubcommands.length > 30)
})

test('each bad input of the page names tests that exist', () => {
  const rows = rowsBelow('Bad input')
  assert.ok(rows.length >= 6)
  for (const [input, , tests = ''] of rows) {
    assert.match(tests, /\.test\.ts` "/, input)
    assert.deepEqual(namedTestProblems(tests), [])
  }
})
