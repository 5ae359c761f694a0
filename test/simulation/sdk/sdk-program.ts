import { sleep } from '../../../src/base/io/index.ts'
import type { SeededRandom } from '../../../src/base/util/index.ts'
import { noCompression } from '../../../src/kafka/compression/index.ts'
import type { JobClient } from '../../../src/sdk/jobs/index.ts'
import { KafkaLink } from '../../../src/sdk/topics/index.ts'
import {
  type EarlierResponses,
  type RelayFaults,
  throughRelay,
} from '../../../src/testing/simulator/clients/broker-relay.ts'
import { kafkaPort } from '../../../src/testing/simulator/clients/topic-client.ts'
import type { SimulatedCluster } from '../../../src/testing/simulator/cluster/cluster.ts'
import { createSimulatedEntropy } from '../../../src/testing/simulator/environment/entropy.ts'
import { SimulatedProcess } from '../../../src/testing/simulator/environment/process.ts'
import { createSimulatedTime, MachineClock } from '../../../src/testing/simulator/environment/time.ts'
import { connectJobs } from '../../support/jobs/program-keys.ts'
import { ProgramLine } from '../../support/jobs/program-line.ts'
import type { SdkHistory } from './sdk-history.ts'

const wallStartMs = 1_700_000_000_000

export interface ProgramSetup {
  readonly cluster: Pick<SimulatedCluster, 'scheduler' | 'network' | 'nodes' | 'topics'>
  readonly name: string
  readonly random: SeededRandom
  readonly earlier: EarlierResponses
  readonly faults: RelayFaults
}

/** One life of a program that uses the SDK, on a host of its own. */
export class SdkProgram {
  readonly name: string
  readonly random: SeededRandom
  readonly process: SimulatedProcess
  readonly link: KafkaLink
  /** For its job queues. */
  readonly client: JobClient
  readonly hidesTopicIds: boolean
  /** Called when the program is killed. */
  readonly onKilled: Set<() => void> = new Set()
  readonly #cluster: ProgramSetup['cluster']

  constructor({ cluster, name, random, earlier, faults }: ProgramSetup) {
    const { scheduler } = cluster
    const process = new SimulatedProcess(scheduler)
    const clock = new MachineClock(scheduler, {
      monotonicStartMs: 0,
      wallStartMs: wallStartMs + scheduler.now,
    })
    const time = createSimulatedTime({ clock, process, random: random.fork() })
    const network = throughRelay(cluster.network.attach(name, process, true), { time, earlier, faults })
    // Programs begin at different brokers.
    const hosts = cluster.nodes.map((node) => ({ host: node.name, port: kafkaPort }))
    const brokers = [random.pick(hosts), ...hosts]
    this.#cluster = cluster
    this.name = name
    this.random = random
    this.process = process
    this.hidesTopicIds = faults.hidesTopicIds === true
    this.link = new KafkaLink({
      time,
      entropy: createSimulatedEntropy(random.fork()),
      compression: noCompression,
      route: async () => ({ network, brokers, login: () => undefined }),
      calls: { assertOpen: () => undefined, track: (work) => work, run: (_, work) => work() },
      warn: () => undefined,
    })
    const line = new ProgramLine({
      ...{ name, time, entropy: this.link.entropy, network: cluster.network, isAlive: () => process.isAlive },
      nodes: () =>
        cluster.nodes
          .filter(({ life }) => life?.server !== undefined)
          .map((node) => ({ name: node.name, wired: cluster.topics?.nodes.get(node.name) })),
    })
    line.faults = {
      delayMs: () => 1 + (faults.delayMs?.() ?? 0),
      losesResponse: () => faults.losesResponse?.() ?? false,
    }
    this.client = connectJobs(this.link, line).client
  }

  /** For up to twice this time. */
  think(meanMs: number): Promise<void> {
    return sleep(this.link.time, 2 * meanMs * this.random.unit())
  }

  /** Without power, its connections fall silent. */
  kill(hasPower = true): void {
    if (!this.process.isAlive) return
    this.process.end()
    if (hasPower) this.#cluster.network.processDied(this.name)
    else this.#cluster.network.powerFailed(this.name)
    for (const callback of this.onKilled) callback()
  }
}

/** What a program does, in each of its lives. */
export interface Role {
  readonly name: string
  /** Its brokers may be too old for topic ids. */
  readonly worksWithoutIds?: boolean
  /** Errors of the SDK end the life, and another one begins. */
  run(program: SdkProgram): Promise<void>
}

/** The programs for one feature of the SDK. */
export interface SdkFeature {
  /** They end by themselves when the faults have. */
  readonly writers: readonly Role[]
  /** They run until the end. */
  readonly readers: readonly Role[]
  /** Runs before all roles, and again after an error. */
  prepare(program: SdkProgram): Promise<void>
  /** Runs after the writers, and again until it returns undefined. Otherwise it returns what the readers have yet to do. */
  settle(program: SdkProgram): Promise<string | undefined>
}

/** What the features of a run share. */
export interface SdkRun {
  readonly scheduler: SimulatedCluster['scheduler']
  readonly history: SdkHistory
  /** Whether the faults have ended. */
  isCalm(): boolean
  /** No request of the program reaches a node for this time. */
  cutOff(program: Pick<SdkProgram, 'name'>, durationMs: number): void
  /** Sets all wall clocks forward, in a run in which they have jumped. A delay can outlast the run after a jump back. */
  outrunJumps(): void
  report(promise: string, facts: string): void
}
