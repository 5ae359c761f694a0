// The topics of the package against three nodes of Quorate, and against Apache Kafka, which needs Java and Maven.
//   node --test --test-force-exit test/clients/topics.ts
// TOPIC_SERVERS=quorate or kafka selects one of them.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { kafkaClassPath } from '../../bench/kafka-java.ts'
import { kafkaWord, startBrokers } from '../../bench/kafka-servers.ts'
import { connect } from '../../src/index.ts'
import { SupervisedCluster } from '../processes/harness.ts'
import { program } from '../support/program.ts'
import type { TopicClaim, TopicServers } from './topics/claim.ts'
import { consumeClaims } from './topics/consume-claims.ts'
import { publishClaims } from './topics/publish-claims.ts'
import { queueClaims } from './topics/queue-claims.ts'
import { transactionClaims } from './topics/transaction-claims.ts'

const claims: readonly TopicClaim[] = [
  ...publishClaims,
  ...consumeClaims,
  ...transactionClaims,
  ...queueClaims,
]
const { TOPIC_SERVERS: selected = 'quorate kafka' } = process.env

test('topics at three nodes of Quorate', { skip: !selected.includes('quorate') }, async (t) => {
  const cluster = await SupervisedCluster.start(`${process.execPath} ${program} cluster`)
  t.after(() => cluster.stop(false))
  const { brokers, endpoints } = cluster
  let kills = 0
  const kill = (): Promise<void> => cluster.kill(brokers[kills++ % brokers.length] ?? '')
  await check(t, { brokers, connect: () => connect(endpoints), kill })
})

test('topics at Kafka', { skip: !selected.includes('kafka') }, async (t) => {
  const kafka = await startBrokers(kafkaWord, 1, kafkaClassPath())
  t.after(() => kafka.stop())
  const brokers = [kafka.bootstrap]
  const kill = async (): Promise<void> => {
    await kafka.kill(kafka.bootstrap)
    kafka.start()
    await kafka.ready()
  }
  await using client = connect({ brokers })
  assert.throws(() => client.jobs('mails'), /a client of brokers has no jobs/)
  await check(t, { brokers, connect: () => connect({ brokers }), kill })
})

async function check(t: TestContext, servers: TopicServers): Promise<void> {
  for (const [i, { claim, run }] of claims.entries()) {
    await t.test(claim, async (inner) => {
      const open: TopicServers['connect'] = () => {
        const client = servers.connect()
        inner.after(() => client.close())
        return client
      }
      await run({ ...servers, connect: open }, `claim-${i}`)
    })
  }
}
