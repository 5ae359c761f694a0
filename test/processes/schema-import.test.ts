// `quorate import --schemas` between two clusters: its flags, output and exit codes. src/schemas/move has the other cases.
import assert from 'node:assert/strict'
import { exec } from 'node:child_process'
import test from 'node:test'
import { startTestCluster } from '../../src/testing.ts'
import { command } from '../support/program.ts'
import { isLeftOut } from '../support/slow.ts'

async function call(method: string, url: string, body?: object): Promise<Record<string, unknown>> {
  return JSON.parse(await (await fetch(url, { method, ...(body && { body: JSON.stringify(body) }) })).text())
}

function quorate(line: string): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) => {
    exec(`${command} ${line}`, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    )
  })
}

test('a move of schemas fails and leaves three nodes closed, until its cause is mended', async (t) => {
  if (isLeftOut(t)) return
  const source = await startTestCluster({ nodes: 1 })
  t.after(() => source.close())
  const target = await startTestCluster({ nodes: 3 })
  t.after(() => target.close())
  const [from, to] = [source.schemaRegistryUrls[0], target.schemaRegistryUrls[2]]
  const { guid } = await call('POST', `${from}/subjects/orders/versions`, { schema: '"long"' })
  await call('POST', `${to}/subjects/early/versions`, { schema: '"int"' })
  const line = `import --schemas --from ${from} --endpoints ${target.endpoints[1]}`

  const failed = await quorate(line)
  assert.equal(failed.code, 1)
  assert.match(failed.output, /version 1 of early .*\nquorate: the move is not complete/)
  assert.deepEqual(await call('GET', `${to}/mode`), { mode: 'IMPORT' })

  for (const query of ['', '?permanent=true']) await call('DELETE', `${to}/subjects/early${query}`)
  assert.deepEqual(await quorate(line), {
    code: 0,
    output: 'All 1 versions of 1 subjects are copied and verified.\n',
  })
  assert.equal((await call('GET', `${to}/schemas/guids/${guid}`)).schema, '"long"')
  assert.equal((await call('POST', `${to}/subjects/late/versions`, { schema: '"int"' })).id, 2)
})
