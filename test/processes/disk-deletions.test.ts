// The data of each protocol fills a real volume. Its deletion alone brings all three protocols back, within a minute.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, statfsSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { bytes, prefixRange } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import type { Message } from '../support/protobuf.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { fillDisk, mountSmallDisk } from '../support/small-disk.ts'
import { eventually, type ProcessNode, planCluster } from './harness.ts'

const volumeBytes = 160 * 1024 * 1024
const valueBytes = 400_000
const refusedMs = 4_000
const recoveryMsMax = 60_000

/** Each write resolves with whether it was accepted. */
interface Data {
  write(size: number): Promise<boolean>
  remove(): Promise<unknown>
}

type Protocols = Record<'records' | 'keys' | 'Redis data', Data>

/** The last node has the small volume. */
async function start(t: TestContext, count: number, volume: string, flags: readonly string[]) {
  const cluster = await planCluster(t, count, ['--auto-compaction-retention=0', ...flags])
  const ports = await freePorts(2 * count)
  for (const [i, node] of cluster.nodes.entries()) {
    const [redis, kafka] = [`127.0.0.1:${ports[i]}`, `127.0.0.1:${ports[count + i]}`]
    node.flags = [...node.flags, '--listen-redis-urls', redis, '--listen-kafka-urls', kafka]
  }
  const small = cluster.node(count - 1)
  mkdirSync(join(volume, 'data'))
  symlinkSync(join(volume, 'data'), small.directory)
  await cluster.start()
  const clientsOf = (i: number): Protocols =>
    protocolsOf(t, cluster.node(i), ports[i] as number, ports[count + i] as number)
  return { cluster, small, clientsOf }
}

function protocolsOf(t: TestContext, node: ProcessNode, redisPort: number, kafkaPort: number): Protocols {
  const brokers = [`127.0.0.1:${kafkaPort}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 1 } })
  const [admin, producer] = [
    kafka.admin(),
    kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner }),
  ]
  t.after(() => Promise.all([admin.disconnect(), producer.disconnect()]))
  const redis = async (...commands: string[]): Promise<boolean> => {
    const client = await connectLines(redisPort)
    const replies = Promise.race([client.run('SELECT 1', ...commands), client.closed().then(() => 'closed')])
    return /^(\+OK ?)+$/.test(await replies.finally(() => client.close()))
  }
  /** An inline command has at most 64 KiB. */
  const sets = (size: number): string[] =>
    Array.from(
      { length: 8 },
      () => `SET ${randomBytes(8).toString('hex')} ${'v'.repeat(Math.ceil(size / 8))}`,
    )
  const isTrue = (done: Promise<boolean>): Promise<boolean> => done.catch(() => false)
  const produce = async (size: number): Promise<boolean> => {
    await producer.connect()
    await producer.send({ topic: size > 1 ? 'large' : 'small', messages: [{ value: randomBytes(size) }] })
    return true
  }
  const put = async (size: number): Promise<boolean> =>
    (
      await node.call('put', {
        key: bytes(`large/${randomBytes(8).toString('hex')}`),
        value: randomBytes(size),
      })
    ).code === 0
  return {
    records: {
      write: (size) => isTrue(produce(size)),
      remove: () => eventually('deletion', () => admin.deleteTopics({ topics: ['large'] }).then(() => true)),
    },
    keys: {
      write: (size) => isTrue(put(size)),
      /** The steps of docs/operate/monitoring.md. */
      async remove() {
        const compactAfter = (written: Message): Promise<Message> =>
          node.must('compact', { revision: (written.header as { revision: bigint }).revision })
        await compactAfter(await node.must('deleteRange', prefixRange('large/')))
        await compactAfter(await node.must('put', { key: bytes('compacted'), value: bytes('now') }))
      },
    },
    'Redis data': {
      write: (size) => isTrue(redis(...sets(size))),
      remove: () => eventually('FLUSHDB', async () => (await redis('FLUSHDB')) || undefined),
    },
  }
}

async function awaitWrites(protocols: Protocols): Promise<void> {
  for (const [name, { write }] of Object.entries(protocols))
    await eventually(`room for ${name}`, async () => (await write(1)) || undefined, recoveryMsMax)
}

async function timeRecovery(t: TestContext, recover: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  await recover()
  const ms = Math.round(performance.now() - startMs)
  t.diagnostic(`${ms} ms from the deletion to writes in all protocols`)
  assert.ok(ms <= recoveryMsMax, `${ms} ms`)
}

for (const [name, ...flags] of [
  ['records'],
  ['keys'],
  ['Redis data'],
  ['Redis data', '--redis-mode=always-writable'],
] as const) {
  const data = flags.length === 0 ? name : `always-writable ${name}`
  test(`a node starts on a volume that ${data} and another program have filled, and recovers by a deletion`, async (t) => {
    const volume = isLeftOut(t) ? undefined : mountSmallDisk(t, volumeBytes)
    if (volume === undefined) return
    const { small, clientsOf } = await start(t, 1, volume, flags)
    const protocols = clientsOf(0)
    await awaitWrites(protocols)
    // A refusal can end again, because the node releases its log.
    for (let acceptedMs = performance.now(); performance.now() - acceptedMs < refusedMs;)
      if (await protocols[name].write(valueBytes)) acceptedMs = performance.now()
    await small.end('SIGKILL')
    fillDisk(join(volume, 'filler'))
    await small.startReady()
    await timeRecovery(t, async () => {
      await protocols[name].remove()
      await awaitWrites(protocols)
    })
  })

  test(`a member whose volume ${data} have outgrown catches up after their deletion`, async (t) => {
    const volume = isLeftOut(t) ? undefined : mountSmallDisk(t, volumeBytes)
    if (volume === undefined) return
    const { cluster, small, clientsOf } = await start(t, 3, volume, flags)
    const [atRoomy, atSmall] = [clientsOf(0), clientsOf(2)]
    await awaitWrites(atRoomy)
    for (let written = 0; written < 1.2 * volumeBytes; written += valueBytes)
      await eventually('accepted write', async () => (await atRoomy[name].write(valueBytes)) || undefined)
    await small.program.printed('"event":"disk-full"')
    if (name === 'records') await small.must('put', { key: bytes('meanwhile'), value: bytes('served') })
    await timeRecovery(t, async () => {
      await atRoomy[name].remove()
      const hasRoom = (): boolean => statfsSync(volume).bavail * statfsSync(volume).bsize > volumeBytes / 2
      await eventually('free space', async () => hasRoom() || undefined, recoveryMsMax)
      // From now on each write needs the small member.
      await cluster.node(1).end('SIGKILL')
      await awaitWrites(atSmall)
    })
    assert.doesNotMatch(small.program.stderr, /-damaged"|"state-wrong"|"group-failed"/)
  })
}

test('a burst of large puts leaves a single node the space for their deletion', async (t) => {
  const volume = isLeftOut(t) ? undefined : mountSmallDisk(t, volumeBytes)
  if (volume === undefined) return
  const { clientsOf } = await start(t, 1, volume, [])
  const protocols = clientsOf(0)
  await awaitWrites(protocols)
  const burst = (): Promise<boolean[]> =>
    Promise.all(Array.from({ length: 30 }, () => protocols.keys.write(1_400_000)))
  await eventually(
    'a refusal of all puts',
    async () => !(await burst()).includes(true) || undefined,
    recoveryMsMax,
  )
  await timeRecovery(t, async () => {
    await protocols.keys.remove()
    await awaitWrites(protocols)
  })
})
