// Programs that use the topics of the SDK, each on a simulated machine of its own.
import { type Network, sleep } from '../../../src/base/io/index.ts'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { committedOffsets } from '../../../src/kafka/client/index.ts'
import { noCompression } from '../../../src/kafka/compression/index.ts'
import { KafkaLink, OpenTopic, type Topic, type TopicOptions } from '../../../src/sdk/topics/index.ts'
import { SimulatedMachine } from '../../../src/testing/simulator/index.ts'
import type { WiredBrokers } from './wired-brokers.ts'

let programCount = 0

export class TopicProgram {
  readonly machine: SimulatedMachine
  readonly link: KafkaLink
  readonly warnings: string[] = []
  receivedBytes = 0
  /** Changes what arrives from now on. */
  damage = (bytes: Uint8Array): Uint8Array => bytes

  constructor(
    { scheduler, network, nodes }: WiredBrokers,
    name: string = `program-${++programCount}`,
    seed: number = programCount,
  ) {
    this.machine = new SimulatedMachine({ name, scheduler, network, random: new SeededRandom(seed) })
    const world = this.machine.boot()
    const brokers = nodes.map(({ name: host }) => ({ host, port: 9092 }))
    this.link = new KafkaLink({
      time: world.time,
      entropy: world.entropy,
      compression: noCompression,
      route: async () => ({ network: this.#counting(world.network), brokers, login: () => undefined }),
      calls: { assertOpen: () => undefined, track: (work) => work, run: (_, work) => work() },
      warn: (text) => this.warnings.push(text),
    })
  }

  topic<Value = number>(name: string, options?: TopicOptions<Value>): Topic<Value> {
    return new OpenTopic(this.link, name, options)
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.link.time, delayMs)
  }

  /** By partition. */
  async committed(group: string): Promise<number[]> {
    const offsets: number[] = []
    for (const { partition, offset } of await committedOffsets(await this.link.client(), group))
      offsets[partition] = offset
    return offsets
  }

  #counting(network: Network): Network {
    return {
      listen: (...args) => network.listen(...args),
      connect: async (address, timeoutMs) => {
        const connection = await network.connect(address, timeoutMs)
        const { setHandlers } = connection
        connection.setHandlers = (handlers) =>
          setHandlers.call(connection, {
            ...handlers,
            onData: (bytes) => {
              this.receivedBytes += bytes.length
              handlers.onData(this.damage(bytes))
            },
          })
        return connection
      },
    }
  }
}
