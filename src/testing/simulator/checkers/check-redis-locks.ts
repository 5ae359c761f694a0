import { partitionCalls, type SequentialModel, searchLinearization } from './check-linearizable.ts'
import type { Violation } from './history.ts'
import type { AgreedCall, SharedHistory } from './redis-history.ts'

export const agreedPromises = {
  locks: 'Redis data: a key that is only set if nobody has it has one owner',
  numbers: 'Redis data: a counter that a majority decides gives each number once, in order',
} as const

type Owning = Extract<AgreedCall['request'], { owner: string }>

const searchStepsMax = 200_000

/** A model whose state is the owner of a key, or '' if it has none. */
const ownerModel: SequentialModel<string, Owning, AgreedCall['output']> = {
  initial: '',
  key: (owner) => owner,
  isRead: ({ kind }, output) => (kind === 'take' ? output !== null : output === false),
  step: (state, { kind, owner }, output) => {
    if (kind === 'take') {
      if (output !== undefined && (output ?? '') !== state) return undefined
      return state === '' ? owner : state
    }
    // A member that was cut off when somebody took the key finds nothing to release.
    if (output === false) return state
    if (output === true && state !== owner) return undefined
    return state === owner ? '' : state
  },
}

/** Checks requests that a majority decides: they happen one after the other, wherever they arrive. */
export function checkAgreedKeys({ agreed }: Pick<SharedHistory, 'agreed'>): Violation[] {
  return partitionCalls(agreed, ({ key }) => [key]).flatMap((calls) => {
    const facts = calls[0]?.key ?? ''
    const isCounter = calls.some(({ request }) => request.kind === 'next')
    if (isCounter) return checkNumbers(facts, calls)
    const verdict = searchLinearization(ownerModel, calls.flatMap(owningOf), searchStepsMax).verdict
    if (verdict === 'linearizable') return []
    return [{ promise: agreedPromises.locks, facts: `${facts}: ${verdict}` }]
  })
}

function owningOf({ request, calledAt, returnedAt, output }: AgreedCall) {
  if (request.kind === 'next') return []
  const answer = returnedAt === undefined ? undefined : { output, returnedAt }
  return [{ input: request, calledAt, answer }]
}

/** Checks that a counter gives each number once, in real-time order. Requests without a reply may explain gaps. */
function checkNumbers(counter: string, calls: readonly AgreedCall[]): Violation[] {
  const report = (facts: string): Violation[] => [
    { promise: agreedPromises.numbers, facts: `${counter}: ${facts}` },
  ]
  const answered = calls.filter(({ returnedAt }) => returnedAt !== undefined)
  const numbers = answered.map(({ output }) => Number(output))
  if (!numbers.every(Number.isInteger)) return report('a reply is no number')
  if (new Set(numbers).size < numbers.length) return report('a number was given twice')
  const last = Math.max(0, ...numbers)
  if (last > calls.length) return report(`${last} after ${calls.length} requests`)
  for (const call of answered) {
    const late = answered.find(
      (other) => (other.returnedAt ?? 0) < call.calledAt && Number(other.output) > Number(call.output),
    )
    if (late !== undefined) return report(`${call.output} was given after ${late.output}`)
  }
  return []
}
