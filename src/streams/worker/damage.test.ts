import assert from 'node:assert/strict'
import test from 'node:test'
import { StreamHost } from '../../../test/support/kafka/stream-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { program } from '../program/index.ts'

test('a count that has changed on the disk of a running worker is restored from the changelog', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(1)
  const host = new StreamHost(cluster)
  const topic = host.topic<string>('words')
  const words = Array.from({ length: 30 }, (_, i) => `${i}`.padEnd(900, '.'))
  const publish = async (): Promise<void> => {
    await cluster.scheduler.complete(topic.publishAll(words.map((value) => ({ value }))))
    await cluster.pass(12_000)
  }
  const count = program('count')
  count
    .stream<string>('words')
    .groupBy((word) => word)
    .count()
    .to('counts')
  await cluster.scheduler.complete(topic.create({ partitions: 1 }))
  host.start(count)
  await publish()
  let flipped = 0
  for (const { bytes } of [...host.directory.values()].flatMap((files) => files.get('1') ?? [])) {
    const at = Buffer.from(bytes).indexOf('.1')
    if (at >= 0) flipped += bytes.fill(0x33, at + 1, at + 2).length
  }
  assert.ok(flipped > 0)
  await publish()
  assert.ifError(host.failure)
  const counts = new Map((await host.read<number>('counts')).map(({ key, value }) => [key, value]))
  assert.deepEqual(counts, new Map(words.map((word) => [word, 2])))
})
