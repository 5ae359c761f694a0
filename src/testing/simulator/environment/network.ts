/**
 * A network in memory that fails like a real one. A seed decides how. Bytes take a random delay. One connection delivers them
 * in order, but not in the pieces that were written. There is no order between connections.
 *
 * A link is one direction between two hosts. While it is blocked, bytes wait, as with TCP retransmission, and no side is
 * notified. Programs therefore need deadlines of their own.
 *
 * Faults:
 * - `partition` blocks links, in both directions or one; `clog` makes a link slow.
 * - `cutConnections` and `cutChance` reset connections. All, none or some of the bytes in flight still arrive, and mostly they
 *   end inside a frame. The sender cannot know how much arrived.
 * - `forgetConnections` drops connections silently, on both sides or on one; the other side is then half open.
 * - When a process dies, its host resets its connections. When a host loses power, it sends nothing; its peers stay half open
 *   until they send something after the host is back.
 * - `corruptChance` flips a bit of the received bytes.
 */

import type { Address, Connection, Listener, Network } from '../../../base/io/index.ts'
import { assert, QuorateError, type SeededRandom } from '../../../base/util/index.ts'
import { type Endpoint, type Link, type NetworkFaults, openConnection } from './network-connection.ts'
import type { SimulatedProcess } from './process.ts'
import type { Scheduler } from './scheduler.ts'

/** Interval between attempts to connect over a blocked link. */
const connectRetryMs = 200
const ephemeralPortFirst = 40_000

interface Host {
  readonly name: string
  /** The running programs. */
  readonly processes: Set<SimulatedProcess>
  /** A host without power does not respond at all. A host without a program refuses connections. */
  hasPower: boolean
  /** True if its protocol has no checksums, so that no bits may flip on its connections. */
  needsIntactBytes: boolean
  readonly listeners: Map<number, PortOwner>
}

interface PortOwner {
  readonly process: SimulatedProcess
  onConnection(connection: Connection): void
}

export class SimulatedNetwork {
  /** A firewall, which drops the attempts to connect that it does not admit. Open connections stay. */
  admits: (from: string, to: Address) => boolean = () => true
  readonly #scheduler: Scheduler
  readonly #random: SeededRandom
  readonly #hosts = new Map<string, Host>()
  readonly #links = new Map<string, MutableLink>()
  /** All ends of connections that are open or still have something to send. */
  readonly #endpoints = new Set<Endpoint>()
  #delayMs = { least: 0.1, typical: 0.5 }
  #faults: NetworkFaults = noNetworkFaults
  #ephemeralPort = ephemeralPortFirst

  constructor(options: { scheduler: Scheduler; random: SeededRandom }) {
    this.#scheduler = options.scheduler
    this.#random = options.random
  }

  /**
   * Returns the network for a new program on `name`. An earlier program there must have ended. Programs whose protocol has no
   * checksums pass `needsIntactBytes`.
   */
  attach(name: string, process: SimulatedProcess, needsIntactBytes = false): Network {
    const host = this.#host(name)
    host.needsIntactBytes = needsIntactBytes
    assert(host.processes.size === 0, `one program at a time on ${name}`)
    return this.attachBeside(name, process)
  }

  /** Like `attach`, for a program that shares its host with others. */
  attachBeside(name: string, process: SimulatedProcess): Network {
    const host = this.#host(name)
    host.processes.add(process)
    host.hasPower = true
    this.#resend()
    return {
      // A killed program still runs the continuations of its current event. They must take no port.
      listen: (address, onConnection) =>
        process.isAlive
          ? this.#listen(host, address, { process, onConnection })
          : new Promise(() => undefined),
      connect: (address, timeoutMs) => this.#connect(host, process, address, timeoutMs),
    }
  }

  /** Must be called when `process` on `name` has ended, by default all its programs. The host resets their connections. */
  processDied(name: string, process?: SimulatedProcess): void {
    this.#endPrograms(this.#host(name), true, process)
  }

  /** Must be called when `name` lost its power. The host stays silent until the next `attach`. */
  powerFailed(name: string): void {
    const host = this.#host(name)
    host.hasPower = false
    this.#endPrograms(host, false)
  }

  #endPrograms(host: Host, notifyPeers: boolean, only?: SimulatedProcess): void {
    const ends = (process: SimulatedProcess): boolean => only === undefined || process === only
    for (const process of host.processes) if (ends(process)) host.processes.delete(process)
    for (const [port, { process }] of host.listeners) if (ends(process)) host.listeners.delete(port)
    for (const endpoint of [...this.#endpoints]) {
      if (endpoint.host === host.name && !endpoint.isGone && ends(endpoint.process))
        endpoint.abandon(notifyPeers)
    }
  }

  /** Blocks the links from each host in `from` to each host in `to`, and with `both` also the links back. */
  partition(from: readonly string[], to: readonly string[], direction: 'both' | 'one-way'): void {
    for (const source of from) {
      for (const target of to) {
        this.#link(source, target).isBlocked = true
        if (direction === 'both') this.#link(target, source).isBlocked = true
      }
    }
  }

  /** Delays everything from `from` to `to` by this much more. */
  clog(from: string, to: string, extraDelayMs: number): void {
    this.#link(from, to).extraDelayMs = extraDelayMs
  }

  /** Opens the link from `from` to `to`. */
  unblock(from: string, to: string): void {
    this.#link(from, to).isBlocked = false
    this.#resend()
  }

  /** Opens all links and removes their extra delays. */
  heal(): void {
    for (const link of this.#links.values()) {
      link.isBlocked = false
      link.extraDelayMs = 0
    }
    this.#resend()
  }

  /** Resets all connections between the two hosts, with bytes in flight. */
  cutConnections(one: string, other: string): void {
    for (const endpoint of [...this.#endpoints]) {
      if (endpoint.host === one && endpoint.remoteHost === other) endpoint.reset('connection reset')
    }
  }

  /** Drops all connections between the two hosts and their bytes in flight. Only the host `notified` learns of it, if given. */
  forgetConnections(one: string, other: string, notified?: string): void {
    for (const endpoint of [...this.#endpoints]) {
      if (endpoint.host === one && endpoint.remoteHost === other) endpoint.forget(notified)
    }
  }

  isBlocked(from: string, to: string): boolean {
    return this.#link(from, to).isBlocked
  }

  /** Whether nothing from `name` is in flight any more. */
  isSilent(name: string): boolean {
    return ![...this.#endpoints].some((endpoint) => endpoint.host === name && endpoint.isSending)
  }

  setDelay(delayMs: { least: number; typical: number }): void {
    this.#delayMs = delayMs
  }

  setFaults(faults: Partial<NetworkFaults>): void {
    this.#faults = { ...noNetworkFaults, ...faults }
  }

  #listen(host: Host, address: Address, owner: PortOwner): Promise<Listener> {
    if (address.host !== host.name) {
      return fail(new QuorateError('address-invalid', `${address.host} is not an address of ${host.name}`))
    }
    const port = address.port === 0 ? this.#ephemeralPort++ : address.port
    if (host.listeners.has(port)) {
      return fail(new QuorateError('address-in-use', `${address.host}:${port} is taken`))
    }
    host.listeners.set(port, owner)
    const close = (): Promise<void> => {
      if (host.listeners.get(port) === owner) host.listeners.delete(port)
      return Promise.resolve()
    }
    return Promise.resolve({ address: { host: host.name, port }, close })
  }

  #connect(from: Host, process: SimulatedProcess, address: Address, timeoutMs: number): Promise<Connection> {
    const target = `${address.host}:${address.port}`
    return new Promise((resolve, reject) => {
      let isOver = false
      const settle = (act: () => void): void => {
        if (isOver) return
        isOver = true
        process.deliver(act)
      }
      const refuse = (why: string): void =>
        settle(() => reject(new QuorateError('connect-failed', `no connection to ${target}: ${why}`)))
      this.#scheduler.after(timeoutMs, () => refuse(`no answer within ${timeoutMs} ms`))
      const attempt = (): void => {
        if (isOver || !process.isAlive) return
        const to = this.#hosts.get(address.host)
        if (to === undefined) {
          refuse('unknown host')
          return
        }
        const isReachable =
          to.hasPower &&
          this.admits(from.name, address) &&
          !this.#link(from.name, to.name).isBlocked &&
          !this.#link(to.name, from.name).isBlocked
        if (!isReachable) {
          this.#scheduler.after(connectRetryMs, attempt)
          return
        }
        const owner = to.listeners.get(address.port)
        const back = this.#link(to.name, from.name).drawDelay()
        if (owner === undefined) {
          this.#scheduler.after(back, () => refuse('refused'))
          return
        }
        const [near, far] = this.#open(from, process, to, owner.process, target)
        owner.process.deliver(() => owner.onConnection(far.connection))
        this.#scheduler.after(back, () => {
          if (isOver || !process.isAlive) near.abandon(true)
          else settle(() => resolve(near.connection))
        })
      }
      this.#scheduler.after(this.#link(from.name, address.host).drawDelay(), attempt)
    })
  }

  #open(
    from: Host,
    fromProcess: SimulatedProcess,
    to: Host,
    toProcess: SimulatedProcess,
    target: string,
  ): readonly [Endpoint, Endpoint] {
    const needsIntactBytes = from.needsIntactBytes || to.needsIntactBytes
    const network = {
      scheduler: this.#scheduler,
      random: this.#random,
      faults: () => (needsIntactBytes ? { ...this.#faults, corruptChance: 0 } : this.#faults),
      hasPower: (host: string) => this.#host(host).hasPower,
      onDone: (endpoint: Endpoint) => this.#endpoints.delete(endpoint),
    }
    const there = this.#link(from.name, to.name)
    const back = this.#link(to.name, from.name)
    const pair = openConnection(
      network,
      { host: from.name, process: fromProcess, link: there, label: `${from.name}:client` },
      { host: to.name, process: toProcess, link: back, label: target },
    )
    for (const endpoint of pair) this.#endpoints.add(endpoint)
    return pair
  }

  #host(name: string): Host {
    let host = this.#hosts.get(name)
    if (host === undefined) {
      host = { name, processes: new Set(), hasPower: true, needsIntactBytes: false, listeners: new Map() }
      this.#hosts.set(name, host)
    }
    return host
  }

  #link(from: string, to: string): MutableLink {
    const key = `${from} ${to}`
    let link = this.#links.get(key)
    if (link === undefined) {
      const created: MutableLink = {
        isBlocked: false,
        extraDelayMs: 0,
        drawDelay: () => {
          // Mostly near the typical delay, sometimes several times as long.
          const jitter = this.#delayMs.typical * (0.5 + this.#random.unit())
          const burst = this.#random.chance(0.01) ? this.#delayMs.typical * 10 * this.#random.unit() : 0
          return this.#delayMs.least + jitter + burst + created.extraDelayMs
        },
      }
      link = created
      this.#links.set(key, link)
    }
    return link
  }

  /** Sends waiting bytes again, after a link was opened or a host is back. */
  #resend(): void {
    for (const endpoint of this.#endpoints) endpoint.resend()
  }
}

interface MutableLink extends Link {
  isBlocked: boolean
  extraDelayMs: number
}

const noNetworkFaults: NetworkFaults = { cutChance: 0, corruptChance: 0, splitChance: 0.05 }

function fail(error: QuorateError): Promise<never> {
  return Promise.reject(error)
}
