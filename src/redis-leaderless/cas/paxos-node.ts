import {
  type BackoffPolicy,
  backoffMs,
  type Logger,
  sleep,
  type Time,
  type Timer,
} from '../../base/io/index.ts'
import { assert, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import { boundsOf } from '../../redis/clocks/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import {
  type Ballot,
  isMajority,
  outcomeOf,
  type Prepared,
  Proposer,
  type Reply as ProposerReply,
  type SlotRequest,
  survey,
  type Updates,
} from '../paxos/index.ts'
import type { SlotReplicas } from '../ring/index.ts'
import { acceptedSlots, Bootstrap, registerNow } from './bootstrap.ts'
import type { CasRequest, LocalReplica, Members } from './contract.ts'
import { DiskCheck, encodeKnown } from './disk-check.ts'
import {
  decodeResponse,
  decodeRpc,
  encodeResponse,
  encodeRpc,
  type Rpc,
  type RpcResponse,
} from './rpc-codec.ts'
import { runInTurns } from './speculation-turns.ts'
import { areEqual, joinUpdates, type SpeculativeRun, sizeOf, speculate } from './speculative-run.ts'

export interface PaxosNodeOptions {
  readonly local: LocalReplica
  readonly members: Members
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
  /** How far the clocks of two nodes may differ. The response of a node with a larger skew is ignored. */
  readonly clockErrorMsMax: number
  /** A request that is not decided by then gets an error. */
  readonly timeoutMs: number
}

/** The most requests of one slot that can wait while others are decided. */
const waitingCountMax = 10_000
/** The limits of one proposal's batch of requests. */
const batchCountMax = 128
const batchBytesMax = 256 * 1024
/** The requests of a batch share the last of their deadlines, which differ by at most this. */
const batchMsMax = 1_000
/** Each node stores a proposal in one entry of its log. */
const proposalBytesMax = 6 * 1024 * 1024
/** The most bytes that RPCs may hold while their responses wait for the disk. */
const heldBytesMax = 64 * 1024 * 1024
const rpcBytes = 1_000
/** A node that has not responded by then counts as silent, and no commit waits for it until it responds again. */
const silenceMs = 1_000
/** Older RPCs are refused, because an old commit could bring back a value whose tombstone was collected since. */
const rpcAgeMsMax = 30_000
/** An acceptor finishes a proposal that its proposer has not committed, after up to twice this time. */
const unfinishedMsMax = 2_000
const sweepEveryMs = 30_000
/** An attempt waits up to this long for the open round of another proposer, which it would only preempt. */
const yieldMsMax = 100
const yieldLookMs = 2
/** Optional requests give up after this many attempts without a majority. */
const optionalTriesMax = 2
const retries: BackoffPolicy = { firstMs: 8, maxMs: 250, jitter: { min: 0, max: 1 } }

const problems = {
  quorum: { error: 'NOQUORUM No majority of the members answers. Nothing was changed.' },
  contention: { error: 'CONTENTION Others kept changing keys of this slot. Nothing was changed.' },
  unknown: { error: 'OUTCOMEUNKNOWN The request was done or not: no majority has confirmed it in time.' },
  overload: { error: 'OVERLOADED Too many requests wait for keys of this slot. Nothing was changed.' },
  size: { error: 'TOOLARGE The request changes too much at once. Nothing was changed.' },
  failure: {
    error: 'ERR The request has failed, and changed nothing. The log of the member has the cause.',
  },
} as const

type Problem = keyof typeof problems

/** Whether this reply of `PaxosNode.run` says that Paxos cannot decide the request now, and has changed nothing. */
export function isUndecided(reply: Reply): boolean {
  return reply === problems.quorum || reply === problems.size
}

interface Waiting {
  readonly request: CasRequest
  readonly endMs: number
  readonly resolve: (reply: Reply) => void
}

/** The acceptors of a slot. */
interface SlotVoters extends SlotReplicas {
  readonly epoch: number
}

/** An attempt whose updates were sent. */
interface Sent {
  readonly ballot: Ballot
  readonly replies: readonly Reply[]
}

/** The proposer of this node, and the RPC handler of its acceptors. */
export class PaxosNode {
  readonly #options: PaxosNodeOptions
  readonly #proposer: number
  readonly #bootstrap: Bootstrap
  readonly #diskCheck: DiskCheck
  /** The highest ballot counter that this process has seen. */
  #counter = 0
  /** The requests that wait, by slot. A slot has an entry as long as requests for it are being decided. */
  readonly #slots = new Map<number, Waiting[]>()
  readonly #silent = new Set<NodeId>()
  /** For each slot in which another proposer has a round open, when this node got the round's prepare. */
  readonly #foreignRounds = new Map<number, { readonly beganMs: number }>()
  #heldBytes = 0
  /** The timers of `#finishLater`, by slot. Each was started for a proposal that was accepted here but not committed. */
  readonly #unfinished = new Map<number, Timer>()
  #nextSweepMs = Number.NEGATIVE_INFINITY
  /** The last epoch for which `finishEarlierRounds` has found that no round of an earlier epoch is open. */
  #finishedEpoch: number | undefined
  #finishing: Promise<Reply> | undefined
  #isStopped = false

  constructor(options: PaxosNodeOptions) {
    this.#options = options
    this.#proposer = 1 + Math.floor(options.random() * (Number.MAX_SAFE_INTEGER - 1))
    this.#bootstrap = new Bootstrap({ ...options, failed: (error) => this.#logFailure(error) })
    void this.#bootstrap.run()
    this.#diskCheck = new DiskCheck({ ...options, found: () => this.#isOldCopy() })
    this.#diskCheck.run().catch((error: unknown) => this.#logFailure(error))
  }

  #isOldCopy(): void {
    const cause =
      'this member was started from an old copy of its disk: it copies from the others what it lacks'
    this.#options.logger.log('warn', 'old-copy-of-disk', { cause })
    void this.#bootstrap.restart()
  }

  /** Messages for operators, each with its remedy. */
  get problems(): readonly string[] {
    return this.#bootstrap.problems
  }

  /** Whether the acceptors of this node vote. */
  get isVoting(): boolean {
    return this.#options.local.acceptors.isBootstrapped && this.#diskCheck.hasResponse
  }

  /** False for a new node, until it has copied the slots that it serves. */
  get hasData(): boolean {
    return this.#bootstrap.hasData
  }

  /** During a rebalance, whether this node has copied the accepted proposals of its slots from all others. */
  get hasTakenOver(): boolean {
    return this.#bootstrap.hasHeardAll
  }

  /** Restarts the bootstrap if needed, and finishes open rounds. Call it periodically, and when the placement has changed. */
  followCluster(): void {
    void this.#bootstrap.run()
    if (this.#options.members.cluster().ids.length < 2) void this.finishEarlierRounds()
    else if (this.#nowMs >= this.#nextSweepMs) this.#sweep()
  }

  /** Finds the proposals that are still open because this node has restarted, or has found no majority for them. */
  #sweep(): void {
    const { local, members } = this.#options
    this.#nextSweepMs = this.#nowMs + sweepEveryMs
    for (const slot of local.acceptors.openSlots)
      if (this.#votersOf(slot).all.includes(members.self)) this.#finishLater(slot)
  }

  /**
   * Finishes the rounds that are still open from the time when this node had peers, which its local runs would miss. Only the
   * last member needs it. Returns undefined if there are none. The promise resolves with null, or with one of `problems`.
   */
  finishEarlierRounds(): Promise<Reply> | undefined {
    const { members, local } = this.#options
    const { epoch } = members.cluster()
    if (this.#finishedEpoch === epoch || this.#finishing !== undefined) return this.#finishing
    const slots = new Set([...this.#slots.keys(), ...local.acceptors.openSlots])
    if (slots.size === 0) this.#finishedEpoch = epoch
    else {
      this.#finishing = this.#finishAll([...slots]).then((problem) => {
        this.#finishing = undefined
        if (problem === null) this.#finishedEpoch = epoch
        return problem === problems.unknown ? problems.quorum : problem
      })
    }
    return this.#finishing
  }

  /** Commits the proposals that are only accepted here. Resolves with false if one of them found no majority. */
  async finishOpen(): Promise<boolean> {
    return (await this.#finishAll(this.#options.local.acceptors.openSlots)) === null
  }

  /** Resolves with the reply of the request, or with one of `problems`. */
  run(request: CasRequest): Promise<Reply> {
    const slot = slotOf(request.keys[0] ?? '')
    assert(
      request.keys.every((key) => slotOf(key) === slot),
      'all keys are in one slot',
    )
    return this.#enqueue(slot, request)
  }

  #enqueue(slot: number, request: CasRequest): Promise<Reply> {
    return new Promise((resolve) => {
      const waiting = { request, endMs: this.#nowMs + this.#options.timeoutMs, resolve }
      const others = this.#slots.get(slot)
      if (others === undefined) {
        this.#slots.set(slot, [waiting])
        void this.#decideAll(slot)
      } else if (others.length < waitingCountMax) others.push(waiting)
      else resolve(problems.overload)
    })
  }

  /** Handles the RPC of any node, this one included. Its errors are QuorateErrors. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    try {
      return await this.#handle(bytes)
    } catch (error) {
      if (isQuorateError(error)) throw error
      // The error must not stop the node: the same request goes to all replicas, and would crash them all.
      this.#logFailure(error)
      throw new QuorateError('outcome-unknown', 'a Paxos request has failed')
    }
  }

  async #handle(bytes: Uint8Array): Promise<Uint8Array> {
    const { local, members, time } = this.#options
    const { request, keys, wallMs, epoch } = decodeRpc(bytes)
    if (request.kind === 'known') return encodeKnown(local.identity.latestOf(request.actor))
    if (Math.abs(time.wallMs() - wallMs) > rpcAgeMsMax) {
      throw new QuorateError('timeout', 'a Paxos request is too old, or a clock is wrong')
    }
    // Majorities of different memberships need not overlap.
    if (epoch !== members.cluster().epoch) throw new QuorateError('conflict', 'the members have changed')
    if (this.#heldBytes > heldBytesMax) throw new QuorateError('overloaded', 'the disk is too slow, or full')
    if (request.kind === 'copy') {
      const slots = acceptedSlots(local, members, request)
      await this.#durable(slots.length)
      return slots
    }
    if (!this.isVoting) {
      throw new QuorateError('conflict', 'this member may not know what it has accepted before')
    }
    const reply =
      request.kind === 'read'
        ? ({ kind: 'promised', ...local.acceptors.of(request.slot) } as const)
        : local.handleProposer(request)
    if (request.kind === 'accept') this.#finishLater(request.slot)
    if (request.kind === 'commit') this.#foreignRounds.delete(request.slot)
    if (request.kind === 'prepare' && reply.kind === 'promised' && request.ballot.proposer !== this.#proposer)
      this.#foreignRounds.set(request.slot, { beganMs: this.#nowMs })
    const found = keys.flatMap((key) => [...local.data.updatesOfKey(key)])
    const response = { reply: withCurrentRegisters(reply, local.data), found }
    await this.#durable(bytes.length + rpcBytes)
    return encodeResponse({ ...response, wallMs: time.wallMs() })
  }

  /**
   * Waits for the disk, because no response may depend on a change that a crash could undo. The caller holds `heldBytes`
   * meanwhile.
   */
  async #durable(heldBytes: number): Promise<void> {
    this.#heldBytes += heldBytes
    try {
      await this.#options.local.durable()
    } finally {
      this.#heldBytes -= heldBytes
    }
  }

  /** Stops the background work. Chosen proposals stay valid. */
  stop(): void {
    this.#isStopped = true
    this.#bootstrap.stop()
    this.#diskCheck.stop()
    for (const timer of this.#unfinished.values()) timer.cancel()
  }

  /**
   * Commits the slot's proposal after a delay if it is still open then. Its proposer may be gone, and then only the acceptors
   * know it.
   */
  #finishLater(slot: number): void {
    if (this.#isStopped || this.#unfinished.has(slot)) return
    const { local, random, time } = this.#options
    const { last } = local.acceptors.of(slot)
    const finish = (): void => {
      this.#unfinished.delete(slot)
      const now = local.acceptors.of(slot)
      if (now.isCommitted) return
      if (now.last === last) void this.#finish(slot)
      else this.#finishLater(slot)
    }
    this.#unfinished.set(slot, time.startTimer(unfinishedMsMax * (1 + random()), finish))
  }

  /** Finishes the open proposals of the slots. Resolves with the first problem, or with null. */
  async #finishAll(slots: readonly number[]): Promise<Reply> {
    const replies = await Promise.all(slots.map((slot) => this.#finish(slot)))
    return replies.find((reply) => reply !== null) ?? null
  }

  /** Commits the slot's open proposal, by queueing a request that changes nothing behind the waiting ones. */
  async #finish(slot: number): Promise<Reply> {
    const [update] = this.#options.local.acceptors.of(slot).last?.value ?? []
    if (update === undefined && !this.#slots.has(slot)) return null
    return this.#enqueue(slot, { keys: update ? [update.key] : [], isRead: false, size: 0, run: () => null })
  }

  async #decideAll(slot: number): Promise<void> {
    const waiting = this.#slots.get(slot) ?? []
    while (waiting.length > 0) await this.#decideBatch(slot, takeBatch(waiting))
    this.#slots.delete(slot)
  }

  async #decideBatch(slot: number, batch: readonly Waiting[]): Promise<void> {
    const sent: Sent[] = []
    let replies: readonly Reply[] | Problem
    try {
      replies = await this.#decide(slot, batch, sent)
    } catch (error) {
      if (sent.length === 0 && batch.length > 1) {
        // One of the requests has thrown before anything was sent, so each is decided alone.
        for (const one of batch) await this.#decideBatch(slot, [one])
        return
      }
      this.#logFailure(error)
      replies = sent.length === 0 ? 'failure' : 'unknown'
    }
    for (const [at, { resolve, request }] of batch.entries()) {
      if (typeof replies !== 'string') resolve(replies[at] as Reply)
      else resolve(problems[replies === 'unknown' && request.isRead ? 'quorum' : replies])
    }
  }

  #logFailure(error: unknown): void {
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#options.logger.log('error', 'agreement-failed', { cause })
  }

  /** Returns the replies, or the reason why there are none. It adds each attempt that may take effect to `sent`. */
  async #decide(slot: number, batch: readonly Waiting[], sent: Sent[]): Promise<readonly Reply[] | Problem> {
    const requests = batch.map(({ request }) => request)
    const endMs = Math.max(...batch.map((one) => one.endMs))
    const mayRead = requests.every(({ isRead, mayOnlyRead }) => isRead || mayOnlyRead)
    const read = mayRead ? await this.#read(slot, requests, endMs) : undefined
    if (read !== undefined) return read
    let problem: Problem = 'quorum'
    let missesLeft = requests.every(({ isOptional }) => isOptional)
      ? optionalTriesMax
      : Number.POSITIVE_INFINITY
    for (let tries = 1; this.#nowMs < endMs; tries++) {
      await this.#yieldToOthers(slot)
      // Of the proposers that begin together, the one that has lost most often wins.
      const promised = this.#options.local.acceptors.of(slot).promised.counter
      this.#counter = Math.max(this.#counter + 1, promised + tries)
      const result = await this.#attempt(slot, requests, sent, endMs)
      if (typeof result !== 'string') return result
      problem = result
      if (problem === 'unknown' || problem === 'size') break
      if (problem === 'quorum' && --missesLeft <= 0 && sent.length === 0) break
      if (problem === 'contention' && this.#isForeignRoundOpen(slot)) continue
      const pauseMs = backoffMs(retries, tries - 1, this.#options.random())
      await sleep(this.#options.time, Math.min(pauseMs, Math.max(0, endMs - this.#nowMs)))
    }
    return sent.length === 0 ? problem : 'unknown'
  }

  /** Waits for the end of the round that another proposer has open now, and for no later one. */
  async #yieldToOthers(slot: number): Promise<void> {
    const endMs = this.#nowMs + yieldMsMax
    const { last } = this.#options.local.acceptors.of(slot)
    const isDecided = (): boolean => {
      const now = this.#options.local.acceptors.of(slot)
      return now.isCommitted && now.last !== last
    }
    while (this.#isForeignRoundOpen(slot) && !isDecided() && this.#nowMs < endMs)
      await sleep(this.#options.time, yieldLookMs)
  }

  /**
   * Whether another proposer may have a round open. That expires, because a round that changes nothing ends without a message.
   */
  #isForeignRoundOpen(slot: number): boolean {
    const round = this.#foreignRounds.get(slot)
    return round !== undefined && this.#nowMs < round.beganMs + yieldMsMax
  }

  /**
   * Tries to answer without a ballot. Returns undefined if the first majority to respond does not agree, or if a request writes.
   */
  async #read(
    slot: number,
    requests: readonly CasRequest[],
    endMs: number,
  ): Promise<readonly Reply[] | undefined> {
    const voters = this.#votersOf(slot)
    const responses = new Map<NodeId, RpcResponse>()
    const rpc = { request: { kind: 'read', slot }, keys: keysOf(requests) } as const
    const isComplete = await this.#broadcast(
      voters,
      rpc,
      endMs,
      (member, response) => isMajority(voters.sets, responses.set(member, response)) || undefined,
    )
    if (isComplete === undefined) return undefined
    const known = [...responses.values()].flatMap((response) =>
      response.reply.kind === 'promised' ? [{ ...response.reply, found: response }] : [],
    )
    const prepared = survey(known)
    const run = this.#isSettled(prepared) ? await this.#speculate(requests, prepared) : undefined
    return run?.updates.length === 0 || requests.every(({ isRead }) => isRead) ? run?.replies : undefined
  }

  async #attempt(
    slot: number,
    requests: readonly CasRequest[],
    sent: Sent[],
    endMs: number,
  ): Promise<readonly Reply[] | Problem> {
    const voters = this.#votersOf(slot)
    const ballot = { counter: this.#counter, proposer: this.#proposer }
    const proposer = new Proposer<Updates, RpcResponse>(ballot, voters.sets)
    const send = (request: SlotRequest, keys: readonly string[]) =>
      this.#broadcast(voters, { request, keys }, endMs, (member, response) => {
        const step = proposer.receive(member, response.reply, response)
        if (step.kind === 'beaten') this.#counter = Math.max(this.#counter, step.above.counter)
        return step.kind === 'wait' ? undefined : step
      })

    const prepared = await send({ kind: 'prepare', slot, ballot }, keysOf(requests))
    if (prepared?.kind !== 'prepared') return prepared === undefined ? 'quorum' : 'contention'
    const outcomes = sent.map((attempt) => outcomeOf(attempt.ballot, prepared.last))
    const made = sent[outcomes.indexOf('made')]
    if (made === undefined && outcomes.includes('unknown')) return 'unknown'
    const run =
      made === undefined
        ? await this.#speculate(requests, prepared)
        : { ...made, updates: [], hasNewKey: true, isEarly: false }
    if (run.isEarly) return 'contention'
    // A run without updates needs no proposal, unless an earlier attempt was sent: without a new one, that could still be chosen.
    if (sent.length === 0 && run.updates.length === 0 && this.#isSettled(prepared)) return run.replies
    if (sizeOf(run.updates) > proposalBytesMax) return 'size'
    const all = joinUpdates(prepared.open ?? [], run.updates)
    // If both together are too large, the open proposal goes first, and the requests run again.
    const isOnlyOpen = sizeOf(all) > proposalBytesMax
    const { proposal } = proposer.propose(isOnlyOpen ? (prepared.open ?? []) : all)
    if (!isOnlyOpen) sent.push({ ballot, replies: run.replies })
    const chosen = await send({ kind: 'accept', slot, proposal }, [])
    if (chosen?.kind !== 'chosen') return chosen === undefined ? 'quorum' : 'contention'
    // The commit is skipped after the deadline: after so long a pause, others commit the proposal.
    const isForAll = run.hasNewKey || requests.some(({ isOptional }) => isOptional)
    if (this.#nowMs < endMs) await this.#commit(voters, { kind: 'commit', slot, proposal }, isForAll)
    return isOnlyOpen ? 'contention' : run.replies
  }

  /**
   * Sends the commit, and resolves when every later request will see the updates. Usually a majority is enough. With `isForAll`
   * it waits for all nodes that are not silent. That is for ordinary keys and for a key that has just become linearizable,
   * because a node that has not heard of the change would use them without Paxos.
   */
  async #commit(
    voters: SlotVoters,
    request: Extract<SlotRequest, { proposal: unknown }>,
    isForAll: boolean,
  ): Promise<void> {
    const awaited = voters.all.filter((member) => !this.#silent.has(member))
    const done = new Set<NodeId>()
    const committed = this.#broadcast(voters, { request, keys: [] }, this.#nowMs + silenceMs, (member) => {
      done.add(member)
      return (isForAll ? awaited.every((one) => done.has(one)) : isMajority(voters.sets, done)) || undefined
    })
    // Anti-entropy takes the updates to the nodes that are down.
    this.#options.local.send(request.proposal.value)
    await committed
  }

  #votersOf(slot: number): SlotVoters {
    const { replicas, epoch } = this.#options.members.cluster()
    return { ...replicas.of(slot), epoch }
  }

  #speculate(
    requests: readonly CasRequest[],
    { found, open }: Prepared<Updates, RpcResponse>,
  ): Promise<SpeculativeRun> {
    const { local, clockErrorMsMax, random, time } = this.#options
    const own = keysOf(requests).flatMap((key) => [...local.data.updatesOfKey(key)])
    const clocks = [time.wallMs(), ...found.map(({ wallMs }) => wallMs)]
    const steps = speculate(requests, [own, ...found.map((response) => response.found), open ?? []], {
      time: boundsOf(clocks, clockErrorMsMax),
      stringSizeMax: local.stringSizeMax,
      random,
    })
    return runInTurns(this.#options.time, steps)
  }

  /** Whether a majority agrees on all that was found, so that a read needs no proposal. */
  #isSettled({ found, open }: Prepared<Updates, RpcResponse>): boolean {
    return open === undefined && areEqual(found.map((response) => response.found))
  }

  /**
   * Sends a request to the acceptors and passes their responses to `take`, until that returns something. Resolves with undefined
   * if it never does.
   */
  #broadcast<T>(
    { all, epoch }: SlotVoters,
    rpc: Omit<Rpc, 'wallMs' | 'epoch'>,
    endMs: number,
    take: (member: NodeId, response: RpcResponse) => T | undefined,
  ): Promise<T | undefined> {
    const bytes = encodeRpc({ ...rpc, epoch, wallMs: this.#options.time.wallMs() })
    const timeoutMs = Math.max(1, Math.min(silenceMs, endMs - this.#nowMs))
    return new Promise((resolve, reject) => {
      let [open, isDone] = [all.length, false]
      const finish = (result: T | undefined): void => {
        isDone = true
        timer.cancel()
        resolve(result)
      }
      // The broadcast needs its own timer, because even the local acceptor does not respond while its disk is full.
      const timer = this.#options.time.startTimer(timeoutMs, () => finish(undefined))
      for (const member of all) {
        const taken = this.#call(member, bytes, timeoutMs).then((response) => {
          if (isDone) return
          open--
          const result = response === undefined ? undefined : take(member, response)
          if (result !== undefined || open === 0) finish(result)
        })
        taken.catch(reject)
      }
    })
  }

  /** Returns the response of one acceptor, or undefined if there is none or the acceptor's clock is skewed. */
  async #call(member: NodeId, rpc: Uint8Array, timeoutMs: number): Promise<RpcResponse | undefined> {
    const { members, time, clockErrorMsMax } = this.#options
    const [sentMs, sentWallMs] = [this.#nowMs, time.wallMs()]
    try {
      const pending = member === members.self ? this.handle(rpc) : members.ask(member, rpc, { timeoutMs })
      const response = decodeResponse(await pending)
      this.#silent.delete(member)
      const ahead = response.wallMs - sentWallMs
      const isPlausible = ahead >= -clockErrorMsMax && ahead <= this.#nowMs - sentMs + clockErrorMsMax
      return isPlausible ? response : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#silent.add(member)
      return undefined
    }
  }

  get #nowMs(): number {
    return this.#options.time.monotonicMs()
  }
}

/**
 * Returns the reply to a prepare with the value of a committed proposal replaced by the current state of its registers. If
 * another acceptor lacks the commit, the value is proposed again, and its old state could then undo a delete.
 */
function withCurrentRegisters(
  reply: ProposerReply<Updates>,
  data: LocalReplica['data'],
): ProposerReply<Updates> {
  if (reply.kind !== 'promised' || reply.last === undefined || !reply.isCommitted) return reply
  const value = reply.last.value.flatMap((update) => registerNow(data, update))
  return { ...reply, last: { ...reply.last, value } }
}

/** Takes requests from the start of the list, at least one. */
function takeBatch(waiting: Waiting[]): readonly Waiting[] {
  let [count, size] = [0, 0]
  const lastMs = (waiting[0]?.endMs ?? 0) + batchMsMax
  for (const { request, endMs } of waiting) {
    size += request.size
    if (count > 0 && (count === batchCountMax || size > batchBytesMax || endMs > lastMs)) break
    count++
  }
  return waiting.splice(0, count)
}

function keysOf(requests: readonly CasRequest[]): readonly string[] {
  return [...new Set(requests.flatMap(({ keys }) => keys))]
}
