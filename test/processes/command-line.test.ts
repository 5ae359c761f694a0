// Runs the examples of docs/use/commands.md in their order against one node.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { command } from '../support/program.ts'
import { isLeftOut } from '../support/slow.ts'
import { planCluster, temporaryDirectory } from './harness.ts'

const commandMs = 30_000

/** The commands behind "$ ", each with the lines below it. */
const examples = [
  ...readFileSync('docs/use/commands.md', 'utf8').matchAll(/^```console\n(.*?)^```/gms),
].flatMap(([, block = '']) =>
  block
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const end = text.indexOf('\n')
      return { line: text.slice(0, end), output: text.slice(end + 1) }
    }),
)

test('the commands for keys and locks print what the manual shows', async (t) => {
  if (isLeftOut(t)) return
  assert.ok(examples.length >= 10)
  const cluster = await planCluster(t, 1, ['--listen-redis-urls=127.0.0.1:0'])
  await cluster.node(0).startReady()
  const programs = temporaryDirectory(t)
  writeFileSync(join(programs, 'quorate'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
  const env = {
    ...process.env,
    PATH: `${programs}:${process.env.PATH}`,
    QUORATE_ENDPOINTS: cluster.node(0).endpoint,
  }
  const run = (line: string) =>
    spawnSync('sh', ['-c', `${line} 2>&1`], {
      env,
      input: '',
      encoding: 'utf8',
      timeout: commandMs,
    }).stdout
  for (const { line, output } of examples) {
    // Terminals begin a new line after a value without one.
    assert.equal(
      run(line)
        .replace(/(?<=.)$/, '\n')
        .replace(/\n\n$/, '\n'),
      output,
      line,
    )
  }

  assert.equal(run("printf 'two\\nlines' | quorate put note && quorate get note"), 'two\nlines')
  assert.equal(run('quorate get --prefix "" --keys --limit 1'), '/services/web/1\n')
  assert.equal(run('quorate get --prefx /'), "quorate: Unknown option '--prefx'; did you mean --prefix?\n")

  const { members, lease } = {
    members: run('quorate status --json'),
    lease: run('quorate lease grant 1m').trim(),
  }
  assert.match(members, /"role":"leader".*"problems":\[\]\}\n$/)
  run(`quorate put leased x --lease ${lease}`)
  assert.match(run(`quorate lease show ${lease}`), /ends in \d+ of 60 s\n {2}leased\n$/)
  run(`quorate lease revoke ${lease}`)
  assert.equal(run('quorate get leased'), 'quorate: there is no key leased\n')
  const failed = spawnSync('sh', ['-c', "quorate lock job -- sh -c 'exit 7'"], { env, timeout: commandMs })
  assert.equal(failed.status, 7)

  // Without a command, the lock is held until the user stops it.
  const owner = 'quorate lock held >owner.txt & until [ -s owner.txt ]; do sleep 0.1; done'
  const later = 'quorate lock held --wait 3 -- echo taken; kill $!; wait $!; quorate lock held -- echo free'
  const others = run(`{ cd ${programs}; ${owner}; ${later}; }`)
  assert.match(others, /^quorate: [^\n]*\nfree\n$/)
})
