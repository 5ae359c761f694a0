import type { Time } from '../../base/io/index.ts'
import { type ErrorCode, isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { RaftNode } from '../raft/index.ts'
import type { AskOptions, CallOptions } from './contract.ts'
import type { Audience, NodeMessage } from './node-message-codec.ts'
import type { GroupLimits } from './options.ts'
import type { Incarnation } from './proposals.ts'
import { notLeaderError, refusalText, stoppedError } from './refusals.ts'
import { WaitingList } from './waiting-list.ts'

export interface QuestionsOptions {
  readonly raft: RaftNode
  readonly time: Time
  readonly limits: GroupLimits
  readonly incarnation: Incarnation
  send(to: NodeId, message: NodeMessage): boolean
  /** On the leader: answers the questions of other nodes about the members. */
  answerNode(question: Uint8Array): Promise<Uint8Array>
  isStopped(): boolean
  failed(error: unknown): void
}

type Question = Extract<NodeMessage, { kind: 'question' }>
type Answer = Extract<NodeMessage, { kind: 'answer' }>

interface Repeatable {
  readonly to: NodeId
  readonly question: Question
  pauseMs: number
  dueMs: number
}

/**
 * Questions that only the leader can answer and that need no log entry. The leader answers its own at once; other nodes send
 * them. Some questions are for one replica instead, whoever leads.
 *
 * Question and answer use two connections, and either message may be lost. A question of an API may be answered twice, so it is
 * repeated while it waits. The pause doubles each time, so that a slow leader is not flooded. A question of the node itself
 * changes the members, so it is sent only once.
 *
 * Every question ends with its answer or its deadline, and one for the leader also with a change of the leader.
 */
export class Questions {
  readonly #options: QuestionsOptions
  /** Sent to the leader and not yet answered. */
  readonly #waiting: WaitingList<Uint8Array>
  /** The waiting questions that may be repeated. */
  readonly #repeatable = new Map<number, Repeatable>()
  /** The waiting questions that are not for the leader. */
  readonly #forReplicas = new Set<number>()
  /** Starts at another number in each run of the process, so that a late answer to an earlier run matches no question. */
  #lastId: number
  #answerApi: ((question: Uint8Array) => Promise<Uint8Array>) | undefined

  constructor(options: QuestionsOptions) {
    this.#options = options
    this.#waiting = new WaitingList(options.limits.questionsMax)
    this.#lastId = options.incarnation.low >>> 2
  }

  get size(): number {
    return this.#waiting.size
  }

  /** On the leader: `handler` answers the questions of the APIs. */
  setApiHandler(handler: (question: Uint8Array) => Promise<Uint8Array>): void {
    this.#answerApi = handler
  }

  /** Returns the answer of the leader. Errors: the refusal of the leader, `no-leader`, `overloaded`, `stopped`, `timeout`. */
  ask(audience: Audience, bytes: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const { raft } = this.#options
    if (raft.role === 'leader' && !this.#options.isStopped()) return this.#answerHere(audience, bytes)
    return this.#send(raft.leader, { audience, bytes }, options)
  }

  /** Returns the answer of another replica. The errors are the same. */
  askReplica(replica: NodeId, bytes: Uint8Array, options: AskOptions): Promise<Uint8Array> {
    return this.#send(replica, { audience: 'replica', bytes }, options)
  }

  #send(to: NodeId, asked: Pick<Question, 'audience' | 'bytes'>, options: AskOptions): Promise<Uint8Array> {
    const { time, limits } = this.#options
    if (this.#options.isStopped()) return Promise.reject(stoppedError())
    if (to === noNode) return Promise.reject(new QuorateError('no-leader', refusalText('no-leader')))
    if (this.#waiting.isFull) {
      return Promise.reject(new QuorateError('overloaded', 'too many questions wait for the leader'))
    }
    this.#lastId++
    const id = this.#lastId
    const nowMs = time.monotonicMs()
    const answer = this.#waiting.add(id, nowMs + options.timeoutMs)
    if (asked.audience === 'replica') this.#forReplicas.add(id)
    const question = { kind: 'question', id, ...asked } as const
    if (!this.#options.send(to, question)) {
      const who = asked.audience === 'replica' ? 'the member' : 'the leader'
      this.#waiting.reject(id, new QuorateError('no-leader', `${who} cannot be reached`))
    } else if (asked.audience !== 'node' && options.isSentOnce !== true) {
      const pauseMs = (limits.tickMs * limits.electionTicks) / 2
      this.#repeatable.set(id, { to, question, pauseMs, dueMs: nowMs + pauseMs })
    }
    return answer
  }

  /** Answers a question of another node. */
  asked(from: NodeId, { id, audience, bytes }: Question): void {
    const reply = (answer: Pick<Answer, 'code' | 'text' | 'bytes'>): void => {
      this.#options.send(from, { kind: 'answer', id, ...answer })
    }
    this.#answerHere(audience, bytes).then(
      (answer) => reply({ code: undefined, text: '', bytes: answer }),
      (error: unknown) => {
        if (!isQuorateError(error)) this.#options.failed(error)
        else reply({ code: error.code, text: error.message, bytes: new Uint8Array(0) })
      },
    )
  }

  answered({ id, code, text, bytes }: Answer): void {
    this.#repeatable.delete(id)
    this.#forReplicas.delete(id)
    if (code === undefined) this.#waiting.resolve(id, bytes)
    else this.#waiting.reject(id, new QuorateError(code, text))
  }

  tick(nowMs: number): void {
    this.#waiting.expire(nowMs, 'timeout', 'the leader did not answer in time')
    for (const id of this.#forReplicas) if (!this.#waiting.has(id)) this.#forReplicas.delete(id)
    for (const [id, repeatable] of this.#repeatable) {
      if (!this.#waiting.has(id)) this.#repeatable.delete(id)
      else if (repeatable.dueMs <= nowMs) this.#repeat(repeatable, nowMs)
    }
  }

  /** The leader that was asked may know nothing of the question any more. */
  leaderChanged(): void {
    const isForLeader = (id: number): boolean => !this.#forReplicas.has(id)
    this.#waiting.rejectAll('leader-changed', 'the leader changed before it answered', isForLeader)
  }

  rejectAll(code: ErrorCode, text: string): void {
    this.#repeatable.clear()
    this.#waiting.rejectAll(code, text)
  }

  /** If the question cannot be sent, the next tick tries again. By then the connection may be back. */
  #repeat(repeatable: Repeatable, nowMs: number): void {
    if (!this.#options.send(repeatable.to, repeatable.question)) return
    repeatable.pauseMs *= 2
    repeatable.dueMs = nowMs + repeatable.pauseMs
  }

  async #answerHere(audience: Audience, bytes: Uint8Array): Promise<Uint8Array> {
    const { raft } = this.#options
    if (audience !== 'replica' && raft.role !== 'leader') throw notLeaderError(raft.leader)
    if (audience === 'node') return this.#options.answerNode(bytes)
    if (this.#answerApi === undefined) {
      throw new QuorateError('unimplemented', 'this node has no handler for questions')
    }
    return this.#answerApi(bytes)
  }
}
