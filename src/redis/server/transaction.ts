import { type Steps, stepsOf } from '../../base/util/index.ts'
import { type Reply, sizeOfReply } from '../codec/index.ts'
import { replyTooLarge } from '../commands/index.ts'
import { heldBytesOf, isReady, type Replies, replyBytesMax, type Work } from './contract.ts'

type Arguments = readonly string[]

/** The requests since MULTI. */
export class Transaction {
  readonly requests: Arguments[] = []
  /** A request was refused, so none runs. */
  isAborted = false
  heldBytes = 0

  add(args: Arguments): void {
    if (this.isAborted) return
    this.requests.push(args)
    this.heldBytes += heldBytesOf(args)
  }

  /** Runs all requests. Replies that could not be sent any more are not kept. */
  *execute(run: (args: Arguments) => Work): Steps<Replies> {
    const all: Replies[] = []
    let bytesLeft = replyBytesMax
    for (const args of this.requests) {
      const answers = yield* stepsOf(run(args))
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
