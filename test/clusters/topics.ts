// Topics under random faults. The checkers report the known anomalies of Kafka: lost writes, aborted reads, duplicates, two
// values at one offset, skipped records, polls that go back, and transactions of which only a part is there.
import { setTimeout as sleep } from 'node:timers/promises'
import { responseTimeoutMs, topicName } from '../../src/testing/simulator/clients/topic-client.ts'
import { createTopic } from '../clients/kafka/kafkajs.ts'
import { judgeTopics } from './judge.ts'
import { type FaultKind, Nemesis } from './nemesis.ts'
import type { ScenarioContext } from './scenarios.ts'
import { TopicLoad } from './topic-load.ts'

/** The servers put them into different Raft groups, so a transaction needs several. */
const partitions = 3
const faultsMs = 3_000
/** A coordinator needs about as long to end a transaction. */
const endingMs = 50
/** A paused coordinator misses at most so much after its client has given up. */
const pauseMs = 1_500
const healDeadlineMs = 60_000
/** The faults of each round. */
export const faultRounds: readonly (readonly FaultKind[])[] = [
  ['kill', 'killLeader', 'killAll'],
  ['powerCut', 'powerCutAll'],
  ['pause', 'pauseLeader'],
  ['isolate', 'deaf', 'mute', 'mesh'],
  ['kill', 'powerCut', 'pause', 'isolate'],
]

export async function runTopics({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster, random } = session
  const brokers = cluster.nodes.map(({ broker }) => broker)
  await createTopic(brokers, topicName, partitions)
  let areFaultsOn = false
  /**
   * Sometimes kills the coordinator at any step of what it does to end a transaction. Or pauses it until its client has asked the
   * next one, and has begun another transaction. The old coordinator then finds the first request.
   */
  const disturb = async (coordinator: string | undefined): Promise<void> => {
    const node = cluster.nodes.find(({ host }) => host === coordinator)
    if (!areFaultsOn || node === undefined || !random.chance(0.15)) return
    if (random.chance(0.5)) {
      const resume = cluster.hang(node)
      await sleep(responseTimeoutMs + pauseMs * random.unit())
      resume()
      return
    }
    await sleep(endingMs * random.unit())
    await cluster.kill(node)
    await sleep(cluster.settings.electionMs * random.unit())
    cluster.start(node)
  }
  const load = new TopicLoad(
    cluster.nodes,
    partitions,
    random.fork(),
    (coordinator) => void disturb(coordinator),
  )
  for (const kinds of Array.from({ length: samples }, () => faultRounds).flat()) {
    const nemesis = new Nemesis({
      cluster,
      random: random.fork(),
      kinds,
      cutClients: () => undefined,
      answeredCount: () => load.answeredCount,
    })
    areFaultsOn = true
    await nemesis.run(faultsMs)
    areFaultsOn = false
    if (await load.progress(healDeadlineMs)) continue
    session.report('the clients of a topic continue by themselves', `not after ${kinds.join(', ')}`)
    break
  }
  const history = await load.finish(performance.now() + healDeadlineMs)
  for (const { promise, facts } of [...load.violations, ...judgeTopics(history)])
    session.report(promise, facts)
  const { sent, polls, transactions = [] } = history
  figure('batches', sent.length)
  figure('answered', sent.filter(({ outcome }) => outcome.kind === 'answered').length)
  figure('transactions', transactions.length)
  figure('committed', transactions.filter(({ outcome }) => outcome === 'committed').length)
  figure('polls', polls.length)
}
