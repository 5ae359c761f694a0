// A data node with the only replica of a partition is lost. The commands say what is older.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { pathToFileURL } from 'node:url'
import { untilSaved } from '../clients/backup/sample.ts'
import { connectKafkajs } from '../clients/kafka/kafkajs.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, startProgram, temporaryDirectory } from './harness.ts'
import { serveAllProtocols } from './released.ts'

const deadlineMs = 180_000
const token = '--join-token=for-a-lost-data-node'
const named = /group \d+ as of 20\S+Z: lost \(partition 0\)/

async function run(args: readonly string[], code: number | 'fails' = 0): Promise<string> {
  const program = startProgram(args)
  const ended = await program.ended(deadlineMs)
  const text = program.stdout + program.stderr
  assert.equal(code === 'fails' && ended.code !== 0 ? code : ended.code, code, `${args.join(' ')}: ${text}`)
  return text
}

test('a backup goes on without a lost data node, and each command names what is older', async (t) => {
  if (isLeftOut(t)) return
  const url = pathToFileURL(temporaryDirectory(t)).href
  const cluster = await planCluster(t, 1, [
    token,
    `--backup-url=${url}`,
    '--backup-period=1s',
    '--backup-interval=10s',
    '--backup-retention=1h',
  ])
  const n1 = cluster.node(0)
  const dataFlags = [token, `--join=${n1.peerUrl}`, '--roles=kafka']
  const d1 = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), dataFlags)
  cluster.nodes.push(d1)
  const served = [await serveAllProtocols(n1), await serveAllProtocols(d1)]
  for (const node of cluster.nodes) await node.startReady()
  const [endpoint, brokers] = [`--endpoints=${n1.endpoint}`, served.map(({ broker }) => broker)]
  const kafka = connectKafkajs(brokers)
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  await Promise.all([admin.connect(), producer.connect()])
  const idOf = (at: number): Promise<number> =>
    eventually(
      'the broker',
      async () =>
        (await admin.describeCluster()).brokers.find(({ port }) => port === served[at]?.kafkaPort)?.nodeId,
    )
  const topics = await Promise.all(
    ['kept', 'lost'].map(async (topic, at) => ({
      topic,
      replicaAssignment: [{ partition: 0, replicas: [await idOf(at)] }],
    })),
  )
  for (const topic of topics) await admin.createTopics({ topics: [topic] })
  for (const { topic } of topics) await producer.send({ topic, messages: [{ value: `first of ${topic}` }] })
  await Promise.all([admin.disconnect(), producer.disconnect()])
  await untilSaved(n1)
  const directory = join(temporaryDirectory(t), 'backup')
  await run(['backup', 'save', directory, endpoint])

  await d1.end('SIGKILL')
  assert.match(await run(['backup', 'save', directory, endpoint], 'fails'), /these groups are offline: \d+/)
  const listed = await eventually(
    'a base with the offline part',
    async () => {
      await run(['put', 'setting', 'later', endpoint])
      return /Backup \d+ has the offline group.*The newest state.*/s.exec(
        await run(['backup', 'list', url]),
      )?.[0]
    },
    deadlineMs,
  )
  assert.match(listed, named)
  assert.match((await n1.http('/metrics')).text, /^quorate_backup_offline_groups [1-9]/m)
  assert.match(
    await run(['backup', 'restore-part', url, '--topic=lost', '--as=found', '--dry-run', endpoint]),
    named,
  )
  await n1.end('SIGTERM')
  assert.match(n1.program.stderr, /backup-behind-at-stop.*offline/)
  assert.match(await run(['backup', 'verify', url], 3), named)

  const node = (await planCluster(t, 1)).node(0)
  await serveAllProtocols(node)
  const member = [`--initial-cluster=n1=${node.peerUrl}`, `--initial-advertise-peer-urls=${node.peerUrl}`]
  assert.match(
    await run(['backup', 'restore', url, '--name=n1', `--data-dir=${node.directory}`, ...member]),
    named,
  )
  await node.startReady()
  const restored = `--endpoints=${node.endpoint}`
  assert.match(await run(['get', 'setting', restored]), /later/)
  assert.match(await run(['consume', 'lost', '--from=start', '--count=1', restored]), /first of lost/)
})
