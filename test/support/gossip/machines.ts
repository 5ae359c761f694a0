import { silentLogger, type Time } from '../../../src/base/io/index.ts'
import { type NodeId, present, QuorateError, SeededRandom } from '../../../src/base/util/index.ts'
import { GossipMember, type KnownMember } from '../../../src/cluster/liveness/index.ts'
import type { MemberStatus, SplitRule } from '../../../src/cluster/swim/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../../src/testing/simulator/index.ts'

/** A machine, and the member that runs on it now, if any. */
export interface GossipMachine {
  readonly machine: SimulatedMachine
  /** Belongs to the data on the disk of the machine. */
  id: NodeId
  time: Time | undefined
  member: GossipMember | undefined
  /** Messages that it has sent. */
  sent: number
}

/** Whole members with disks and clocks that differ, in virtual time. The messages between them may be late or lost. */
export class GossipMachines {
  readonly scheduler: Scheduler = new Scheduler()
  readonly random: SeededRandom
  readonly all: Map<string, GossipMachine> = new Map()
  loss = 0
  splitRule: SplitRule = 'keep-all'
  /** The agreed list. Empty while a test does not use it. */
  listed: readonly NodeId[] = []
  removed: readonly NodeId[] = []
  seeds: readonly string[] = ['m1', 'm2', 'm3']
  /** Directed links `from>to` that deliver nothing. */
  readonly cuts: Set<string> = new Set()
  readonly #network: SimulatedNetwork
  #lastId = 0n

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
    this.#network = new SimulatedNetwork({ scheduler: this.scheduler, random: this.random.fork() })
  }

  get running(): GossipMachine[] {
    return [...this.all.values()].filter(({ member }) => member !== undefined)
  }

  at(name: string): GossipMachine {
    return present(this.all.get(name), `there is a machine ${name}`)
  }

  /** Starts the member on a machine, which may be new. Without data, the member has a new id. */
  start(name: string, seeds?: readonly string[]): GossipMachine {
    const known = this.all.get(name)
    const host = known ?? this.#add(name)
    const world = host.machine.boot()
    host.time = world.time
    host.member = new GossipMember({
      ...world,
      logger: silentLogger,
      dataDirectory: '.',
      cluster: 7n,
      id: host.id,
      address: name,
      splitRule: this.splitRule,
      membersMax: 1000,
      seeds: () => seeds ?? this.seeds,
      listed: () => this.listed,
      removed: () => this.removed,
      call: (to, message, timeoutMs) => this.#call(host, to, { message, timeoutMs }),
    })
    host.member.start()
    return host
  }

  /** The coordinators that members name. */
  get coordinators(): readonly NodeId[] {
    return [...new Set(this.running.flatMap(({ member }) => member?.report().coordinator ?? []))]
  }

  /** The process dies and tells nobody. */
  kill(name: string): void {
    const host = this.at(name)
    host.machine.kill()
    host.member = undefined
  }

  /** The machine gets an empty disk, and so its member a new id. */
  wipe(name: string): void {
    const host = this.at(name)
    host.machine.wipe()
    this.#lastId++
    host.id = this.#lastId
  }

  async stop(name: string): Promise<void> {
    const { member } = this.at(name)
    await this.scheduler.complete(present(member, `a member runs on ${name}`).stop())
    this.kill(name)
  }

  split(left: readonly string[], right: readonly string[]): void {
    for (const one of left) for (const other of right) this.cuts.add(`${one}>${other}`).add(`${other}>${one}`)
  }

  /** What the member on this machine knows about the one on another. */
  seen(by: string, name: string): KnownMember | undefined {
    const { id } = this.at(name)
    return this.at(by)
      .member?.report()
      .members.find((member) => member.id === id)
  }

  /** What the running members that know this id say about it. */
  statusesOf(id: NodeId): readonly MemberStatus[] {
    const known = this.running.flatMap(({ member }) => member?.report().members ?? [])
    return known.flatMap((member) => (member.id === id ? [member.status] : []))
  }

  /** The ids that a member takes for alive. */
  alive({ member }: GossipMachine): string {
    const members = member?.report().members ?? []
    return members.flatMap(({ id, status }) => (status === 'alive' ? [id] : [])).join(' ')
  }

  /** Each running member takes exactly the running ones for alive. */
  get allAreRight(): boolean {
    const ids = this.running.map(({ id }) => id).sort((left, right) => Number(left - right))
    return this.running.every((host) => this.alive(host) === ids.join(' '))
  }

  /** Returns how long it took. */
  async until(what: string, withinMs: number, holds: () => boolean): Promise<number> {
    const startMs = this.scheduler.now
    while (!holds()) {
      if (this.scheduler.now - startMs >= withinMs) throw new Error(`not within ${withinMs} ms: ${what}`)
      await this.scheduler.run(250)
    }
    return this.scheduler.now - startMs
  }

  #add(name: string): GossipMachine {
    const machine = new SimulatedMachine({
      name,
      scheduler: this.scheduler,
      network: this.#network,
      random: this.random.fork(),
    })
    this.#lastId++
    const host = { machine, id: this.#lastId, time: undefined, member: undefined, sent: 0 }
    this.all.set(name, host)
    return host
  }

  #call(
    from: GossipMachine,
    to: string,
    { message, timeoutMs }: { message: Uint8Array; timeoutMs: number },
  ): Promise<Uint8Array> {
    from.sent++
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    const timer = from.time?.startTimer(timeoutMs, () => reject(new QuorateError('timeout', 'no answer')))
    const sender = from.machine.process
    this.#carry(from.machine.name, to, () => {
      const target = this.all.get(to)
      if (target?.member === undefined) return
      const { member, machine } = target
      machine.process.deliver(() => {
        const answered = (response: Uint8Array): void =>
          this.#carry(to, from.machine.name, () =>
            sender.deliver(() => {
              timer?.cancel()
              resolve(response)
            }),
          )
        void member.respond(message).then(answered)
      })
    })
    return promise
  }

  #carry(from: string, to: string, arrive: () => void): void {
    if (this.cuts.has(`${from}>${to}`) || this.random.chance(this.loss)) return
    this.scheduler.after(this.random.between(1, 6), arrive)
  }
}
