import { type Steps, stepsOf } from '../../base/util/index.ts'
import { type Reply, sizeOfReply } from '../codec/index.ts'
import { replyTooLarge } from '../commands/index.ts'
import { type Answers, heldBytesOf, isReady, replyBytesMax, type Work } from './contract.ts'

type Words = readonly string[]

/** The requests since MULTI. */
export class Transaction {
  readonly requests: Words[] = []
  /** A request was refused, so none runs. */
  isAborted = false
  heldBytes = 0

  add(words: Words): void {
    if (this.isAborted) return
    this.requests.push(words)
    this.heldBytes += heldBytesOf(words)
  }

  /** Runs all requests. Replies that could not be sent any more are not kept. */
  *execute(run: (words: Words) => Work): Steps<Answers> {
    const all: Answers[] = []
    let bytesLeft = replyBytesMax
    for (const words of this.requests) {
      const answers = yield* stepsOf(run(words))
      all.push(bytesLeft < 0 && isReady(answers) ? [replyTooLarge] : answers)
      if (isReady(answers)) bytesLeft -= sizeOfReply(answers, bytesLeft)
      yield
    }
    if (all.every(isReady)) return [joined(all)]
    return Promise.all(all).then((answers) => [joined(answers)])
  }
}

/** `flat` takes ten times as long. */
function joined(all: readonly (readonly Reply[])[]): readonly Reply[] {
  const replies: Reply[] = []
  for (const answers of all) for (const reply of answers) replies.push(reply)
  return replies
}
