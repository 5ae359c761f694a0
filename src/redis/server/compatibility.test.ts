// docs/reference/compatibility/redis.md says what the code does. test/clients/redis/compare.ts compares its names with those of
// Redis.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { listed, notInRedis } from '../../../test/support/redis-page.ts'
import { commandTable } from './requests/command-table.ts'

/** In COMMAND LIST of Redis 7.4, without subcommands. */
const redisCommandCount = 250

const commandTests = [
  'src/redis-raft/service/failover.test.ts',
  'src/redis-raft/service/search.test.ts',
  'src/redis/commands/commands.test.ts',
  'src/redis/commands/dump-commands.test.ts',
  'src/redis/commands/geo-commands.test.ts',
  'src/redis/commands/scan-commands.test.ts',
  'src/redis/commands/version-commands.test.ts',
  'src/redis/dataset/dataset.test.ts',
  'src/redis/json/commands.test.ts',
  'src/redis/json/testdata/redis-8.8.txt',
  'src/redis/server/administration.test.ts',
  'src/redis/server/clients/blocking.test.ts',
  'src/redis/server/commands.test.ts',
  'src/redis/server/current-commands.test.ts',
  'src/redis/server/access/login.test.ts',
  'src/redis/server/pushes.test.ts',
  'src/redis/server/server.test.ts',
  'src/server/main/console-redis.test.ts',
  'src/server/redis/export.test.ts',
  'src/server/redis/migrate.test.ts',
  'src/testing/cluster/redis-scripts.test.ts',
  'test/clients/redis/draw-group-request.ts',
  'test/clients/redis/draw-other-request.ts',
  'test/clients/redis/draw-request.ts',
  'test/clients/redis/draw-stream-request.ts',
  'test/clients/redis/testdata/redis-8.8.txt',
  'test/clients/redis/testdata/valkey-9.1.txt',
]

test('the page lists all commands, and a test runs each', () => {
  const tests = commandTests.map((path) => readFileSync(path, 'utf8')).join('\n')
  for (const name of listed.commands) assert.ok(new RegExp(`(?<![A-Z])${name}(?![A-Z_])`).test(tests), name)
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
