import type { SeededRandom } from '../../base/util/index.ts'
import type { SimulatedNetwork } from '../simulator/index.ts'
import type { SendingConnection } from './message-watcher.ts'
import { progressOf, type ShownMessage, type TravellingMessage } from './messages.ts'
import { timing } from './node.ts'

/** A cut link holds new messages at this fraction of their way. */
const cutAt = 0.36
/** The most messages that a cut link shows in each direction. Beyond it, those without a text are dropped first. */
const heldMax = 4
/** The distance between held messages, as a fraction of the way. */
const heldGap = 0.08

/**
 * The links between the nodes, and the messages on them. Each link has a fixed delay, so it is known at once when a message will
 * arrive.
 */
export class Links {
  readonly messages: Set<TravellingMessage> = new Set()
  readonly #network: SimulatedNetwork
  readonly #delays = new Map<string, number>()
  readonly #blocked = new Set<string>()
  readonly #arrived: (message: TravellingMessage) => void
  #lastId = 0

  constructor(setup: {
    readonly network: SimulatedNetwork
    readonly nodes: readonly string[]
    readonly random: SeededRandom
    /** Called when a message has reached its node. */
    arrived(message: TravellingMessage): void
  }) {
    const { network, nodes, random, arrived } = setup
    this.#network = network
    this.#arrived = arrived
    network.setFaults({ splitChance: 0 })
    network.setDelay({ least: timing.linkMs, typical: 0 })
    for (const [i, one] of nodes.entries()) {
      for (const other of nodes.slice(i + 1)) {
        const extraMs = random.between(0, 16)
        for (const [from, to] of [[one, other] as const, [other, one] as const]) {
          network.clog(from, to, extraMs)
          this.#delays.set(`${from} ${to}`, timing.linkMs + extraMs)
        }
      }
    }
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.has(`${from} ${to}`)
  }

  block(from: string, to: string, nowMs: number): void {
    if (this.isBlocked(from, to)) return
    this.#blocked.add(`${from} ${to}`)
    this.#network.partition([from], [to], 'one-way')
    for (const message of this.#on(from, to)) message.heldAt = Math.max(cutAt, progressOf(message, nowMs))
  }

  open(from: string, to: string, nowMs: number): void {
    if (!this.#blocked.delete(`${from} ${to}`)) return
    this.#network.unblock(from, to)
    // Held messages are sent again, unless the nodes have closed the connection.
    for (const message of this.#on(from, to)) {
      message.begin = progressOf(message, nowMs)
      message.sentMs = nowMs
      message.arrivesMs = nowMs + this.#delay(from, to)
      message.heldAt = undefined
    }
  }

  sent(
    way: { readonly from: string; readonly to: string },
    shown: ShownMessage,
    connection: SendingConnection,
    nowMs: number,
  ): void {
    const { from, to } = way
    const isHeld = this.isBlocked(from, to)
    const waiting = isHeld ? [...this.#on(from, to)] : []
    if (waiting.length === heldMax) {
      const dropped = waiting.find(({ text }) => text === '') ?? waiting[0]
      if (dropped !== undefined) this.messages.delete(dropped)
    }
    this.messages.add({
      ...shown,
      id: ++this.#lastId,
      from,
      to,
      connection,
      sentMs: nowMs,
      arrivesMs: nowMs + this.#delay(from, to),
      begin: 0,
      heldAt: isHeld ? cutAt - heldGap * Math.min(waiting.length, heldMax - 1) : undefined,
    })
  }

  /** Reports the messages that have arrived by now, and forgets those whose connection has ended. */
  settle(nowMs: number): void {
    for (const message of this.messages) {
      if (!message.connection.isOpen) this.messages.delete(message)
      else if (message.heldAt === undefined && message.arrivesMs <= nowMs) {
        this.messages.delete(message)
        this.#arrived(message)
      }
    }
  }

  #delay(from: string, to: string): number {
    return this.#delays.get(`${from} ${to}`) ?? timing.linkMs
  }

  *#on(from: string, to: string): Generator<TravellingMessage> {
    for (const message of this.messages) if (message.from === from && message.to === to) yield message
  }
}
