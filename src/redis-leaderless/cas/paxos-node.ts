import { type Logger, sleep, type Time, type Timer } from '../../base/io/index.ts'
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
  type Answer,
  decodeAnswer,
  decodeQuestion,
  encodeAnswer,
  encodeQuestion,
  type Question,
} from './question.ts'
import { SpeculationTurns } from './speculation-turns.ts'
import { areEqual, joinUpdates, type SpeculativeRun, sizeOf, tryRequests } from './speculative-run.ts'

export interface PaxosNodeOptions {
  readonly copy: LocalReplica
  readonly members: Members
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
  /** How far the clocks of two members may differ. The answer of a member that differs more is ignored. */
  readonly clockErrorMsMax: number
  /** A request without an answer by then gets an error. */
  readonly timeoutMs: number
}

/** Requests of a slot that arrive while others are decided. */
const waitingCountMax = 10_000
/** As many are decided together. */
const togetherCountMax = 128
const togetherBytesMax = 256 * 1024
/** They have the same deadline: the last one. */
const togetherMsMax = 1_000
/** Each member keeps a proposal in one entry of its log. */
const proposalBytesMax = 6 * 1024 * 1024
/** Questions whose answers wait for the disk. */
const heldBytesMax = 64 * 1024 * 1024
const questionBytes = 1_000
/** A member without an answer by then counts as silent, and nobody waits for it until it answers again. */
const silenceMs = 1_000
/** An old commit could bring back what was removed and forgotten since. */
const questionAgeMsMax = 30_000
/** A proposal that nobody has committed by then is finished by somebody else, after up to twice this time. */
const unfinishedMsMax = 2_000
const pauseMsMin = 4
const pauseMsMax = 250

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

interface Waiting {
  readonly request: CasRequest
  readonly endMs: number
  readonly resolve: (reply: Reply) => void
}

/** Who decides about a slot. */
interface SlotVoters extends SlotReplicas {
  readonly epoch: number
}

/** An attempt whose updates were sent. */
interface Sent {
  readonly ballot: Ballot
  readonly replies: readonly Reply[]
}

/** Decides requests together with the other members, and answers their questions. */
export class PaxosNode {
  readonly #options: PaxosNodeOptions
  readonly #turns: SpeculationTurns
  readonly #proposer: number
  readonly #bootstrap: Bootstrap
  readonly #diskCheck: DiskCheck
  /** The highest that this process has seen. */
  #counter = 0
  /** The requests that wait for a slot. The slot is here while some are decided. */
  readonly #slots = new Map<number, Waiting[]>()
  readonly #silent = new Set<NodeId>()
  #heldBytes = 0
  /** For slots with a proposal that was not committed here when they started. */
  readonly #unfinished = new Map<number, Timer>()
  #isStopped = false

  constructor(options: PaxosNodeOptions) {
    this.#options = options
    this.#turns = new SpeculationTurns(options.time)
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

  /** For operators, with the next steps. */
  get problems(): readonly string[] {
    return this.#bootstrap.problems
  }

  /** This member takes part in decisions. */
  get isVoting(): boolean {
    return this.#options.copy.acceptors.isBootstrapped && this.#diskCheck.hasAnswer
  }

  /** False for a new member, until it has copied the slots that it serves. */
  get hasData(): boolean {
    return this.#bootstrap.hasData
  }

  /** While data moves: this member knows what all others had accepted in its slots. */
  get hasTakenOver(): boolean {
    return this.#bootstrap.hasHeardAll
  }

  /** Call it when the members or the placement have changed. */
  followCluster(): void {
    void this.#bootstrap.run()
  }

  /** Finishes what was accepted here and not committed. Resolves with false if a majority was missing for something. */
  async finishOpen(): Promise<boolean> {
    const replies = await Promise.all(
      this.#options.copy.acceptors.openSlots.map((slot) => this.#finish(slot)),
    )
    return replies.every((reply) => reply === null)
  }

  /** Resolves with the reply of the request, or with one of `problems`. */
  run(request: CasRequest): Promise<Reply> {
    const slot = slotOf(request.keys[0] ?? '')
    assert(
      request.keys.every((key) => slotOf(key) === slot),
      'all keys are in one slot',
    )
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

  /** Answers the question of another member, or of this one. Its errors are QuorateErrors. */
  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    try {
      return await this.#answer(bytes)
    } catch (error) {
      if (isQuorateError(error)) throw error
      // The same question goes to all members, and would end them all.
      this.#logFailure(error)
      throw new QuorateError('outcome-unknown', 'a question about keys has failed')
    }
  }

  async #answer(bytes: Uint8Array): Promise<Uint8Array> {
    const { copy, members, time } = this.#options
    const { request, keys, wallMs, epoch } = decodeQuestion(bytes)
    if (request.kind === 'known') return encodeKnown(copy.identity.latestOf(request.actor))
    if (Math.abs(time.wallMs() - wallMs) > questionAgeMsMax) {
      throw new QuorateError('timeout', 'a question about keys is too old, or a clock is wrong')
    }
    // Majorities of different lists need not share a member.
    if (epoch !== members.cluster().epoch) throw new QuorateError('conflict', 'the members have changed')
    if (this.#heldBytes > heldBytesMax) throw new QuorateError('overloaded', 'the disk is too slow, or full')
    if (request.kind === 'copy') {
      const slots = acceptedSlots(copy, members, request)
      await this.#durable(slots.length)
      return slots
    }
    if (!this.isVoting) {
      throw new QuorateError('conflict', 'this member may not know what it has accepted before')
    }
    const reply =
      request.kind === 'read'
        ? ({ kind: 'promised', ...copy.acceptors.of(request.slot) } as const)
        : copy.answerProposer(request)
    if (request.kind === 'accept') this.#finishLater(request.slot)
    const found = keys.flatMap((key) => [...copy.data.updatesOfKey(key)])
    const answer = { reply: withCurrentRegisters(reply, copy.data), found }
    await this.#durable(bytes.length + questionBytes)
    return encodeAnswer({ ...answer, wallMs: time.wallMs() })
  }

  /** Nobody may rely on a change that a crash could undo. The caller holds so many bytes meanwhile. */
  async #durable(heldBytes: number): Promise<void> {
    this.#heldBytes += heldBytes
    try {
      await this.#options.copy.durable()
    } finally {
      this.#heldBytes -= heldBytes
    }
  }

  /** What was decided still counts. */
  stop(): void {
    this.#isStopped = true
    this.#bootstrap.stop()
    this.#diskCheck.stop()
    for (const timer of this.#unfinished.values()) timer.cancel()
  }

  /** The proposer may be gone, and then only those who have accepted its proposal know of it. */
  #finishLater(slot: number): void {
    if (this.#isStopped || this.#unfinished.has(slot)) return
    const { copy, random, time } = this.#options
    const { last } = copy.acceptors.of(slot)
    const finish = (): void => {
      this.#unfinished.delete(slot)
      const now = copy.acceptors.of(slot)
      if (now.isCommitted) return
      if (now.last === last) void this.#finish(slot)
      else this.#finishLater(slot)
    }
    this.#unfinished.set(slot, time.startTimer(unfinishedMsMax * (1 + random()), finish))
  }

  /** A request that changes nothing commits what is open. */
  async #finish(slot: number): Promise<Reply> {
    const [update] = this.#options.copy.acceptors.of(slot).last?.value ?? []
    return update === undefined
      ? null
      : this.run({ keys: [update.key], isRead: false, size: 0, run: () => null })
  }

  async #decideAll(slot: number): Promise<void> {
    const waiting = this.#slots.get(slot) ?? []
    while (waiting.length > 0) await this.#decideTogether(slot, takeTogether(waiting))
    this.#slots.delete(slot)
  }

  async #decideTogether(slot: number, together: readonly Waiting[]): Promise<void> {
    const sent: Sent[] = []
    let replies: readonly Reply[] | Problem
    try {
      replies = await this.#decide(slot, together, sent)
    } catch (error) {
      if (sent.length === 0 && together.length > 1) {
        // One of them is at fault.
        for (const one of together) await this.#decideTogether(slot, [one])
        return
      }
      this.#logFailure(error)
      replies = sent.length === 0 ? 'failure' : 'unknown'
    }
    for (const [at, { resolve, request }] of together.entries()) {
      if (typeof replies !== 'string') resolve(replies[at] as Reply)
      else resolve(problems[replies === 'unknown' && request.isRead ? 'quorum' : replies])
    }
  }

  #logFailure(error: unknown): void {
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#options.logger.log('error', 'agreement-failed', { cause })
  }

  /** The replies, or why there are none. `sent` gets the attempts that may count. */
  async #decide(
    slot: number,
    together: readonly Waiting[],
    sent: Sent[],
  ): Promise<readonly Reply[] | Problem> {
    const requests = together.map(({ request }) => request)
    const endMs = Math.max(...together.map((one) => one.endMs))
    const read = requests.every(({ isRead }) => isRead) ? await this.#read(slot, requests, endMs) : undefined
    if (read !== undefined) return read
    let problem: Problem = 'quorum'
    for (let tries = 1; this.#nowMs < endMs; tries++) {
      const result = await this.#attempt(slot, requests, sent, endMs)
      if (typeof result !== 'string') return result
      problem = result
      if (problem === 'unknown' || problem === 'size') break
      const pauseMs = this.#options.random() * Math.min(pauseMsMin * 2 ** tries, pauseMsMax)
      await sleep(this.#options.time, Math.min(pauseMs, Math.max(0, endMs - this.#nowMs)))
    }
    return sent.length === 0 ? problem : 'unknown'
  }

  /** Undefined if the members of the first majority do not agree at this moment. */
  async #read(
    slot: number,
    requests: readonly CasRequest[],
    endMs: number,
  ): Promise<readonly Reply[] | undefined> {
    const voters = this.#votersOf(slot)
    const answers = new Map<NodeId, Answer>()
    const question = { request: { kind: 'read', slot }, keys: keysOf(requests) } as const
    const isComplete = await this.#ask(
      voters,
      question,
      endMs,
      (member, answer) => isMajority(voters.sets, answers.set(member, answer)) || undefined,
    )
    if (isComplete === undefined) return undefined
    const known = [...answers.values()].flatMap((answer) =>
      answer.reply.kind === 'promised' ? [{ ...answer.reply, found: answer }] : [],
    )
    const prepared = survey(known)
    return this.#isSettled(prepared) ? (await this.#try(requests, prepared)).replies : undefined
  }

  async #attempt(
    slot: number,
    requests: readonly CasRequest[],
    sent: Sent[],
    endMs: number,
  ): Promise<readonly Reply[] | Problem> {
    const voters = this.#votersOf(slot)
    const ballot = { counter: ++this.#counter, proposer: this.#proposer }
    const proposer = new Proposer<Updates, Answer>(ballot, voters.sets)
    const send = (request: SlotRequest, keys: readonly string[]) =>
      this.#ask(voters, { request, keys }, endMs, (member, answer) => {
        const step = proposer.receive(member, answer.reply, answer)
        if (step.kind === 'beaten') this.#counter = Math.max(this.#counter, step.above.counter)
        return step.kind === 'wait' ? undefined : step
      })

    const prepared = await send({ kind: 'prepare', slot, ballot }, keysOf(requests))
    if (prepared?.kind !== 'prepared') return prepared === undefined ? 'quorum' : 'contention'
    const outcomes = sent.map((attempt) => outcomeOf(attempt.ballot, prepared.last))
    const made = sent[outcomes.indexOf('made')]
    if (made === undefined && outcomes.includes('unknown')) return 'unknown'
    const trial =
      made === undefined
        ? await this.#try(requests, prepared)
        : { ...made, updates: [], hasNewKey: true, isEarly: false }
    if (trial.isEarly) return 'contention'
    // Without a new proposal, an earlier attempt could still be made.
    if (sent.length === 0 && trial.updates.length === 0 && this.#isSettled(prepared)) return trial.replies
    if (sizeOf(trial.updates) > proposalBytesMax) return 'size'
    const all = joinUpdates(prepared.open ?? [], trial.updates)
    // Then what is open goes first, and the requests run again.
    const isOnlyOpen = sizeOf(all) > proposalBytesMax
    const { proposal } = proposer.propose(isOnlyOpen ? (prepared.open ?? []) : all)
    if (!isOnlyOpen) sent.push({ ballot, replies: trial.replies })
    const chosen = await send({ kind: 'accept', slot, proposal }, [])
    if (chosen?.kind !== 'chosen') return chosen === undefined ? 'quorum' : 'contention'
    // After a long pause, others have committed it.
    if (this.#nowMs < endMs) await this.#commit(voters, { kind: 'commit', slot, proposal }, trial.hasNewKey)
    return isOnlyOpen ? 'contention' : trial.replies
  }

  /**
   * Resolves when the updates are where all members look. A member that has not heard of a new key takes it for an ordinary one,
   * so everybody counts then who is not silent. Otherwise a majority is enough.
   */
  async #commit(
    voters: SlotVoters,
    request: Extract<SlotRequest, { proposal: unknown }>,
    isForAll: boolean,
  ): Promise<void> {
    const awaited = voters.all.filter((member) => !this.#silent.has(member))
    const done = new Set<NodeId>()
    const committed = this.#ask(voters, { request, keys: [] }, this.#nowMs + silenceMs, (member) => {
      done.add(member)
      return (isForAll ? awaited.every((one) => done.has(one)) : isMajority(voters.sets, done)) || undefined
    })
    // For those who are away.
    this.#options.copy.send(request.proposal.value)
    await committed
  }

  #votersOf(slot: number): SlotVoters {
    const { replicas, epoch } = this.#options.members.cluster()
    return { ...replicas.of(slot), epoch }
  }

  #try(requests: readonly CasRequest[], { found, open }: Prepared<Updates, Answer>): Promise<SpeculativeRun> {
    const { copy, clockErrorMsMax, random, time } = this.#options
    const own = keysOf(requests).flatMap((key) => [...copy.data.updatesOfKey(key)])
    const clocks = [time.wallMs(), ...found.map(({ wallMs }) => wallMs)]
    const steps = tryRequests(requests, [own, ...found.map((answer) => answer.found), open ?? []], {
      time: boundsOf(clocks, clockErrorMsMax),
      stringSizeMax: copy.stringSizeMax,
      random,
    })
    return this.#turns.run(steps)
  }

  /** Whether a majority agrees on all that was found, so that a read needs no proposal. */
  #isSettled({ found, open }: Prepared<Updates, Answer>): boolean {
    return open === undefined && areEqual(found.map((answer) => answer.found))
  }

  /**
   * Sends a question to the keepers and passes their answers to `take`, until that returns something. Resolves with undefined if
   * it never does.
   */
  #ask<T>(
    { all, epoch }: SlotVoters,
    question: Omit<Question, 'wallMs' | 'epoch'>,
    endMs: number,
    take: (member: NodeId, answer: Answer) => T | undefined,
  ): Promise<T | undefined> {
    const bytes = encodeQuestion({ ...question, epoch, wallMs: this.#options.time.wallMs() })
    const timeoutMs = Math.max(1, Math.min(silenceMs, endMs - this.#nowMs))
    return new Promise((resolve, reject) => {
      let [open, isDone] = [all.length, false]
      const finish = (result: T | undefined): void => {
        isDone = true
        timer.cancel()
        resolve(result)
      }
      // This member itself has no answer while its disk is full.
      const timer = this.#options.time.startTimer(timeoutMs, () => finish(undefined))
      for (const member of all) {
        const taken = this.#askOne(member, bytes, timeoutMs).then((answer) => {
          if (isDone) return
          open--
          const result = answer === undefined ? undefined : take(member, answer)
          if (result !== undefined || open === 0) finish(result)
        })
        taken.catch(reject)
      }
    })
  }

  /** Undefined if there is no answer, or one from a clock that is wrong. */
  async #askOne(member: NodeId, question: Uint8Array, timeoutMs: number): Promise<Answer | undefined> {
    const { members, time, clockErrorMsMax } = this.#options
    const [sentMs, sentWallMs] = [this.#nowMs, time.wallMs()]
    try {
      const asked =
        member === members.self ? this.answer(question) : members.ask(member, question, { timeoutMs })
      const answer = decodeAnswer(await asked)
      this.#silent.delete(member)
      const ahead = answer.wallMs - sentWallMs
      const isPlausible = ahead >= -clockErrorMsMax && ahead <= this.#nowMs - sentMs + clockErrorMsMax
      return isPlausible ? answer : undefined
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

/** A member that lacks the last proposal gets what has become of it: a later proposal must not undo a removal. */
function withCurrentRegisters(
  reply: ProposerReply<Updates>,
  data: LocalReplica['data'],
): ProposerReply<Updates> {
  if (reply.kind !== 'promised' || reply.last === undefined || !reply.isCommitted) return reply
  const value = reply.last.value.flatMap((update) => registerNow(data, update))
  return { ...reply, last: { ...reply.last, value } }
}

/** Takes requests from the start of the list, at least one. */
function takeTogether(waiting: Waiting[]): readonly Waiting[] {
  let [count, size] = [0, 0]
  const lastMs = (waiting[0]?.endMs ?? 0) + togetherMsMax
  for (const { request, endMs } of waiting) {
    size += request.size
    if (count > 0 && (count === togetherCountMax || size > togetherBytesMax || endMs > lastMs)) break
    count++
  }
  return waiting.splice(0, count)
}

function keysOf(requests: readonly CasRequest[]): readonly string[] {
  return [...new Set(requests.flatMap(({ keys }) => keys))]
}
