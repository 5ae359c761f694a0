import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import test from 'node:test'
import { clusterHelpText } from '../../src/cli/help.ts'
import { freePorts, portRange } from './ports.ts'

test('a port stays reserved for its process until that process ends, even if nothing listens there', async (t) => {
  const [mine = 0] = await freePorts(1)
  await assert.rejects(freePorts(1, { first: mine, count: 1 }), 'the same process does not get it twice')

  const source = `import('${join(import.meta.dirname, 'ports.ts')}')
    .then(({ freePorts }) => freePorts(1)).then(([port]) => { console.log(port); setInterval(() => {}, 1_000) })`
  const other = spawn(process.execPath, ['-e', source], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => other.kill('SIGKILL'))
  const theirs = Number(String((await once(other.stdout, 'data'))[0]))
  const range = { first: theirs, count: 1 }
  await assert.rejects(freePorts(1, range))
  other.kill('SIGKILL')
  await once(other, 'exit')
  assert.deepEqual(await freePorts(1, range), [theirs])
})

test('no test gets a port that quorate cluster takes by default', async () => {
  const ports = [...clusterHelpText().matchAll(/ports (\d+), (\d+) and (\d+) of/g)]
    .flatMap(([, ...three]) => three.map(Number))
    .filter((port) => port >= portRange.first && port < portRange.first + portRange.count)
  assert.ok(ports.includes(26_379))
  for (const port of ports) await assert.rejects(freePorts(1, { first: port, count: 1 }), `port ${port}`)
})
