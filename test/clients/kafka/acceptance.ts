// Runs unmodified Kafka clients against running brokers, Quorate or Kafka:
//   KAFKA_BROKERS=127.0.0.1:9092,... node --test test/clients/kafka/acceptance.ts
// KAFKA_CLIENTS names some of the clients. `java` and `placement` need Maven and run only when they are named. Those of
// kafka-javascript run when KAFKA_JAVASCRIPT is set.
import assert from 'node:assert/strict'
import test from 'node:test'
import type { Claim } from '../report.ts'
import { compactionClaims } from './compaction-claims.ts'
import { javaClaims, javaClasspath } from './java-claims.ts'
import { hasKafkaJavascript } from './kafka-javascript.ts'
import { kafkaJavascriptClaims } from './kafka-javascript-claims.ts'
import { kafkajsClaims } from './kafkajs-claims.ts'
import { kcatClaims } from './kcat-claims.ts'
import { placementClaims } from './placement-claims.ts'
import { platformaticClaims } from './platformatic-claims.ts'
import { togetherClaims } from './together-claims.ts'
import { transactionClaims } from './transaction-claims.ts'

const brokers = (process.env.KAFKA_BROKERS ?? '').split(',').filter((broker) => broker !== '')
const clients: Record<string, (brokers: readonly string[]) => Claim[]> = {
  kcat: kcatClaims,
  kafkajs: kafkajsClaims,
  platformatic: platformaticClaims,
  together: togetherClaims,
  java: javaClaims,
  placement: placementClaims,
  'kafka-javascript': kafkaJavascriptClaims,
  transactions: transactionClaims,
  compaction: compactionClaims,
}
const only =
  process.env.KAFKA_CLIENTS ??
  Object.keys(clients)
    .filter(
      (name) =>
        name !== 'java' && name !== 'placement' && (name !== 'kafka-javascript' || hasKafkaJavascript),
    )
    .join()
const claimDeadlineMs = 120_000

test('KAFKA_BROKERS names the servers', () => {
  assert.ok(brokers.length > 0, 'KAFKA_BROKERS is not set')
})

for (const name of brokers.length === 0 ? [] : only.split(',')) {
  const claims = clients[name]?.(brokers) ?? []
  test(`KAFKA_CLIENTS: ${name} has claims`, () => assert.notEqual(claims.length, 0))
  if (name === 'java' || name === 'placement')
    test('Maven has the tools of Kafka', async () => assert.match(await javaClasspath(), /kafka-tools/))
  for (const claim of claims) test(claim.name, { timeout: claimDeadlineMs }, claim.prove)
}
