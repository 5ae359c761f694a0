import { kafkaClassPath } from '../kafka-java.ts'
import {
  type FilledTopic,
  fillTopic,
  measureConsume,
  measureLeaderKill,
  measureProduce,
  pushOutOfMemory,
} from '../kafka-parts.ts'
import { Brokers, kafkaWord, startBrokers } from '../kafka-servers.ts'
import { startMinimal } from '../minimal/start.ts'
import type { Sample } from '../rounds.ts'
import type { Side } from './report.ts'
import { orStop } from './servers.ts'
import {
  type Plan,
  rateOf,
  type Servers,
  type Shown,
  type Suite,
  suiteWithoutServers,
  type Work,
} from './suite.ts'

/** `topics` are by the size of their records. */
type Running = Servers & {
  readonly brokers: Brokers
  readonly classPath: string
  readonly topics: Map<number, FilledTopic>
  hasConsumed?: boolean
}

export function kafkaSuites(plan: Plan): Suite[] {
  return [oneBroker(plan), ...threeBrokers(plan)]
}

/** Each broker first gets the topic with records of 1 KiB. That warms it up, and the producers find it holding this data. */
function oneBroker(plan: Plan): Suite<Running> {
  const common = { rounds: plan.rounds.java, hasLimit: true }
  const topicAt = async (
    { brokers, classPath, topics }: Running,
    recordBytes: number,
  ): Promise<FilledTopic> => {
    const records = plan.data(recordBytes === 100 ? 1_000_000 : 200_000)
    const topic = topics.get(recordBytes) ?? (await fillTopic(brokers, classPath, records, recordBytes))
    topics.set(recordBytes, topic)
    return topic
  }
  const consume = (recordBytes: number, isCold: boolean): Work<Running> => {
    const work = `consume ${recordBytes === 100 ? '100 B' : '1 KiB'}, ${isCold ? 'from cold files' : 'just produced'}`
    return {
      ...common,
      id: `kafka-consume-${recordBytes}-${isCold ? 'cold' : 'tail'}`,
      shown: [rateOf(work, 'recordsPerSecond')],
      warmUp: async (running, side) => {
        const topic = await topicAt(running, recordBytes)
        // The first consumer makes a broker start its group coordinator, and compile its fetch path.
        if (!running.hasConsumed) await measureConsume(running.brokers, running.classPath, topic, false)
        running.hasConsumed = true
        // The others have no records in their own memory.
        if (isCold && side === 'quorate') await pushOutOfMemory(running.brokers, running.classPath)
      },
      measure: async (running) =>
        measureConsume(running.brokers, running.classPath, await topicAt(running, recordBytes), isCold),
    }
  }
  const produce = (isSynced: boolean, batchKib: number, records: number, ...more: Shown[]): Work<Running> => {
    const work = `produce 1 KiB, ${isSynced ? 'both' : 'only Quorate'} synced, batches of ${batchKib} KiB`
    const load = {
      records: plan.load(records),
      recordBytes: 1_024,
      batchBytes: batchKib * 1_024,
      topic: { isSynced },
    }
    return {
      ...common,
      id: `kafka-produce-${isSynced ? 'synced' : 'unsynced'}-${batchKib}`,
      shown: [rateOf(work, 'recordsPerSecond'), ...more],
      measure: async ({ brokers, classPath }) => {
        const sample = await measureProduce(brokers, classPath, load)
        return { ...sample, megabytesPerProcessorSecond: 1_000 / (sample.processorMsPerMb ?? Number.NaN) }
      },
    }
  }
  const perProcessorTime = {
    work: 'the same, per second of broker CPU time',
    metric: 'megabytesPerProcessorSecond',
  }
  return {
    heading: 'Kafka, one node',
    start: async (side) => {
      const classPath = kafkaClassPath()
      const brokers =
        side === 'limit'
          ? new Brokers(await startMinimal('kafka', 1))
          : await startBrokers(commandOf(plan, side), 1, classPath)
      const running = {
        brokers,
        classPath,
        topics: new Map(),
        settle: () => brokers.settle(),
        stop: () => brokers.stop(),
      }
      await orStop(brokers, () => topicAt(running, 1_024))
      return running
    },
    works: [
      consume(1_024, false),
      consume(1_024, true),
      consume(100, false),
      produce(true, 16, 150_000),
      produce(true, 256, 400_000),
      produce(false, 16, 300_000),
      produce(false, 256, 500_000, { ...perProcessorTime, unit: ' MB/s' }),
    ],
  }
}

/** Topics have three replicas, of which two must confirm. */
function threeBrokers(plan: Plan): Suite[] {
  const heading = 'Kafka, three nodes'
  const common = { rounds: plan.rounds.java, hasLimit: false }
  const load = { records: plan.load(150_000), recordBytes: 1_024, batchBytes: 16_384, topic: {} }
  const measure = (brokers: Brokers): Promise<Sample> => measureProduce(brokers, kafkaClassPath(), load)
  const produce: Work<Brokers> = {
    ...common,
    id: 'kafka-three',
    shown: [rateOf('produce 1 KiB, only Quorate synced, batches of 16 KiB', 'recordsPerSecond')],
    warmUp: (brokers) => measureProduce(brokers, kafkaClassPath(), { ...load, records: plan.data(200_000) }),
    measure,
  }
  const failover: Work<Servers> = {
    ...common,
    id: 'kafka-failover',
    shown: [{ work: 'from a kill of the leader to the next record', metric: 'ms', unit: ' ms' }],
    measure: (_, side) => measureLeaderKill(commandOf(plan, side), kafkaClassPath()),
  }
  const start = (side: Side): Promise<Brokers> => startBrokers(commandOf(plan, side), 3, kafkaClassPath())
  return [{ heading, start, works: [produce] }, suiteWithoutServers(heading, [failover])]
}

function commandOf({ commands }: Plan, side: Side): string {
  return side === 'peer' ? kafkaWord : commands.quorate
}
