// A real Kafka producer at an embedded node.
import assert from 'node:assert/strict'
import test from 'node:test'
import { CompressionTypes } from 'kafkajs'
import { connectKafkajs } from '../../../test/clients/kafka/kafkajs.ts'
import { present } from '../../base/util/index.ts'
import { openQuorate } from '../../index.ts'

test('compressed records become jobs, and those of a transaction only when it commits', async (t) => {
  const quorate = await openQuorate({ listenKafka: 0 })
  const kafka = connectKafkajs([present(quorate.kafkaBroker, 'the node listens for Kafka clients')])
  const [plain, transactional] = [
    kafka.producer(),
    kafka.producer({ transactionalId: 'shop', idempotent: true }),
  ]
  t.after(() => Promise.all([plain.disconnect(), transactional.disconnect()]).finally(() => quorate.close()))
  const mails = quorate.jobs<number>('mails')
  await mails.create()
  await Promise.all([plain.connect(), transactional.connect()])
  const batchOf = (numbers: readonly number[]) => ({
    topic: mails.topic,
    compression: CompressionTypes.GZIP,
    messages: numbers.map((number) => ({ value: `${number}` })),
  })

  const numbers = Array.from({ length: 600 }, (_, at) => at)
  const aborted = await transactional.transaction()
  await aborted.send(batchOf([-1]))
  await plain.send(batchOf(numbers.slice(0, -1)))
  await aborted.abort()
  const committed = await transactional.transaction()
  await committed.send(batchOf(numbers.slice(-1)))
  await committed.commit()

  const runs: number[] = []
  const { promise: last, resolve } = Promise.withResolvers<void>()
  await mails.work(({ data }) => {
    runs.push(data)
    if (data === numbers.at(-1)) resolve()
  })
  await last
  assert.deepEqual(runs, numbers)
})
