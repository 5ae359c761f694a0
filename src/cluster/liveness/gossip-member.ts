import {
  type Disk,
  type Entropy,
  type Logger,
  randomU32,
  type Time,
  type Timer,
} from '../../base/io/index.ts'
import {
  type ClusterId,
  formatId,
  isQuorateError,
  type NodeId,
  SeededRandom,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  createGossip,
  decodeMessage,
  defaultTimings,
  encodeMessage,
  type Gossip,
  type GossipEvent,
  type GossipOutput,
  type MemberStatus,
  type OutgoingMessage,
  type SplitRule,
} from '../swim/index.ts'
import { takeGeneration } from './generation-file.ts'
import { decodeReplies, encodeReplies } from './replies.ts'

export interface GossipMemberOptions {
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  /** The directory that has the file with the generation. */
  readonly dataDirectory: string
  readonly cluster: ClusterId
  readonly id: NodeId
  /** The address at which the other members reach this one with `call`. */
  readonly address: string
  readonly splitRule: SplitRule
  /** Whether a node counts for the split rule, and may coordinate. Default: all. */
  readonly isCounted?: ((id: NodeId) => boolean) | undefined
  readonly membersMax: number
  /** The first addresses to contact. The own one may be among them. */
  seeds(): readonly string[]
  /**
   * The ids in the node table. A member that disappears from it was removed for good, and gossip spreads that.
   */
  listed(): readonly NodeId[]
  /** The recorded removals. They include members that came and went before this one looked at `listed`. */
  removed(): readonly NodeId[]
  /**
   * An RPC without retries to `respond` of the member at `address`. Rejects with a QuorateError after `timeoutMs`.
   */
  call(address: string, message: Uint8Array, timeoutMs: number): Promise<Uint8Array>
}

/** A member as this one sees it. */
export interface KnownMember {
  readonly id: NodeId
  readonly status: MemberStatus
  /** How long it has had this status. */
  readonly statusMs: number
  /** When it started, by its own clock: milliseconds since 1970. Undefined for this member while it is alone. */
  readonly startedMs: number | undefined
  /**
   * The suspicion of phi accrual. 0: the member was heard just now. 1: a silence this long has a chance of one in ten; 8: one in
   * a hundred million.
   */
  readonly phi: number
  /** The values that it has published. */
  readonly entries: ReadonlyMap<string, string>
}

export interface GossipReport {
  /** The coordinator. `noNode` if it is unknown, or if the split rule stops this side of a network partition. */
  readonly coordinator: NodeId
  /** All known members, also this member and those that ended. */
  readonly members: readonly KnownMember[]
}

const decoder = new TextDecoder()
/** The longest wait of `swim` for an ack: a healthy member waits 300 ms, a slow one up to nine times as long. */
const responseMsMax = 9 * defaultTimings.pingTimeoutMs
/** Limit of pending RPCs. Further messages are dropped. */
const pendingMax = 64
const startDelayMs = 500
/** A stop waits this long for the other members, and for the disk. */
const stopMsMax = 100

export class GossipMember {
  readonly #options: GossipMemberOptions
  readonly #startedMs: number
  readonly #entries = new Map<string, string>()
  /** All ids that the node table had since the start of this member. It changes rarely. */
  readonly #everListed = new Set<NodeId>()
  #gossip: Gossip | undefined
  /** The value of `goesOn`, cached until the next input. */
  #goesOn: boolean | undefined
  #begun: Promise<void> = Promise.resolve()
  #timer: Timer | undefined
  #state: 'alone' | 'beginning' | 'running' | 'stopped' = 'alone'

  readonly #pending = new Set<Promise<void>>()

  constructor(options: GossipMemberOptions) {
    this.#options = options
    this.#startedMs = options.time.monotonicMs()
  }

  /** Looks for the other members after a moment, so that this work does not delay the start of a cluster. */
  start(): void {
    const { seeds, address, time } = this.#options
    // Without any address, not even the own one, the members are not known yet.
    const isOnly = seeds().length > 0 && seeds().every((seed) => seed === address)
    if (this.#state !== 'alone' || isOnly) return
    this.#timer = time.startTimer(startDelayMs, () => {
      if (seeds().length === 0) this.start()
      // Another member may have found this one meanwhile.
      else if (this.#state === 'alone') void this.#begin(0)
    })
  }

  /** Publishes an entry of this member. Errors: `invalid-argument` beyond the limits of `Gossip.setEntry`. */
  tell(key: string, value: string): void {
    if (this.#entries.get(key) === value) return
    this.#do((gossip, nowMs) => gossip.setEntry(key, utf8Encode(value), nowMs))
    this.#entries.set(key, value)
  }

  /** Sends the entries of this member to the others at once. Gossip repairs a lost message. */
  push(): void {
    this.#do((gossip, nowMs) => gossip.push(nowMs))
  }

  /** An entry of this member. */
  told(key: string): string | undefined {
    return this.#entries.get(key)
  }

  /** Returns the entry `key` of each other member that has not ended. It is empty for a member that has not published it. */
  heard(key: string): ReadonlyMap<NodeId, string> {
    const { id: self, time } = this.#options
    const live = (this.#gossip?.members(time.monotonicMs()) ?? []).filter(
      ({ id, status }) => id !== self && (status === 'alive' || status === 'suspected'),
    )
    return new Map(live.map(({ id, entries }) => [id, decoder.decode(entries.get(key))]))
  }

  /** Takes the message of another member, and returns the replies. Errors: those of `decodeMessage`. */
  async respond(bytes: Uint8Array): Promise<Uint8Array> {
    const message = decodeMessage(bytes)
    // This member was alone, and a new one has found it.
    if (this.#state === 'alone') await this.#begin(0)
    const replies = this.#do((gossip, nowMs) => gossip.receive(message, nowMs), message.from.address)
    return encodeReplies(replies.map((reply) => reply.message))
  }

  /** False while this member is on a side of a network partition that the split rule stops. */
  get goesOn(): boolean {
    this.#goesOn ??= this.#gossip?.goesOn ?? true
    return this.#goesOn
  }

  report(): GossipReport {
    const { id, time } = this.#options
    const nowMs = time.monotonicMs()
    if (this.#gossip === undefined) {
      const own = {
        status: 'alive' as const,
        statusMs: nowMs - this.#startedMs,
        startedMs: undefined,
        phi: 0,
      }
      return { coordinator: id, members: [{ id, ...own, entries: this.#entries }] }
    }
    const members = this.#gossip.members(nowMs).map((member) => ({
      id: member.id,
      status: member.status,
      statusMs: Math.max(0, nowMs - member.sinceMs),
      startedMs: member.generation,
      phi: member.phi,
      entries: new Map([...member.entries].map(([key, value]) => [key, decoder.decode(value)])),
    }))
    return { coordinator: this.#gossip.coordinator, members }
  }

  /** Announces that this member leaves, so that it is not declared dead. */
  async stop(): Promise<void> {
    if (this.#state === 'running') {
      this.#pending.clear()
      this.#do((gossip, nowMs) => gossip.leave(nowMs))
      if (this.#pending.size > 0) await this.#waitShortly(Promise.allSettled(this.#pending))
    }
    const wasBeginning = this.#state === 'beginning'
    this.#state = 'stopped'
    this.#timer?.cancel()
    // Wait for the write of the generation, so that it cannot overtake that of the next process.
    if (wasBeginning) await this.#waitShortly(this.#begun)
  }

  async #waitShortly(done: Promise<unknown>): Promise<void> {
    const { promise: late, resolve } = Promise.withResolvers<void>()
    const timer = this.#options.time.startTimer(stopMsMax, resolve)
    await Promise.race([done, late])
    timer.cancel()
  }

  /** Starts the gossip with a generation above `last`. */
  #begin(last: number): Promise<void> {
    if (this.#state === 'beginning' || this.#state === 'stopped') return this.#begun
    this.#state = 'beginning'
    this.#begun = this.#beginAfter(last)
    return this.#begun
  }

  async #beginAfter(last: number): Promise<void> {
    const { disk, time, entropy, logger, dataDirectory } = this.#options
    const atLeast = Math.max(Math.floor(time.wallMs()), last + 1)
    let generation = atLeast
    try {
      generation = await takeGeneration(disk, dataDirectory, atLeast)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      // Gossip starts all the same: the clock usually gives a high enough generation, and the others know the last one if not.
      logger.log('warn', 'generation-not-stored', { cause: error.message })
    }
    if (this.#isStopped) return
    this.#state = 'running'
    const { cluster, id, address, splitRule, isCounted, membersMax } = this.#options
    this.#gossip = createGossip(
      {
        cluster,
        id,
        generation,
        address,
        seeds: this.#options.seeds(),
        splitRule,
        isCounted,
        timings: defaultTimings,
        membersMax,
        random: new SeededRandom(randomU32(entropy)),
      },
      time.monotonicMs(),
    )
    for (const [key, value] of this.#entries) {
      this.#do((gossip, nowMs) => gossip.setEntry(key, utf8Encode(value), nowMs))
    }
    this.#tick()
  }

  /** A getter, because the type checker does not know that the state changes while a function waits. */
  get #isStopped(): boolean {
    return this.#state === 'stopped'
  }

  #tick(): void {
    this.#removeUnlisted()
    this.#do((gossip, nowMs) => gossip.tick(nowMs))
  }

  /**
   * Tells gossip of the members that have left the node table. That includes members which this one first hears of after their
   * removal, from a peer that was paused.
   */
  #removeUnlisted(): void {
    const listed = new Set(this.#options.listed())
    // If the list lacks this member, either it is not known yet, or this member is the one that was removed.
    if (!listed.has(this.#options.id)) return
    for (const id of listed) this.#everListed.add(id)
    const gone = new Set([...this.#everListed, ...this.#options.removed()].filter((id) => !listed.has(id)))
    if (gone.size === 0) return
    const known = this.#gossip?.members(this.#options.time.monotonicMs()) ?? []
    for (const { id, status } of known) {
      if (gone.has(id) && status !== 'removed') this.#do((gossip, nowMs) => gossip.remove(id, nowMs))
    }
  }

  /** Gives `swim` an input and carries out its effects. Returns the messages to `sender`, for the response. */
  #do(input: (gossip: Gossip, nowMs: number) => GossipOutput, sender?: string): OutgoingMessage[] {
    const { time } = this.#options
    if (this.#gossip === undefined || this.#state !== 'running') return []
    const nowMs = time.monotonicMs()
    const { messages, events, deadlineMs } = input(this.#gossip, nowMs)
    this.#goesOn = undefined
    const replies: OutgoingMessage[] = []
    for (const message of messages) {
      if (message.address === sender) replies.push(message)
      else this.#send(message)
    }
    this.#timer?.cancel()
    this.#timer =
      deadlineMs === Number.POSITIVE_INFINITY
        ? undefined
        : time.startTimer(Math.max(0, deadlineMs - nowMs), () => this.#tick())
    for (const event of events) this.#happened(event)
    return replies
  }

  #send(outgoing: OutgoingMessage): void {
    if (this.#pending.size >= pendingMax) return
    const pending = this.#call(outgoing).finally(() => this.#pending.delete(pending))
    this.#pending.add(pending)
  }

  async #call({ address, message }: OutgoingMessage): Promise<void> {
    try {
      const response = await this.#options.call(address, encodeMessage(message), responseMsMax)
      for (const reply of decodeReplies(response)) this.#do((gossip, nowMs) => gossip.receive(reply, nowMs))
    } catch (error) {
      // The request or its response is lost. `swim` sees a missing ack.
      if (!isQuorateError(error)) throw error
    }
  }

  #happened({ kind, id, generation }: GossipEvent): void {
    const { logger } = this.#options
    if (kind === 'replaced') {
      // An earlier start had a clock that was ahead, and its generation is not stored any more.
      logger.log('warn', 'generation-too-old', { last: generation })
      void this.#begin(generation)
    } else if (kind !== 'entriesChanged') {
      const isPassing = kind === 'suspected' || kind === 'recovered'
      logger.log(isPassing ? 'debug' : 'info', `member-${kind}`, { member: formatId(id) })
    }
  }
}
