import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'

/** The calls of a transaction. Only job queues use the last two. */
const callNames = [
  'get',
  'getText',
  'getJson',
  'list',
  'put',
  'putJson',
  'delete',
  'append',
  'publish',
  'publishTombstone',
  'addJob',
  'cancelJob',
  'postponeJob',
  'committer',
  'hasFailedWith',
] as const

type Call = (...given: unknown[]) => unknown

/**
 * Runs the function of a transaction with calls that work only until it has ended. A later call throws `invalid-argument`.
 *
 * A function that ends during one of its calls has probably forgotten an `await`. Its result then waits for that call, and a
 * late call which follows it fails the whole transaction, so that no half of it commits.
 */
export async function lendKeys<Keys extends object, Result>(
  keys: Keys,
  time: Time,
  work: (keys: Keys) => Promise<Result>,
): Promise<Result> {
  const underWay = new Set<Promise<unknown>>()
  let isOver = false
  let mistake: QuorateError | undefined
  const lent: Record<string, Call> = {}
  for (const name of callNames)
    lent[name] = (...given) => {
      if (isOver) {
        const text = `${name}: the function of this transaction has ended; it has to await all its work`
        mistake = new QuorateError('invalid-argument', text)
        throw mistake
      }
      const returned = (keys as Record<typeof name, Call>)[name](...given)
      if (returned instanceof Promise) {
        const forget = (): void => void underWay.delete(returned)
        underWay.add(returned)
        returned.then(forget, forget)
      }
      return returned
    }
  let result: Result
  try {
    result = await work(lent as Keys)
  } finally {
    isOver = true
  }
  if (underWay.size > 0) {
    await Promise.allSettled(underWay)
    // Code that awaits those calls continues before the next turn of the event loop, so its late call sets `mistake`.
    await time.yieldTurn()
  }
  if (mistake !== undefined) throw mistake
  return result
}
