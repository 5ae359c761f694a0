// One running attack: its time, its connections and what it has seen.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Address, HostileSocket } from './socket.ts'

export interface AttackPlan extends Address {
  readonly redisPort: number
  readonly kafkaPort: number
  readonly ms: number
  /** Factor for the number of clients. 1 is a real attack. */
  readonly scale: number
}

export interface AttackReport {
  /** Opened connections, and those still open at the end. */
  readonly connections: number
  readonly open: number
  /** Amount of the attack that the system accepted, in the attack's unit. */
  readonly actions: number
  readonly unit: string
  readonly bytesSent: number
  /** Ended connections by the code of GOAWAY; `closed` if none arrived. */
  readonly ends: Readonly<Record<string, number>>
  /** Wrong reactions of the server. */
  readonly problems: readonly string[]
}

export interface AttackKind {
  /** Unit of `actions`. */
  readonly unit: string
  /** Runs before the measured time. */
  readonly prepare?: (attack: Attack) => Promise<void>
  readonly run: (attack: Attack) => Promise<void>
  /** The connections stay open until all measurements have ended. Closing them has an attack of its own. */
  readonly keepsConnections?: true
}

export class Attack {
  readonly plan: AttackPlan
  /** Amount of the attack so far, in its unit. */
  actions = 0
  #untilMs = Number.POSITIVE_INFINITY
  #end: Promise<void> | undefined
  readonly #sockets: HostileSocket[] = []
  readonly #ends: Record<string, number> = {}
  readonly #problems = new Set<string>()
  #connections = 0
  #bytesSent = 0

  constructor(plan: AttackPlan) {
    this.plan = plan
  }

  /** Starts the measured time, which ends after `plan.ms`. */
  begin(): void {
    this.#untilMs = performance.now() + this.plan.ms
    this.#end = sleep(this.plan.ms)
  }

  get isOver(): boolean {
    return performance.now() >= this.#untilMs
  }

  count(clients: number): number {
    return Math.max(1, Math.round(clients * this.plan.scale))
  }

  open(isReading = true): HostileSocket {
    return this.#track(new HostileSocket(this.plan, isReading))
  }

  /** Without `receive`, the client never reads. */
  openRedis(receive?: (bytes: Uint8Array) => void): HostileSocket {
    const address = { host: this.plan.host, port: this.plan.redisPort }
    return this.#track(new HostileSocket(address, receive !== undefined, receive))
  }

  /** Without `receive`, the client never reads. */
  openKafka(receive?: (bytes: Uint8Array) => void): HostileSocket {
    const address = { host: this.plan.host, port: this.plan.kafkaPort }
    return this.#track(new HostileSocket(address, receive !== undefined, receive))
  }

  /** For HTTP/1.1 on the port of gRPC. Without `receive`, the client never reads. */
  openHttp(receive?: (bytes: Uint8Array) => void): HostileSocket {
    return this.#track(new HostileSocket(this.plan, receive !== undefined, receive))
  }

  #track(socket: HostileSocket): HostileSocket {
    this.#connections++
    this.#sockets.push(socket)
    void socket.closed.then(() => {
      this.#bytesSent += socket.bytesSent
      const end = socket.goAway ?? 'closed'
      this.#ends[end] = (this.#ends[end] ?? 0) + 1
    })
    return socket
  }

  problem(text: string): void {
    this.#problems.add(text)
  }

  /** Resolves when the measured time is over. */
  async untilEnd(): Promise<void> {
    await this.#end
  }

  /** Runs `clients` loops at the same time. Each calls `run` until the time is over. */
  async repeat(clients: number, run: (round: number) => Promise<void>): Promise<void> {
    const worker = async (): Promise<void> => {
      for (let round = 0; !this.isOver; round++) await run(round)
    }
    await Promise.all(Array.from({ length: this.count(clients) }, worker))
  }

  report(unit: string): AttackReport {
    const open = this.#sockets.filter((socket) => !socket.isClosed)
    for (const socket of open) this.#bytesSent += socket.bytesSent
    const report = {
      connections: this.#connections,
      open: open.length,
      actions: this.actions,
      unit,
      bytesSent: this.#bytesSent,
      ends: { ...this.#ends },
      problems: [...this.#problems],
    }
    return report
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}
