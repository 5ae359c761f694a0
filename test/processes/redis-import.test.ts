// `quorate import` with RDB files. test/clients/redis/moving.ts has a running Redis.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { latin1FromBytes } from '../../src/base/util/index.ts'
import { openQuorate } from '../../src/index.ts'
import { sampleFile, samplePath, withChecksum } from '../support/rdb-samples.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { runToEnd } from './harness.ts'

async function startTarget(t: TestContext, redisMode: 'always-writable' | 'consistent' = 'always-writable') {
  const quorate = await openQuorate({ listenRedis: 0, redisMode })
  t.after(() => quorate.close())
  const url = quorate.redisUrl ?? ''
  const client = await connectLines(Number(new URL(url).port))
  const run = (path: string, ...flags: string[]) =>
    runToEnd(['import', '--from', path, '--endpoints', url, ...flags])
  return { client, run }
}

test('a file arrives with its databases, TTLs, pending entries and functions', async (t) => {
  const { client, run } = await startTarget(t)
  const { code, stdout, stderr } = await run(samplePath('redis-7.0'))
  assert.equal(code, 0, stderr)
  assert.match(
    stdout,
    /Database 0 is always-writable.*--redis-mode consistent.*\nAll 15 keys and 1 libraries/,
  )
  assert.equal(
    await client.run(
      'PEXPIRETIME text',
      'LLEN list',
      'PFCOUNT visitors',
      'XLEN stream',
      'FCALL f 0',
      'SELECT 3',
      'ZSCORE scores b',
    ),
    ':4102444800000 :10 :3 :3 :1 +OK $4 -inf',
  )
  assert.match(await client.run('SELECT 0', 'XPENDING stream workers'), /:2 \$3 1-5 \$3 2-0 .* ann/)
})

test('documents arrive with their TTLs, but not in an always-writable database', async (t) => {
  if (isLeftOut(t)) return
  const file = samplePath('redis-8.8-json')
  assert.match(
    (await (await startTarget(t)).run(file)).stderr,
    /takes no JSON document.*--redis-mode consistent/,
  )
  const { client, run } = await startTarget(t, 'consistent')
  await client.run('SET doc other')
  assert.equal((await run(file, '--merge')).code, 0)
  assert.equal(
    await client.run('JSON.GET doc .b[7]', 'PEXPIRETIME doc', 'DBSIZE'),
    '$20 18446744073709551615 :4102444800000 :5',
  )
})

test('a damaged, newer or unsuitable file changes nothing, and keys of the target need a flag', async (t) => {
  if (isLeftOut(t)) return
  const { client, run } = await startTarget(t)
  const directory = mkdtempSync(join(tmpdir(), 'quorate-rdb-'))
  t.after(() => rmSync(directory, { recursive: true }))
  await client.run('RPUSH list mine', 'SET own 1')
  const good = latin1FromBytes(sampleFile('redis-7.0'))
  const cases: readonly (readonly [file: string, message: RegExp])[] = [
    [good.replace('hello', 'hallo'), /checksum is wrong/],
    [good.slice(0, -20), /ends too early/],
    ['', /does not begin like an RDB file/],
    [withChecksum(good.slice(0, -8).replace('REDIS0010', 'REDIS0099')), /RDB version 99/],
    [withChecksum(`${good.slice(0, -9)}\xfe\x10\0\x01k\x01v\xff`), /database 16/],
    [`${good.slice(0, -8)}${'\0'.repeat(8)}`, /--skip-hash-check/],
    [`${good}*1\r\n$5\r\nMULTI\r\n`, /append-only file/],
    [latin1FromBytes(sampleFile('redis-7.4')), /key "fields".*no TTLs for fields.*--redis-mode consistent/],
  ]
  for (const [file, message] of cases) {
    writeFileSync(join(directory, 'dump.rdb'), file, 'latin1')
    const { code, stderr } = await run(join(directory, 'dump.rdb'), '--continue')
    assert.match(stderr, message)
    assert.deepEqual([code, await client.run('DBSIZE')], [3, ':2'])
  }
  assert.match((await run(samplePath('redis-6.2'))).stderr, /has 2 Redis keys: --merge .* --continue/)
  assert.equal((await run(samplePath('redis-6.2'), '--merge')).code, 0)
  assert.equal(await client.run('LLEN list', 'EXISTS own'), ':10 :1')
  assert.equal((await run(samplePath('redis-6.2'), '--continue')).code, 0)
  assert.equal(await client.run('LLEN list', 'EXISTS own'), ':10 :0')
})
