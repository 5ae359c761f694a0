import { type LogFields, sleep, type Time } from '../../base/io/index.ts'
import { present, QuorateError, type SeededRandom, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type Applied, type ConsistentCore, createConsistentCore, plainRange } from '../../etcd/mvcc/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { createMemoryBackend, createStore, type MemoryBackend } from '../../replication/tables/index.ts'
import type { LogWrite } from '../../replication/wal/index.ts'
import { openGroupZero } from '../../server/wiring/index.ts'
import { type Scheduler, SimulatedMachine, type SimulatedNetwork } from '../simulator/index.ts'
import { type SeeMessage, watchMessages } from './message-watcher.ts'

/** All times are a little shorter than the defaults of a server, because people watch them in slow motion. */
export const timing = { heartbeatMs: 100, electionTicks: 6, linkMs: 45, diskMs: 4 } as const
const port = 2380
const dataDirectory = '/data'
const segmentBytesMax = 1024 * 1024
const storeCommitMs = 5
/** Memory for a few entries. A follower that needs older ones gets them from the disk, or a snapshot. */
const windowBytesMax = 600

export interface NodeSetup {
  readonly name: string
  /** The names of all nodes of the cluster. */
  readonly all: readonly string[]
  readonly scheduler: Scheduler
  readonly network: SimulatedNetwork
  readonly random: SeededRandom
  /** The number of entries after which a snapshot is written and the log is shortened. */
  readonly snapshotEntries: number
  readonly sees: SeeMessage
  writes(write: LogWrite): void
  logs(event: string, fields: LogFields | undefined): void
  fails(error: unknown): void
}

/** One life of the program on a machine. */
export interface RunningNode {
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  /** The clock of the machine, for leases. */
  nowMs(): number
}

/** A machine of the playground. It runs group 0 as a server does, without the protocols for clients. */
export class PlaygroundNode {
  readonly name: string
  readonly #setup: NodeSetup
  readonly #machine: SimulatedMachine
  #store: MemoryBackend | undefined
  /** The clock of the program that has opened the store. */
  #time: Time | undefined
  /** Counts the runs of the program, so that a late result or failure of an old run is ignored. */
  #life = 0
  #running: RunningNode | undefined
  /** The last state of a program that has ended. */
  #last: RunningNode | undefined

  constructor(setup: NodeSetup) {
    const { name, scheduler, network, random } = setup
    this.name = name
    this.#setup = setup
    this.#machine = new SimulatedMachine({ name, scheduler, network, random })
    this.#machine.disk.setLatency((_, __, isDurable) => (isDurable ? timing.diskMs : 0.05))
  }

  get hasProgram(): boolean {
    return this.#machine.isRunning
  }

  get isPaused(): boolean {
    return this.#machine.isPaused
  }

  /** The program, once it has read its data. */
  get running(): RunningNode | undefined {
    return this.#running
  }

  /** The program, or the last one that has ended. */
  get last(): RunningNode | undefined {
    return this.#running ?? this.#last
  }

  start(): void {
    if (this.hasProgram) return
    const life = ++this.#life
    this.#open().then(
      (running) => {
        if (life === this.#life) this.#running = running
      },
      (error: unknown) => this.#failed(life, error),
    )
  }

  /** Ends the program at once. The machine goes on, and tells the others that the connections have ended. */
  kill(): void {
    this.#end()
    this.#machine.kill()
  }

  /** Cuts the power: what is not durable is lost, and the others are not told. */
  cutPower(): void {
    this.#end()
    this.#machine.crash()
  }

  pause(): void {
    this.#machine.pause()
  }

  resume(): void {
    this.#machine.resume()
  }

  /** Lets the program do something, as a request of a client would. Must be called in an event. */
  ask(act: (running: RunningNode) => void): void {
    const running = present(this.#running, `${this.name} serves clients`)
    this.#machine.process.deliver(() => act(running))
  }

  #end(): void {
    this.#life++
    this.#last = this.#running ?? this.#last
    this.#running = undefined
  }

  #failed(life: number, error: unknown): void {
    if (life !== this.#life) return
    this.kill()
    this.#setup.fails(error)
  }

  async #open(): Promise<RunningNode> {
    const { name, all, snapshotEntries, sees, writes, logs } = this.#setup
    const life = this.#life
    const world = this.#machine.boot()
    const config = {
      dataDirectory,
      name,
      peerUrls: [urlOf(name)],
      advertisedClientUrls: [],
      peerAddresses: [{ host: name, port }],
      initialCluster: all.map((member) => ({ name: member, peerUrls: [urlOf(member)] })),
      initialToken: 'playground',
      initialState: 'new',
      dialAddresses: new Map(),
      heartbeatMs: timing.heartbeatMs,
      electionMs: timing.electionTicks * timing.heartbeatMs,
      snapshotCount: snapshotEntries,
      snapshotLogBytesMin: 0,
      segmentBytesMax,
    } as const
    const { node, core } = await openGroupZero(config, {
      ...world,
      network: watchMessages(world.network, sees),
      logger: { log: (_, event, fields) => logs(event, fields) },
      overrides: {
        groupLimits: { windowBytesMax, snapshotLogShare: 0 },
        createCore: (backend) => createConsistentCore({ store: createStore(backend), leaseTtlSecondsMin: 1 }),
      },
      openBackend: () => Promise.resolve(this.#openStore(world.time)),
      failed: (error) => this.#failed(life, error),
    })
    const { log } = node
    const write = log.write.bind(log)
    log.write = (one) => {
      writes(one)
      return write(one)
    }
    const nowMs = (): number => world.time.monotonicMs()
    return { node, core, nowMs }
  }

  /** Opens the store. It outlives the program, and loses what was not durable. */
  #openStore(time: Time): MemoryBackend {
    this.#time = time
    const schedule = async (finish: () => void): Promise<void> => {
      await sleep(present(this.#time, 'a program uses the store'), storeCommitMs)
      finish()
    }
    this.#store = this.#store?.crash() ?? createMemoryBackend({ schedule, random: this.#setup.random.fork() })
    return this.#store
  }
}

/** The value of a key in the state that this node has applied. */
export function valueOfKey({ core }: RunningNode, key: string): string | undefined {
  const reading = core.range(plainRange({ key: utf8Encode(key), rangeEnd: new Uint8Array(0) }))
  let step = reading.next()
  while (step.done !== true) step = reading.next()
  const result = step.value
  if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
  const pair = result.pairs[0]
  return pair && (utf8Decode(pair.value) ?? '')
}

function urlOf(name: string): string {
  return `http://${name}:${port}`
}
