// Programs with direct channels, on the simulated store and a network that loses, doubles and delays datagrams.
import type { Address, Datagrams } from '../../../src/base/io/index.ts'
import { type Channel, type ChannelOptions, openChannel } from '../../../src/sdk/channels/index.ts'
import { createCoordination } from '../../../src/sdk/recipes/index.ts'
import { type SimulatedProgram, SimulatedStore } from './simulated-store.ts'

export interface SentDatagram {
  readonly from: Address
  readonly to: Address
  readonly bytes: Uint8Array
}

export class ChannelWorld extends SimulatedStore {
  /** The share of datagrams that are lost, and of those that are doubled, and of those that are late. */
  faultRate = 0
  isLost: (datagram: SentDatagram) => boolean = () => false
  readonly sent: SentDatagram[] = []
  readonly warnings: string[] = []
  readonly #sockets = new Map<string, (bytes: Uint8Array) => void>()
  #portCount = 0

  /** A program at the IP address `host`. */
  program<Value = number>(
    host: string,
    name = 'ticks',
    options?: ChannelOptions<Value>,
  ): { readonly program: SimulatedProgram; readonly channel: Channel<Value> } {
    const program = this.open(host)
    const { environment } = program
    const owner = {
      ...environment,
      recipes: createCoordination(environment),
      hosts: ['cluster'],
      datagrams: this.#datagramsOf(program),
      warn: (text: string) => void this.warnings.push(text),
    }
    return { program, channel: openChannel(owner, name, options) }
  }

  deliver(bytes: Uint8Array, { host, port }: Address): void {
    const delayMs = this.random.chance(this.faultRate) ? this.random.between(1, 50) : 0.25
    this.scheduler.after(delayMs, () => this.#sockets.get(`${host}:${port}`)?.(bytes.slice()))
  }

  #datagramsOf({ machine }: SimulatedProgram): Datagrams {
    const { process } = machine
    return {
      sourceFor: async () => machine.name,
      open: async (host, onDatagram) => {
        const from = { host, port: ++this.#portCount }
        const name = `${host}:${from.port}`
        // The socket of a paused program overflows.
        this.#sockets.set(name, (bytes) => process.isPaused || process.deliver(() => onDatagram(bytes)))
        const send = (bytes: Uint8Array, to: Address): void => {
          this.sent.push({ from, to, bytes })
          if (this.isLost({ from, to, bytes }) || this.random.chance(this.faultRate)) return
          this.deliver(bytes, to)
          if (this.random.chance(this.faultRate)) this.deliver(bytes, to)
        }
        return { address: from, send, close: () => void this.#sockets.delete(name) }
      },
    }
  }
}
