import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { runToEnd, temporaryDirectory } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'

test('check-config refuses what a start refuses, and creates nothing', async (t) => {
  if (isLeftOut(t)) return
  const directory = temporaryDirectory(t)
  const check = async (...flags: string[]): Promise<string> => {
    const files = [`--data-dir=${join(directory, 'data')}`, `--log-outputs=${join(directory, 'log')}`]
    const { code, stdout, stderr } = await runToEnd(['check-config', ...files, ...flags])
    return `${code} ${stdout}${stderr}`
  }
  const secure = '--listen-client-urls=https://127.0.0.1:2379'
  const missing = join(directory, 'missing.pem')
  assert.match(
    await check(secure, '--auto-tls', '--processes=auto'),
    /^0 (note: .*\n)*the configuration is valid\n$/,
  )
  assert.match(await check('--join-token=short'), /^2 .*--join-token.*16/)
  assert.match(await check(secure, `--cert-file=${missing}`, `--key-file=${missing}`), /^2 .*missing\.pem/)
  assert.match(await check('--processes=kafka=4', '--memory-budget=256MiB'), /^2 .*--processes.*memory/)
  assert.deepEqual(readdirSync(directory), [])
})
