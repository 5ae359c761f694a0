import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { planAccessChange } from '../../cluster/auth/index.ts'

function plan(
  t: TestContext,
  size: number,
): { cluster: WiredCluster; file: string; flag: string; log: string[] } {
  const file = join(temporaryDirectory(t), 'password')
  writeFileSync(file, 'first\r\n')
  const flag = `--initial-root-password-file=${file}`
  const cluster = new WiredCluster(size, [flag])
  const log: string[] = []
  cluster.logged = (_, event, fields) => log.push(`${event} ${fields?.cause ?? fields?.note ?? ''}`)
  return { cluster, file, flag, log }
}

test('a new cluster serves nobody before access control is on', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, flag, log } = plan(t, 3)
  const first = cluster.start(cluster.node(0))
  await cluster.until(() => log.some((line) => line.startsWith('waiting-for-root-user')), 'it waits')
  await assert.rejects(cluster.run(cluster.node(0), 'PING'), { code: 'connect-failed' })
  await cluster.startAll()
  await cluster.scheduler.complete(first)
  await cluster.addDataNodes(['d1'], [flag])
  for (const node of cluster.nodes) {
    const [refused, ...others] = await cluster.run(node, 'SET a 1', 'AUTH root first', 'ACL WHOAMI')
    assert.match(JSON.stringify(refused), /NOAUTH/)
    assert.match(JSON.stringify(others), /OK.*root/)
  }
  assert.equal(log.filter((line) => line.startsWith('root-user-created')).length, 1)
})

test('a later start needs neither the file nor a majority, and changes nothing', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, file, log } = plan(t, 3)
  await cluster.startAll()
  rmSync(file)
  const node = cluster.node(0)
  const { catalog, access } = present(node.wired, 'it runs')
  await cluster.scheduler.complete(
    catalog.update(5_000, () => {
      const { changes } = planAccessChange(catalog, { kind: 'disable' }, new Uint8Array(32))
      return { changes, accessVersion: access.control.version, value: undefined }
    }),
  )
  const restMs = cluster.scheduler.now + 10_000
  await cluster.until(() => cluster.scheduler.now >= restMs, 'the state is stored')
  for (const each of cluster.nodes) cluster.crash(each)
  await cluster.scheduler.complete(cluster.start(node))
  assert.equal(node.wired?.access.control.isEnabled, false)
  assert.ok(log.some((line) => line.startsWith('configuration-note access control is off')))
})

test('a first start without the file fails', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, file } = plan(t, 1)
  rmSync(file)
  await assert.rejects(cluster.startAll(), { code: 'flag-invalid', message: /ENOENT.*password/ })
})
