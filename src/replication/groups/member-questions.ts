import { assert, QuorateError } from '../../base/util/index.ts'
import type { Group } from './contract.ts'

/** What members ask each other through group 0. The numbers are in the messages between members, so they never change. */
export const questionKinds = {
  renewLeases: 1,
  remainingLeases: 2,
  alarms: 3,
  report: 4,
  sharedData: 5,
  paxos: 6,
  gossip: 7,
  clusterCopy: 8,
  placement: 9,
  forwardedBatch: 10,
  redisBackup: 11,
} as const
export type QuestionKind = (typeof questionKinds)[keyof typeof questionKinds]

/** Gets the whole question, with version and kind. Its QuorateErrors are sent to the member that has asked. */
export type AnswerQuestion = (question: Uint8Array) => Uint8Array | Promise<Uint8Array>

const version = 1

/**
 * Answers the questions of `askLeader` and `askReplica` of group 0. Every question begins with `u8 version = 1 | u8 kind`.
 *
 * A member refuses a kind without an answer as `unimplemented`: it has an older build, or is still starting.
 */
export class MemberQuestions {
  readonly #answers = new Map<number, AnswerQuestion>()

  constructor(group: Pick<Group<unknown>, 'setQuestionHandler'>) {
    group.setQuestionHandler((question) => this.askSelf(question))
  }

  /** The answer of this member. */
  async askSelf(question: Uint8Array): Promise<Uint8Array> {
    return this.#answerTo(question)(question)
  }

  /** `answer` may be called again for the same question, because members repeat it until they get an answer. */
  answer(kind: QuestionKind, answer: AnswerQuestion): void {
    assert(!this.#answers.has(kind), 'a kind of question has one answer')
    this.#answers.set(kind, answer)
  }

  #answerTo([given, kind = 0]: Uint8Array): AnswerQuestion {
    if (given !== version) throw new QuorateError('format-unsupported', `a question of version ${given}`)
    const answer = this.#answers.get(kind)
    if (answer === undefined)
      throw new QuorateError('unimplemented', `no answer to questions of kind ${kind}`)
    return answer
  }
}
