// Programs with job queues on simulated machines, beside whole nodes in virtual time.
import { sleep, type Time } from '../../src/base/io/index.ts'
import { SeededRandom } from '../../src/base/util/index.ts'
import { noCompression } from '../../src/kafka/compression/index.ts'
import { type Jobs, OpenJobs } from '../../src/sdk/jobs/index.ts'
import { KafkaLink } from '../../src/sdk/topics/index.ts'
import { SimulatedMachine } from '../../src/testing/simulator/index.ts'
import type { WiredBrokers } from './kafka/wired-brokers.ts'

/** A program with the queue `mail`. Its machine can be killed, paused and cut off. */
export class JobProgram<Data> {
  readonly machine: SimulatedMachine
  readonly time: Time
  readonly link: KafkaLink
  readonly jobs: Jobs<Data>
  readonly warnings: string[] = []

  constructor(cluster: WiredBrokers, name: string, seed = 1) {
    const { scheduler, network } = cluster
    const random = new SeededRandom(
      [...name].reduce((sum, letter) => (31 * sum + letter.charCodeAt(0)) % 2 ** 31, seed),
    )
    this.machine = new SimulatedMachine({ name, scheduler, network, random })
    this.machine.clock.setWall(1_700_000_000_000 + scheduler.now)
    const world = this.machine.boot()
    const brokers = cluster.nodes.map(({ name: host }) => ({ host, port: 9092 }))
    this.time = world.time
    this.link = new KafkaLink({
      ...world,
      route: async () => ({ network: world.network, brokers, login: () => undefined }),
      calls: { assertOpen: () => undefined, track: (work) => work, run: (_, work) => work() },
      compression: noCompression,
      warn: (text) => this.warnings.push(text),
    })
    this.jobs = new OpenJobs<Data>(this.link, 'mail')
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.time, ms)
  }
}
