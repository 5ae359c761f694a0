// What the commands say about the times of a continuous backup whose cluster has stopped.
import assert from 'node:assert/strict'
import test from 'node:test'
import { pathToFileURL } from 'node:url'
import { connect } from '../../src/index.ts'
import { untilSaved } from '../clients/backup/sample.ts'
import { isLeftOut } from '../support/slow.ts'
import { planCluster, startProgram, temporaryDirectory } from './harness.ts'

const deadlineMs = 120_000
const hourMs = 3_600_000

test('the commands show how far a continuous backup goes, and that it has stopped', async (t) => {
  if (isLeftOut(t)) return
  const url = pathToFileURL(temporaryDirectory(t)).href
  const node = (await planCluster(t, 1, [`--backup-url=${url}`, '--backup-period=1s'])).node(0)
  await node.startReady()
  await node.program.printed(/backup-base-saved/, deadlineMs)
  const client = connect(node.endpoint)
  await client.put('order', 'paid')
  await client.close()
  await untilSaved(node)
  await node.end('SIGKILL')

  const status = await backup(['status', url, '--json'], -hourMs)
  const { span } = JSON.parse(status.stdout)
  await t.test('list has the end of the last increment', async () => {
    const [base] = JSON.parse((await backup(['list', url, '--json'])).stdout).backups
    assert.deepEqual([base.endedAt, base.restorableTo], [span.from, span.to])
    assert.ok(span.from < span.to)
    assert.match(
      (await backup(['list', url])).stdout,
      new RegExp(`BYTES +RESTORABLE-TO\n +1 .* ${span.to}\n$`),
    )
  })
  await t.test('status and verify warn only when the newest state is old', async () => {
    assert.doesNotMatch(status.stderr, /has stopped/)
    const later = await backup(['status', url, '--json'], hourMs)
    assert.deepEqual(JSON.parse(later.stdout).span, span)
    assert.match(later.stderr, /the backup has stopped/)
    assert.match((await backup(['verify', url], hourMs)).stderr, /the backup has stopped/)
  })
})

async function backup(
  args: readonly string[],
  clockAheadMs = 0,
): Promise<{ stdout: string; stderr: string }> {
  const clock = encodeURIComponent(`const { now } = Date; Date.now = () => now() + ${clockAheadMs}`)
  const program = startProgram(['backup', ...args], {
    NODE_OPTIONS: `--import=data:text/javascript,${clock}`,
  })
  assert.equal((await program.ended(deadlineMs)).code, 0, program.stderr)
  return program
}
