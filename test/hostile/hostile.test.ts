// Runs all attacks at once, small and briefly. `npm run suite -- hostile` is the real measurement.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { Generator } from '../../bench/generator.ts'
import { temporaryDirectory } from '../processes/harness.ts'
import { command } from '../support/program.ts'
import { isLeftOut } from '../support/slow.ts'
import { attackNames } from './attacks.ts'
import { fillBigKeys, measure, startServers } from './run.ts'

const options = {
  attackMs: 1_500,
  scale: 0.05,
  nice: 0,
  attackersLauncher: [],
  perSecond: 20,
  bigKeys: 64,
}

test('good clients are served during every attack', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startServers(command, { label: 'hostile', size: 1, host: '127.0.0.1' })
  t.after(async () => {
    Generator.killAll()
    await cluster.stop()
  })
  const [node] = cluster.nodes
  assert.ok(node !== undefined)
  await fillBigKeys(node, options.bigKeys)
  const { problems, probe, newClients, attacks } = await measure(node, attackNames, options)
  assert.deepEqual(problems, [])
  assert.ok((probe?.gets.count ?? 0) > 0 && (probe?.puts.count ?? 0) > 0 && newClients > 0)
  assert.deepEqual(Object.keys(attacks), attackNames)
  for (const [name, { connections }] of Object.entries(attacks)) assert.ok(connections > 0, name)
})

test('good clients are served while Redis clients attack the consistent databases', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startServers(command, {
    label: 'hostile',
    size: 1,
    host: '127.0.0.1',
    redisMode: 'consistent',
  })
  t.after(async () => {
    Generator.killAll()
    await cluster.stop()
  })
  const [node] = cluster.nodes
  assert.ok(node !== undefined)
  const names = attackNames.filter((name) => name.startsWith('redis'))
  const { problems, probe, attacks } = await measure(node, names, options)
  assert.deepEqual(problems, [])
  assert.ok((probe?.puts.count ?? 0) > 0)
  for (const [name, { connections }] of Object.entries(attacks)) assert.ok(connections > 0, name)
})

test('if the second server does not start, the first is stopped and its data deleted', (t) => {
  if (isLeftOut(t)) return
  const [programs, data] = [temporaryDirectory(t), temporaryDirectory(t)]
  const program = join(programs, 'starts-once')
  const script = `#!/bin/sh\nrm "$0"; exec ${process.execPath} src/cli/main.ts "$@"\n`
  writeFileSync(program, script, { mode: 0o755 })
  const run = spawnSync(
    process.execPath,
    ['test/hostile/main.ts', '--loopback', '--elsewhere', '--server', program],
    {
      env: { ...process.env, TMPDIR: data },
      encoding: 'utf8',
    },
  )
  assert.equal(run.status, 1)
  assert.match(run.stderr, /starts-once did not become ready/)
  assert.deepEqual(readdirSync(data), [])
})
