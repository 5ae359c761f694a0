import { sleep, type Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'

export interface ForwardedWritesOptions {
  readonly time: Time
  /** Asks `writer` to pass its writes to `receiver`. False: that takes too long. Undefined: `writer` does not respond. */
  readonly handOff: (writer: NodeId, receiver: NodeId) => Promise<boolean | undefined>
  readonly failed: (error: unknown) => void
}

/** A replica that has written for this node's clients. */
interface Writer {
  readonly id: NodeId
  /** The number of the last write in each slot. */
  readonly slots: Map<number, number>
  readonly receivers: Map<NodeId, Receiver>
  lastWriteMs: number
}

/** The handoffs of one writer to another replica. Each covers all slots. */
interface Receiver {
  /** The number of the last write whose handoff has ended, with or without success. No request waits for writes up to it. */
  through: number
  /** The handoff under way. It resolves with the number of the last write that it covers, whether or not it succeeds. */
  running: Promise<number> | undefined
  succeededMs: number
}

/** A silent writer is awaited for this long after its last write. That covers a reconnect, and the replication of that write. */
const silenceMsMax = 1_000
/** For this long after a handoff, another one is expected to be quick. */
const caughtUpMs = 1_000
const retryMs = 100

/**
 * Read-your-writes when the requests for a slot change their replica: after a rebalance, a failover, or the return of the first
 * replica. Replication is asynchronous, so the next replica may lack what the last one wrote for this node's clients.
 */
export class ForwardedWrites {
  readonly #options: ForwardedWritesOptions
  readonly #writers = new Map<NodeId, Writer>()
  #count = 0

  constructor(options: ForwardedWritesOptions) {
    this.#options = options
  }

  add(id: NodeId, slot: number): void {
    const writer = this.#writers.get(id) ?? { id, slots: new Map(), receivers: new Map(), lastWriteMs: 0 }
    this.#writers.set(id, writer)
    writer.slots.set(slot, ++this.#count)
    writer.lastWriteMs = this.#options.time.monotonicMs()
  }

  /** Whether the replica may lack a write to the slot. */
  isBehind(replica: NodeId, slot: number): boolean {
    return this.#writersAhead(replica, slot).length > 0
  }

  /**
   * Returns the replicas in the order in which to try them. Those at the front that may be far behind go to the end, and get
   * their handoff in the background. So no client waits for a replica that has restarted or whose disk is full.
   */
  ordered(replicas: readonly NodeId[], slot: number): readonly NodeId[] {
    const { time, failed } = this.#options
    const isNear = (replica: NodeId): boolean =>
      this.#writersAhead(replica, slot).every(
        (writer) => time.monotonicMs() - receiverOf(writer, replica).succeededMs < caughtUpMs,
      )
    const first = replicas.findIndex(isNear)
    if (first <= 0) return replicas
    const far = replicas.slice(0, first)
    for (const replica of far) {
      for (const writer of this.#writersAhead(replica, slot)) {
        if (receiverOf(writer, replica).running === undefined) this.#handOff(writer, replica).catch(failed)
      }
    }
    return [...replicas.slice(first), ...far]
  }

  /** Resolves when the replica has the writes to the slot, or when their handoff has failed. */
  async catchUp(replica: NodeId, slot: number): Promise<void> {
    for (const writer of this.#writersAhead(replica, slot)) {
      const receiver = receiverOf(writer, replica)
      const needed = writer.slots.get(slot) ?? 0
      // A running handoff may have begun before that write.
      while (receiver.through < needed) receiver.through = await this.#handOff(writer, replica)
    }
  }

  /** Forgets the writers that have left the cluster. */
  keepOnly(members: readonly NodeId[]): void {
    for (const id of this.#writers.keys()) if (!members.includes(id)) this.#writers.delete(id)
  }

  #writersAhead(replica: NodeId, slot: number): readonly Writer[] {
    return [...this.#writers.values()].filter(
      ({ id, slots, receivers }) =>
        id !== replica && (slots.get(slot) ?? 0) > (receivers.get(replica)?.through ?? 0),
    )
  }

  #handOff(writer: Writer, replica: NodeId): Promise<number> {
    const receiver = receiverOf(writer, replica)
    const through = this.#count
    receiver.running ??= this.#ask(writer, replica).then((hasSucceeded) => {
      receiver.running = undefined
      if (hasSucceeded) {
        receiver.through = through
        receiver.succeededMs = this.#options.time.monotonicMs()
      }
      return through
    })
    return receiver.running
  }

  async #ask({ id, lastWriteMs }: Writer, replica: NodeId): Promise<boolean> {
    const { time, handOff } = this.#options
    for (;;) {
      const result = await handOff(id, replica)
      if (result !== undefined || time.monotonicMs() - lastWriteMs >= silenceMsMax) return result === true
      await sleep(time, retryMs)
    }
  }
}

function receiverOf({ receivers }: Writer, id: NodeId): Receiver {
  const receiver = receivers.get(id) ?? {
    through: 0,
    running: undefined,
    succeededMs: Number.NEGATIVE_INFINITY,
  }
  receivers.set(id, receiver)
  return receiver
}
