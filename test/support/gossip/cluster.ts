import { assert, type NodeId, present, SeededRandom } from '../../../src/base/util/index.ts'
import { decodeMessage, encodeMessage } from '../../../src/cluster/swim/codec.ts'
import {
  defaultTimings,
  type Gossip,
  type GossipEvent,
  type GossipOptions,
  type GossipOutput,
  type GossipTimings,
  type Message,
  type SplitRule,
} from '../../../src/cluster/swim/contract.ts'
import { type Core, createCore } from '../../../src/cluster/swim/core.ts'
import { gossipFromCore } from '../../../src/cluster/swim/gossip.ts'

export const periodMs: number = defaultTimings.periodMs
export const testTimings: GossipTimings = { ...defaultTimings, forgetMs: 600_000 }

/** A member with the process that runs it now, if any. */
export interface TestMember {
  id: NodeId
  address: string
  generation: number
  core: Core
  gossip: Gossip
  isRunning: boolean
  isPaused: boolean
  /** Inputs that wait for the end of a pause. */
  readonly waiting: Message[]
  deadlineMs: number
  sentMessages: number
  sentBytes: number
}

export interface SeenEvent extends GossipEvent {
  readonly atMs: number
  /** The member in whose view it happened. */
  readonly by: NodeId
}

export interface NetworkFaults {
  loss: number
  duplicates: number
  delayMinMs: number
  delayMaxMs: number
}

interface Due {
  readonly atMs: number
  readonly order: number
  /** A message to an address, or undefined for a tick. */
  readonly message: Message | undefined
  readonly to: string
}

/** Encoding takes half of the time of a run, so only every so many messages pass through their bytes. */
const encodedInterval = 8

/** Members on a simulated network, in simulated time. */
export class TestCluster {
  nowMs = 1_000_000
  readonly random: SeededRandom
  readonly members: Map<NodeId, TestMember> = new Map()
  readonly events: SeenEvent[] = []
  readonly faults: NetworkFaults = { loss: 0, duplicates: 0, delayMinMs: 1, delayMaxMs: 5 }
  /** Directed links `from>to` that deliver nothing. */
  readonly cuts: Set<string> = new Set()
  seeds: readonly string[] = ['m1', 'm2', 'm3']
  splitRule: SplitRule = 'keep-all'
  timings: GossipTimings = testTimings
  membersMax = 1000
  /** Encodes every message, so that `sentBytes` is complete. */
  countsBytes = false
  #sentCount = 0
  readonly #queue = new DueQueue()

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
  }

  get running(): TestMember[] {
    return [...this.members.values()].filter((member) => member.isRunning)
  }

  member(id: NodeId | number): TestMember {
    return present(this.members.get(BigInt(id)), `member ${id} exists`)
  }

  /** Starts a member, also again. It forgets everything that is not in its data directory: its id. */
  start(id: NodeId | number, address = `m${id}`): TestMember {
    const known = this.members.get(BigInt(id))
    assert(known?.isRunning !== true, `member ${id} does not run`)
    const options: GossipOptions = {
      cluster: 7n,
      id: BigInt(id),
      generation: this.nowMs,
      address,
      seeds: this.seeds,
      splitRule: this.splitRule,
      timings: this.timings,
      membersMax: this.membersMax,
      random: this.random.fork(),
    }
    const core = createCore(options, this.nowMs)
    const member: TestMember = {
      id: options.id,
      address,
      generation: options.generation,
      core,
      gossip: gossipFromCore(core),
      isRunning: true,
      isPaused: false,
      waiting: [],
      deadlineMs: 0,
      sentMessages: 0,
      sentBytes: 0,
    }
    this.members.set(options.id, member)
    this.do(member, (gossip) => gossip.tick(this.nowMs))
    return member
  }

  /** Starts members 1 to `count`, a few milliseconds apart. */
  startAll(count: number): void {
    for (let id = 1; id <= count; id++) {
      this.start(id)
      this.pass(7)
    }
  }

  kill(id: NodeId | number): void {
    this.member(id).isRunning = false
  }

  pause(id: NodeId | number): void {
    this.member(id).isPaused = true
  }

  resume(id: NodeId | number): void {
    const member = this.member(id)
    if (!member.isPaused) return
    member.isPaused = false
    if (!member.isRunning) return
    // Timers and sockets wake up in any order.
    const isTickFirst = this.random.chance(0.5)
    if (isTickFirst) this.do(member, (gossip) => gossip.tick(this.nowMs))
    for (const message of member.waiting.splice(0))
      this.do(member, (gossip) => gossip.receive(message, this.nowMs))
    if (!isTickFirst) this.do(member, (gossip) => gossip.tick(this.nowMs))
  }

  /** No message passes between the two groups, in either direction. */
  split(left: readonly (NodeId | number)[], right: readonly (NodeId | number)[]): void {
    for (const a of left) for (const b of right) this.cuts.add(`${a}>${b}`).add(`${b}>${a}`)
  }

  /** Gives the member an input and carries out what it wants. */
  do(member: TestMember, input: (gossip: Gossip) => GossipOutput): void {
    const output = input(member.gossip)
    for (const event of output.events) this.events.push({ ...event, atMs: this.nowMs, by: member.id })
    // It was removed or replaced, so its process ends.
    if (output.deadlineMs === Number.POSITIVE_INFINITY) member.isRunning = false
    for (const { address, message } of output.messages) this.#send(member, address, message)
    if (output.deadlineMs === member.deadlineMs) return
    member.deadlineMs = output.deadlineMs
    if (member.isRunning) this.#queue.add(output.deadlineMs, member.address, undefined)
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms
    for (let due = this.#queue.take(endMs); due !== undefined; due = this.#queue.take(endMs)) {
      this.nowMs = due.atMs
      this.#deliver(due)
    }
    this.nowMs = endMs
  }

  /** Lets time pass until the condition holds. Returns the time that it took; fails after `withinMs`. */
  until(what: string, withinMs: number, holds: () => boolean): number {
    const startMs = this.nowMs
    while (!holds()) {
      if (this.nowMs - startMs >= withinMs) throw new Error(`not within ${withinMs} ms: ${what}`)
      this.pass(250)
    }
    return this.nowMs - startMs
  }

  #send(from: TestMember, address: string, message: Message): void {
    from.sentMessages++
    let received = message
    if (this.countsBytes || this.#sentCount++ % encodedInterval === 0) {
      const bytes = encodeMessage(message)
      from.sentBytes += bytes.length
      received = decodeMessage(bytes)
    }
    const { loss, duplicates, delayMinMs, delayMaxMs } = this.faults
    const copies = this.random.chance(duplicates) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      if (this.random.chance(loss)) continue
      const delayMs = this.random.between(delayMinMs, delayMaxMs + 1)
      this.#queue.add(this.nowMs + delayMs, address, received)
    }
  }

  #deliver({ message, to, atMs }: Due): void {
    const member = this.#at(to)
    if (member === undefined) return
    if (message === undefined) {
      if (member.deadlineMs !== atMs || member.isPaused) return
      this.do(member, (gossip) => gossip.tick(this.nowMs))
      assert(member.deadlineMs > this.nowMs, 'a tick leaves nothing due')
    } else if (this.cuts.has(`${message.from.id}>${member.id}`)) return
    else if (member.isPaused) member.waiting.push(message)
    else this.do(member, (gossip) => gossip.receive(message, this.nowMs))
  }

  #at(address: string): TestMember | undefined {
    for (const member of this.members.values())
      if (member.isRunning && member.address === address) return member
    return undefined
  }
}

/** A binary heap; of two things due at the same time, the earlier one added comes first. */
class DueQueue {
  readonly #heap: Due[] = []
  #order = 0

  add(atMs: number, to: string, message: Message | undefined): void {
    const due: Due = { atMs, order: this.#order++, message, to }
    const heap = this.#heap
    let at = heap.length
    heap.push(due)
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (isBefore(heap[parent] as Due, due)) break
      heap[at] = heap[parent] as Due
      at = parent
    }
    heap[at] = due
  }

  /** The first one that is due until `endMs`. */
  take(endMs: number): Due | undefined {
    const heap = this.#heap
    const first = heap[0]
    if (first === undefined || first.atMs > endMs) return undefined
    const last = heap.pop() as Due
    if (heap.length === 0) return first
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Due, heap[child] as Due)) child++
      if (isBefore(last, heap[child] as Due)) break
      heap[at] = heap[child] as Due
      at = child
    }
    heap[at] = last
    return first
  }
}

function isBefore(left: Due, right: Due): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.order < right.order)
}

// ---- what all should agree on ------------------------------------------------------------------------------

/** The differences between the view of `member` and the truth: who runs and who does not. Empty when it is right. */
export function mistakesOf(cluster: TestCluster, member: TestMember): string[] {
  const mistakes: string[] = []
  for (const other of cluster.members.values()) {
    const known = member.core.members.get(other.id)?.record
    if (other.isRunning) {
      if (known?.status !== 'alive') mistakes.push(`${other.id} runs and is ${known?.status ?? 'unknown'}`)
      else if (known.generation !== other.generation) mistakes.push(`${other.id} has restarted`)
    } else if (known?.status === 'alive' || known?.status === 'suspected') {
      mistakes.push(`${other.id} is down and ${known.status}`)
    }
  }
  return mistakes
}

export function allAreRight(cluster: TestCluster): boolean {
  return cluster.running.every((member) => mistakesOf(cluster, member).length === 0)
}
