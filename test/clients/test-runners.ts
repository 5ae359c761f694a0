// The examples of docs/use/testing, as a user would run them: with the packed package, node:test, Vitest and Jest from npm.
//   node --test test/clients/test-runners.ts
// TEST_RUNNERS names a directory with these packages in node_modules. Without it, they are installed into a temporary one.
import assert from 'node:assert/strict'
import { type ExecFileException, execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test, { after, before, describe } from 'node:test'

const packages = ['vitest@5.1.2', 'jest@30.5.2', 'kafkajs@2.2.4']
const project = process.env.TEST_RUNNERS ?? mkdtempSync(join(tmpdir(), 'quorate-test-runners-'))
const page = readFileSync('docs/use/testing/README.md', 'utf8')
const [first = '', testFile = ''] = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code)

before(async () => {
  if (process.env.TEST_RUNNERS !== undefined) return
  // The build of this clone. Without `--ignore-scripts`, the package would be built again.
  const [packed] = JSON.parse(
    await run('.', 'npm pack --json --ignore-scripts', `--pack-destination=${project}`),
  )
  writeFileSync(join(project, 'package.json'), '{ "private": true }')
  const install = 'npm install --no-audit --no-fund --ignore-scripts --prefer-offline'
  await run(project, install, `./${packed.filename}`, ...packages)
})
after(() => {
  if (process.env.TEST_RUNNERS === undefined) rmSync(project, { recursive: true, force: true })
})

/** The test file as the page says to change it for the other runners. */
function withHooksOfJest(imported: string): string {
  return testFile.replace(/^import .* 'node:test'\n/m, imported).replace(/^(before|after)\(/gm, '$1All(')
}

describe('the examples', { concurrency: true }, () => {
  const forVitest = withHooksOfJest("import { afterAll, beforeAll, beforeEach, test } from 'vitest'\n")
  const forJest = withHooksOfJest('').replace(/^import (.*) from (.*)$/gm, 'const $1 = require($2)')
  for (const [command, name, example, passed] of [
    ['node --test', 'orders.test.mjs', testFile, /^(?:ℹ|#) pass 4$/m],
    ['vitest run', 'orders.test.mjs', forVitest, /Tests +4 passed/],
    ['jest', 'orders.test.js', forJest, /^Tests: +4 passed/m],
  ] as const) {
    test(`pass with ${command}, and their run ends by itself`, async () => {
      const directory = join(project, `with-${command.split(' ')[0]}`)
      mkdirSync(directory, { recursive: true })
      writeFileSync(join(directory, 'package.json'), '{ "private": true }')
      writeFileSync(join(directory, name), example)
      assert.match(await run(directory, command), passed)
    })
  }

  test('print what the page shows, and need no close', async () => {
    const [, output] = /^```text\n(.*?)^```/ms.exec(page) ?? []
    for (const example of [first, first.replace(/^await cluster\.close.*$/m, '')]) {
      writeFileSync(join(project, 'example.mjs'), example)
      assert.equal(await run(project, 'node example.mjs'), output)
    }
  })
})

/** Runs a command that must succeed within two minutes, and returns its output. Words in `command` are separated by blanks. */
async function run(directory: string, command: string, ...more: string[]): Promise<string> {
  const [program = '', ...args] = command.split(' ')
  const env = {
    ...process.env,
    PATH: `${join(project, 'node_modules', '.bin')}:${process.env.PATH}`,
    // Otherwise the runner inside this one reports to it.
    NODE_TEST_CONTEXT: undefined,
    NO_COLOR: '1',
    FORCE_COLOR: undefined,
  }
  return await new Promise((done, failed) => {
    const ended = (error: ExecFileException | null, stdout: string, stderr: string): void => {
      if (error === null) done(stdout + (program === 'jest' ? stderr : ''))
      else failed(new Error(`${command} failed (${error.signal ?? error.code}):\n${stdout}\n${stderr}`))
    }
    execFile(program, [...args, ...more], { cwd: resolve(directory), env, timeout: 120_000 }, ended)
  })
}
