import type { Disk, Entropy, Maybe, Network, Time } from '../../../base/io/index.ts'
import { assert, present, type SeededRandom } from '../../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from './disk.ts'
import { createSimulatedEntropy } from './entropy.ts'
import type { SimulatedNetwork } from './network.ts'
import { SimulatedProcess } from './process.ts'
import type { Scheduler } from './scheduler.ts'
import { createSimulatedTime, MachineClock } from './time.ts'

/** The implementations of the `io` interfaces for a program on a simulated machine. */
export interface MachineWorld {
  readonly disk: Disk
  readonly network: Network
  readonly time: Time
  readonly entropy: Entropy
  readonly maybe?: Maybe | undefined
}

/** A machine: a disk and clocks that outlive programs, a network address, and at most one running program. */
export class SimulatedMachine {
  readonly name: string
  readonly disk: SimulatedDisk
  readonly clock: MachineClock
  readonly #scheduler: Scheduler
  readonly #network: SimulatedNetwork
  readonly #random: SeededRandom
  readonly #maybe: Maybe | undefined
  readonly #isHostShared: boolean
  #process: SimulatedProcess | undefined

  constructor(options: {
    name: string
    scheduler: Scheduler
    network: SimulatedNetwork
    random: SeededRandom
    /** Decides when the program takes a rare path. Default: never. */
    maybe?: Maybe
    /** If true, machines of one name are processes of one host, each with its own disk. Crash them together. Default: false. */
    isHostShared?: boolean
  }) {
    this.name = options.name
    this.#scheduler = options.scheduler
    this.#network = options.network
    this.#random = options.random
    this.#maybe = options.maybe
    this.#isHostShared = options.isHostShared ?? false
    this.disk = createSimulatedDisk({ random: options.random.fork(), scheduler: options.scheduler })
    // Machines disagree about both clocks from the start.
    this.clock = new MachineClock(options.scheduler, {
      monotonicStartMs: options.random.between(0, 1_000_000),
      wallStartMs: 1_700_000_000_000 + options.random.between(-60_000, 60_000),
    })
  }

  /** Whether a program runs here. A paused program counts as running. */
  get isRunning(): boolean {
    return this.#process !== undefined
  }

  get isPaused(): boolean {
    return this.#process?.isPaused === true
  }

  /** Whether the program received anything since the last call. False if no program runs. */
  takeActivity(): boolean {
    return this.#process?.takeActivity() === true
  }

  /** The running program. */
  get process(): SimulatedProcess {
    return present(this.#process, `a program runs on ${this.name}`)
  }

  /** Starts a new program and returns its environment. */
  boot(): MachineWorld {
    const process = new SimulatedProcess(this.#scheduler)
    const network = this.#isHostShared
      ? this.#network.attachBeside(this.name, process)
      : this.#network.attach(this.name, process)
    this.#process = process
    return {
      disk: this.disk.mount((callback) => process.deliver(callback)),
      network,
      time: createSimulatedTime({ clock: this.clock, process, random: this.#random.fork() }),
      entropy: createSimulatedEntropy(this.#random.fork()),
      maybe: this.#maybe,
    }
  }

  /** Cuts the power. Data that is not durable may be lost, and peers are not notified. */
  crash(): void {
    this.#process?.end()
    this.#process = undefined
    this.#network.powerFailed(this.name)
    this.disk.crash()
  }

  /** Ends the program. The disk cache and the network stack of the machine stay intact. */
  kill(): void {
    const process = this.#process
    if (process === undefined) return
    process.end()
    this.#process = undefined
    this.#network.processDied(this.name, this.#isHostShared ? process : undefined)
    this.disk.kill()
  }

  /** Replaces the disk by an empty one. No program may run. */
  wipe(): void {
    assert(this.#process === undefined, `no program runs on ${this.name}`)
    this.disk.wipe()
  }

  pause(): void {
    this.#process?.pause()
  }

  resume(): void {
    this.#process?.resume()
  }
}
