// A backup is open while records are deleted, in each stage of a rolling upgrade from the last release without replicated holds.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { present } from '../../src/base/util/index.ts'
import { findCluster } from '../../src/cli/backup/member-source.ts'
import { ClientArguments } from '../../src/cli/shared/client-arguments.ts'
import { withOpenTopics } from '../../src/kafka/backup/index.ts'
import { splitBatches } from '../../src/kafka/codec/index.ts'
import { connectKafkajs, deleteRecords } from '../clients/kafka/kafkajs.ts'
import { runCommand, type Server } from '../released/sample.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, startProgram, temporaryDirectory } from './harness.ts'
import { releasedBuild, releases, serveAllProtocols } from './released.ts'

const partitions = [0, 1, 2]
const token = '--join-token=for-a-rolling-upgrade'

test('a backup gets deleted records while 245cfcbf is upgraded, and afterwards also across restarts', async (t) => {
  if (isLeftOut(t)) return
  const old = await releasedBuild(
    present(
      releases.find(({ commit }) => commit === '245cfcbf'),
      'it is released',
    ),
  )
  const cluster = await planCluster(t, 1, [token])
  const presentBuild = cluster.node(0).build
  for (const name of ['d1', 'd2']) {
    const flags = [token, `--join=${cluster.node(0).peerUrl}`, '--roles=kafka']
    cluster.nodes.push(new ProcessNode(name, join(cluster.directory, name), await freePorts(3), flags))
  }
  const servers: Server[] = []
  for (const node of cluster.nodes) {
    node.build = old
    servers.push({ node, ...(await serveAllProtocols(node)) })
    await node.startReady()
  }
  const [n1, d1, d2] = servers as [Server, Server, Server]
  const brokers = servers.map(({ broker }) => broker)
  const kafka = connectKafkajs(brokers)
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  t.after(() => Promise.all([admin.disconnect(), producer.disconnect()]))
  await Promise.all([admin.connect(), producer.connect()])
  const ids = await eventually('all brokers', async () => {
    const { brokers: known } = await admin.describeCluster()
    return known.length === servers.length ? known.map(({ nodeId }) => nodeId) : undefined
  })
  const create = (topic: string, name: string, value: string) => ({
    topic,
    replicaAssignment: partitions.map((at) => ({
      partition: at,
      replicas: [...ids.slice(at), ...ids.slice(0, at)],
    })),
    configEntries: [{ name, value }],
  })
  await admin.createTopics({
    topics: [create('queue', 'retention.ms', '-1'), create('state', 'cleanup.policy', 'compact')],
  })

  const restart = async ({ node }: Server): Promise<void> => {
    await node.end('SIGTERM')
    node.build = presentBuild
    await node.startReady()
  }
  /** Then the voter reads from both data nodes. */
  const untilAllLead = (): Promise<boolean> =>
    eventually('a leader on each node', async () => {
      const { topics } = await admin.fetchTopicMetadata({ topics: ['queue'] })
      const leaders = new Set(topics.flatMap((topic) => topic.partitions.map(({ leader }) => leader)))
      return (leaders.size === servers.length && !leaders.has(-1)) || undefined
    })
  const checkSave = async (meanwhile?: () => Promise<void>): Promise<void> => {
    await untilAllLead()
    await producer.send({
      topic: 'queue',
      messages: partitions.map((partition) => ({ partition, value: 'job' })),
    })
    const { source } = await findCluster(new ClientArguments([`--endpoints=http://${n1.node.endpoint}`], {}))
    await withOpenTopics(source, async (rows) => {
      await deleteRecords(brokers, 'queue', -1, partitions)
      await meanwhile?.()
      let count = 0
      for (const row of rows)
        if (row.kind === 'partition' && row.start < row.end)
          for await (const { batches } of source.read(row.name, row.start, row.end))
            count += splitBatches(batches).length
      assert.equal(count, partitions.length)
    })
  }
  const clusterVersion = async (): Promise<number> =>
    JSON.parse((await n1.node.http('/status')).text).group.clusterVersion

  await restart(d1)
  await checkSave()
  await restart(n1)
  await checkSave()
  assert.ok((await clusterVersion()) < 6)
  await restart(d2)
  await checkSave(async () => {
    assert.match((await d1.node.http('/metrics')).text, /^quorate_topic_held_bytes [1-9]/m)
    for (const server of [d1, d2]) await restart(server)
  })
  assert.equal(await clusterVersion(), 6)

  const directory = join(temporaryDirectory(t), 'backup')
  const save = startProgram(
    ['backup', 'save', directory, `--endpoints=http://${n1.node.endpoint}`],
    {},
    [],
    old,
  )
  assert.equal((await save.ended(60_000)).code, 0, save.stderr)
  await runCommand(n1, 'backup', 'verify', directory)
})
