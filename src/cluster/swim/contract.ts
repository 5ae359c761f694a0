import type { ClusterId, NodeId, SeededRandom } from '../../base/util/index.ts'

/** The order matters: with equal generation and incarnation, a later status supersedes an earlier one. */
export const memberStatuses = ['alive', 'suspected', 'failed', 'left', 'removed'] as const
export type MemberStatus = (typeof memberStatuses)[number]

/**
 * The state of one member, as gossip spreads it. Address and status belong to generation and incarnation, so two
 * records with the same numbers and status are equal but for `accusers` and `endedSeconds`.
 */
export interface MemberRecord {
  readonly id: NodeId
  /** Grows with each start of the member. */
  readonly generation: number
  /** Grows when the member refutes a suspicion. Only the member itself raises it. */
  readonly incarnation: number
  readonly status: MemberStatus
  /** Where the member receives messages. Opaque to this module. */
  readonly address: string
  /** Members that got no ack from a suspect, at most `accusersMax`. Empty for any other status. */
  readonly accusers: readonly NodeId[]
  /** Seconds since the member failed, left or was removed. 0 for any other status. */
  readonly endedSeconds: number
}

/** A small piece of data about a member, which only the member itself changes. */
export interface Entry {
  readonly key: string
  /** From 1. Each change of any entry of the member takes the next number. */
  readonly version: number
  readonly value: Uint8Array
}

/** How much the sender knows about a member: its record, and all entries up to `version`. */
export interface Digest {
  readonly id: NodeId
  readonly generation: number
  readonly incarnation: number
  readonly status: MemberStatus
  readonly version: number
}

/** Brings a receiver that knows the entries up to `since` to `version`. */
export interface MemberState {
  readonly record: MemberRecord
  readonly since: number
  readonly version: number
  readonly entries: readonly Entry[]
}

/** An update that travels on other messages. */
export type Piggyback =
  | { readonly kind: 'record'; readonly record: MemberRecord }
  | { readonly kind: 'entry'; readonly owner: NodeId; readonly generation: number; readonly entry: Entry }

// ---- messages ----------------------------------------------------------------------------------------------

export interface MessageBase {
  readonly cluster: ClusterId
  /** The sender's own record, so that any receiver can respond, also one that meets it for the first time. */
  readonly from: MemberRecord
  /** `noNode` when the sender only knows an address. A member ignores messages to another member. */
  readonly to: NodeId
  readonly piggybacks: readonly Piggyback[]
}
export interface Ping extends MessageBase {
  readonly kind: 'ping'
  readonly sequence: number
}
/** The response to a ping, or to a ping request whose target has acked. */
export interface Ack extends MessageBase {
  readonly kind: 'ack'
  readonly sequence: number
}
/**
 * Asks the receiver to ping `target`, because the sender got no ack. The receiver uses the address that it knows, so no sender
 * can direct it to another one.
 */
export interface PingRequest extends MessageBase {
  readonly kind: 'pingRequest'
  readonly sequence: number
  readonly target: NodeId
}
/** The target of a ping request did not ack either. It shows the requester that its own network works. */
export interface Nack extends MessageBase {
  readonly kind: 'nack'
  readonly sequence: number
}
/**
 * Anti-entropy: the sender's digests of the members with ids in [first, end). `end` is `noNode` when there is no upper bound.
 * The receiver responds with the differences, or not at all if there are none and the checksums match.
 */
export interface Compare extends MessageBase {
  readonly kind: 'compare'
  readonly first: NodeId
  readonly end: NodeId
  readonly digests: readonly Digest[]
  /** Checksum of the standings of all members, so that a difference anywhere is noticed at once. */
  readonly checksum: number
}
/** The states that the receiver lacks, and a request for those that the sender lacks. */
export interface Update extends MessageBase {
  readonly kind: 'update'
  readonly states: readonly MemberState[]
  /** The sender's own knowledge of members about which the receiver knows more. */
  readonly wanted: readonly Digest[]
  /** There are more differences: compare again from this id on. `noNode` when there are none. */
  readonly next: NodeId
}
export type Message = Ping | Ack | PingRequest | Nack | Compare | Update

// ---- outputs -----------------------------------------------------------------------------------------------

/**
 * A change in this member's view. The last two are about this member itself, which is silent from then on:
 * - `removed` with its own id: the cluster has removed it for good. It can only come back with a new identity.
 * - `replaced`: there is a later generation of it, which is another process, or an earlier start whose clock was ahead.
 */
export interface GossipEvent {
  readonly kind:
    | 'joined'
    | 'restarted'
    | 'suspected'
    | 'recovered'
    | 'failed'
    | 'left'
    | 'removed'
    | 'entriesChanged'
    | 'replaced'
  readonly id: NodeId
  /** The generation that the event is about. */
  readonly generation: number
}

export interface OutgoingMessage {
  readonly address: string
  readonly message: Message
}

/** The effects of an input, which the caller carries out. */
export interface GossipOutput {
  readonly messages: readonly OutgoingMessage[]
  readonly events: readonly GossipEvent[]
  /**
   * When to call `tick`; it replaces the deadline of the output before. Infinity: never again. A `tick` does all that is due,
   * so the deadline after it is later.
   */
  readonly deadlineMs: number
}

// ---- the member --------------------------------------------------------------------------------------------

/**
 * The split-brain rule. It selects the side of a network partition that stays active:
 * - `keep-all`: every side.
 * - `keep-majority`: the side with more than half of the members; of two halves, the one with the oldest member.
 * - `keep-oldest`: the side with the oldest member, unless that member is alone there and others are left.
 */
export type SplitRule = 'keep-all' | 'keep-majority' | 'keep-oldest'

export interface GossipTimings {
  /** One member is pinged in each period. */
  readonly periodMs: number
  /** Time for an ack before indirect probes start. Less than half a period. */
  readonly pingTimeoutMs: number
  /** Time between two anti-entropy exchanges. */
  readonly compareMs: number
  /**
   * How long members that failed, left or were removed are remembered. It is more than twice the longest pause of a
   * member that comes back with its old view.
   */
  readonly forgetMs: number
}

/** The timings for members in one region. Between distant ones, `pingTimeoutMs` must be longer than a ping and its ack take. */
export const defaultTimings: GossipTimings = {
  periodMs: 1000,
  pingTimeoutMs: 300,
  compareMs: 2000,
  forgetMs: 24 * 60 * 60 * 1000,
}

export interface GossipOptions {
  readonly cluster: ClusterId
  /** The id of this member. It belongs to the data directory, so a member that lost its data has a new one. */
  readonly id: NodeId
  /**
   * Greater than at any earlier start: the wall clock at the start in milliseconds, or the last generation + 1 when that
   * is more. The smallest generation is the oldest member, so clocks decide which one that is, but not whether all agree.
   */
  readonly generation: number
  /** Where others reach this member, 1 to 200 bytes. */
  readonly address: string
  /** Addresses of any members. The own one may be among them. */
  readonly seeds: readonly string[]
  readonly splitRule: SplitRule
  /** Whether a member counts for the split rule, and may coordinate. Default: all. */
  readonly isCounted?: ((id: NodeId) => boolean) | undefined
  readonly timings: GossipTimings
  /** The most members that are known at a time, including those that have ended. */
  readonly membersMax: number
  readonly random: SeededRandom
}

export interface MemberView {
  readonly id: NodeId
  readonly generation: number
  readonly incarnation: number
  readonly status: MemberStatus
  readonly address: string
  /** When it got this status, by the clock of this member. */
  readonly sinceMs: number
  /** How unlikely the present silence is: 1 means one in ten, 8 one in a hundred million. 0 for this member itself. */
  readonly phi: number
  readonly entries: ReadonlyMap<string, Uint8Array>
}

/**
 * One member. Every input returns what the caller has to do. `nowMs` comes from a monotonic clock; a time before the last
 * one counts as the last one.
 */
export interface Gossip {
  /** Does what is due. Call it once after the creation, and then at each deadline. */
  tick(nowMs: number): GossipOutput
  receive(message: Message, nowMs: number): GossipOutput
  /**
   * Changes an entry of this member. An empty value stays an entry, because others must learn of it.
   * Errors: `invalid-argument` for a key or value beyond the limits of the format, or too many keys.
   */
  setEntry(key: string, value: Uint8Array, nowMs: number): GossipOutput
  /** Sends the entries of this member to the others at once. Without it, a change takes several periods to reach all. */
  push(nowMs: number): GossipOutput
  /** Announces that this member leaves. Continue with `tick` and `receive` for a few periods, so that all learn of it. */
  leave(nowMs: number): GossipOutput
  /** Removes another member for good. Its identity cannot come back. Errors: `member-not-found`. */
  remove(id: NodeId, nowMs: number): GossipOutput
  /** All known members in the order of their ids, also this one and those that ended. */
  members(nowMs: number): MemberView[]
  /** The oldest member that is alive in this view. `noNode` while alone at the start, or when the split rule stops this side. */
  readonly coordinator: NodeId
  /** Whether the split rule keeps this side active. */
  readonly goesOn: boolean
  /**
   * Lifeguard's local health multiplier, from 0 (healthy) to 8: this member stretches its timeouts because it seems to be the
   * slow one.
   */
  readonly slowness: number
}
