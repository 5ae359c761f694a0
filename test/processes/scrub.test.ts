// Flips bits in the files of a real node of three, while it runs and while it is stopped.
import assert from 'node:assert/strict'
import { closeSync, openSync, readdirSync, readFileSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { present } from '../../src/base/util/index.ts'
import { bytes, messagesOf } from '../support/keys.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { fillTopic } from './filled-topic.ts'
import { eventually, type ProcessNode, planCluster, runToEnd, temporaryDirectory } from './harness.ts'
import { serveAllProtocols } from './released.ts'

test('a node repairs its log, a snapshot and a partition file without the operator', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3, ['--scrub-interval=1s'])
  const [place] = await Promise.all(cluster.nodes.map((node) => serveAllProtocols(node)))
  await cluster.start()
  const node = cluster.node(1)
  const put = (key: string): Promise<unknown> =>
    node.must('put', { key: bytes(key), value: bytes(`${key}!`) })
  const metric = (name: string): Promise<number> => metricOf(node, name)
  const repaired = (count: number): Promise<unknown> =>
    eventually(
      `repair ${count}`,
      async () => (await metric('scrub_repaired_files_total')) === count || undefined,
    )
  fillTopic(present(place, 'there are three').broker, 1, 20)
  for (const key of ['first', 'second']) await put(key)
  await cluster.agree()

  const segment = await eventually('partition file', () =>
    filesOf(node, /topics\/.*\.log$/).find((path) => statSync(path).size > 200_000),
  )
  const whole = readFileSync(segment)
  flip(segment, 100_000)
  await repaired(1)
  assert.deepEqual(readFileSync(segment), whole)

  const log = flipInLog(node, 'first!')
  await repaired(2)
  assert.ok(!filesOf(node, /\.wal$/).includes(log))

  flip(present(filesOf(node, /snapshots\/00000000-.*\.snapshot$/)[0], 'the repair has written one'), 200)
  await repaired(3)
  assert.deepEqual([await metric('scrub_damaged_files_total'), await metric('unrepaired_files')], [3, 0])
  assert.equal(await metric('damage_reports_total'), 3)
  assert.deepEqual((await node.status()).group.problems, [])

  for (const key of ['third', 'fourth']) await put(key)
  await node.end('SIGKILL')
  flipInLog(node, 'third!')
  await node.startReady()
  await node.program.printed('log-repaired')
  const all = { key: bytes('a'), range_end: bytes('z'), serializable: true }
  assert.equal(messagesOf((await node.must('range', all)).kvs).length, 4)
  await assertReportedWithoutScrub(node)
})

test('damage that the backup meets before the scrub shows in the metrics and in doctor', async (t) => {
  if (isLeftOut(t)) return
  const backupFlags = [`--backup-url=file://${temporaryDirectory(t)}`, '--backup-period=1s']
  const cluster = await planCluster(t, 1, ['--redis-mode=consistent', '--scrub-bytes-per-second=0'])
  const node = cluster.node(0)
  const ports = await serveAllProtocols(node)
  await cluster.start()
  // The base must have the group of Redis. Otherwise the first increment copies that group, and reads no log.
  await withRedis(ports, (redis) => redis.must('INCR orders'))
  await node.stop()
  node.flags = [...node.flags, ...backupFlags]
  await node.startReady()
  await node.program.printed('backup-base-saved')
  assert.equal(await metricOf(node, 'damage_reports_total'), 0)
  // An increment reads the entries of Redis from the log, and verifies the records between them too.
  await withRedis(ports, async (redis) => {
    await redis.must('INCR orders')
    await node.must('put', { key: bytes('key'), value: bytes('in between') })
    flipInLog(node, 'in between')
    await redis.must('INCR orders')
  })
  await node.program.printed('log-repaired')
  await assertReportedWithoutScrub(node)
})

async function assertReportedWithoutScrub(node: ProcessNode): Promise<void> {
  assert.equal(await metricOf(node, 'scrub_damaged_files_total'), 0)
  const { stdout } = await runToEnd(['doctor', `--endpoints=${node.endpoint}`])
  assert.match(stdout, /reported damaged files/)
  assert.equal(await metricOf(node, 'damage_reports_total'), 1)
}

async function metricOf(node: ProcessNode, name: string): Promise<number> {
  return Number(new RegExp(`^quorate_${name} (.*)$`, 'm').exec((await node.http('/metrics')).text)?.[1])
}

function filesOf({ directory }: ProcessNode, pattern: RegExp): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return names.filter((name) => pattern.test(name)).map((name) => join(directory, name))
}

function flipInLog(node: ProcessNode, text: string): string {
  const found = filesOf(node, /\.wal$/).find((path) => readFileSync(path).includes(text))
  const path = present(found, 'the log has the value')
  flip(path, readFileSync(path).indexOf(text))
  return path
}

/** In place, because the node may be writing elsewhere in the file. */
function flip(path: string, position: number): void {
  const file = openSync(path, 'r+')
  writeSync(file, Uint8Array.of((readFileSync(path)[position] ?? 0) ^ 0x04), 0, 1, position)
  closeSync(file)
}
