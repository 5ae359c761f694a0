// The operator's commands for placement, at real processes.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { freePorts } from '../support/ports.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, runToEnd } from './harness.ts'

const keys = Array.from({ length: 50 }, (_, at) => `key:${at}`)

test('one command drains the topics and the sharded Redis data of a node, and one removes it', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const voter = cluster.node(0)
  const flags = [`--join=${voter.peerUrl}`, '--roles=kafka,redis']
  const added = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), flags)
  const voters = [...cluster.nodes]
  cluster.nodes.push(added)
  const [kafka, redis] = [await freePorts(4), await freePorts(4)]
  for (const [at, node] of cluster.nodes.entries()) {
    const listeners = [
      `--listen-kafka-urls=127.0.0.1:${kafka[at]}`,
      `--listen-redis-urls=127.0.0.1:${redis[at]}`,
    ]
    node.flags = [...node.flags, ...listeners, '--redis-copies=2', '--join-token=only-for-this-test']
  }
  const quorate = async (line: string, code = 0): Promise<string> => {
    const server = line.startsWith('topic')
      ? `--brokers=127.0.0.1:${kafka[0]}`
      : `--endpoints=${voter.endpoint}`
    const { stdout, stderr, code: actual } = await runToEnd([...line.split(' '), server])
    assert.equal(actual, code, `${line}: ${stdout}${stderr}`)
    return stdout + stderr
  }
  const atRedis = async (at: number, ...lines: string[]): Promise<string> => {
    const client = await connectLines(redis[at] ?? 0)
    return client.run(...lines).finally(() => client.close())
  }
  const held = async (): Promise<{ replicas: number; hasRedisSlots: boolean }> => {
    const { placement } = (await (
      await fetch(`http://127.0.0.1:${voter.metricsPort}/status`)
    ).json()) as Record<string, { nodes: [] }>
    return Object(placement?.nodes.find(({ name }) => name === 'd1'))
  }

  await Promise.all(voters.map((node) => node.startReady()))
  await quorate('topic create orders --partitions 12')
  assert.match(await quorate(`members drain ${voter.name}`, 1), /every voter holds every group/)
  assert.match(await quorate('placement settings --replicas 4', 1), /4 replicas need 4 nodes/)
  assert.match(
    await quorate('placement settings --move-rate fast', 2),
    /--move-rate: must be a value such as 64MiB/,
  )
  await added.startReady()
  assert.match(
    await quorate('placement settings --repair-after 2m --move-rate 0'),
    /repair-after +120s\nmove-rate +no limit/,
  )
  await atRedis(3, ...keys.map((key) => `SET ${key} ${key}`))
  await eventually(
    'd1 has its share',
    async () => ((await held()).replicas >= 8 && (await held()).hasRedisSlots) || undefined,
    90_000,
  )
  assert.match(await quorate('placement cancel 999', 1), /group 999 is not moving/)
  await quorate('placement pause')

  assert.match(
    await quorate('members drain d1'),
    /d1: \d+ replicas and \d+ MiB left\n(.*\n)*d1 is drained\n$/,
  )
  assert.match(await quorate(`members drain ${voter.name}`, 1), /too few nodes/)
  assert.match(await quorate('members'), new RegExp(` d1 +no +http://${added.endpoint} `))
  assert.match(await quorate('members remove d1'), /d1 is removed\n$/)
  assert.equal(await atRedis(1, 'DBSIZE'), await atRedis(2, 'DBSIZE'))
  for (const key of keys) assert.match(await atRedis(1, `GET ${key}`), new RegExp(key))
  assert.doesNotMatch(await quorate('members'), /\bd1\b/)
  assert.match(await quorate('placement settings --json'), /"isPaused":true/)
})
