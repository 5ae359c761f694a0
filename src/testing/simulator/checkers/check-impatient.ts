import type { Violation } from './history.ts'

export const impatientPromises = {
  revived: 'a write whose client has given up does not follow a later, acknowledged one',
  order: "a connection's writes keep their order",
  stays: 'an acknowledged write of an impatient client stays',
  closed: 'the writes of a client that closes at once run, and each of them once',
  deposed: 'the next leader never gets a batch that a deposed one has lost',
  fatal: 'an idempotent producer gets no error that its client takes as fatal',
} as const

/** A write of a client that numbers its writes upwards, also those that it repeats. */
export interface NumberedWrite {
  readonly number: number
  /** Writes on the same connection were pipelined. Undefined if the protocol promises no order. */
  readonly connection: string | undefined
  isAcknowledged: boolean
}

/** A key that one client writes. */
export interface WrittenKey {
  readonly name: string
  /** `log`: each write appends its number. `register`: it replaces the last one. */
  readonly kind: 'log' | 'register'
  readonly writes: NumberedWrite[]
  /** The numbers that the healed cluster has there. Undefined if they could not be read. */
  stored: readonly number[] | undefined
}

/** The writes that a client has sent before it closed, at a time when none of them could undo another. */
export interface ClosedPipeline {
  readonly name: string
  readonly sent: number
  readonly stored: number
}

/** The response to one attempt to append a batch. */
export interface ProduceOutcome {
  readonly producer: string
  readonly connection: string
  readonly partition: number
  /** The producer numbers its batches of a partition upwards, from 0. */
  readonly batch: number
  readonly isIdempotent: boolean
  readonly result: { readonly baseOffset: number } | 'out of order' | 'other error'
}

export function checkClosedPipeline({ name, sent, stored }: ClosedPipeline): Violation[] {
  return stored === sent
    ? []
    : [{ promise: impatientPromises.closed, facts: `${name}: ${stored} of ${sent} have run` }]
}

export function checkWrittenKey({ name, kind, writes, stored }: WrittenKey): Violation[] {
  if (stored === undefined) return []
  const violations: Violation[] = []
  const report = (promise: string, facts: string): void => {
    violations.push({ promise, facts: `${name}: ${facts}` })
  }
  const acknowledged = writes.filter(({ isAcknowledged }) => isAcknowledged)
  if (kind === 'register') {
    const [value, last] = [stored.at(-1), acknowledged.at(-1)?.number]
    if (last === undefined) return []
    if (value === undefined) report(impatientPromises.stays, `it is gone after write ${last}`)
    else if (value < last) report(impatientPromises.revived, `write ${value} has replaced write ${last}`)
    return violations
  }
  for (const { number } of acknowledged)
    if (!stored.includes(number)) report(impatientPromises.stays, `write ${number} is missing`)
  const byNumber = new Map(writes.map((write) => [write.number, write]))
  for (const [at, number] of stored.entries()) {
    const before = stored.slice(0, at).flatMap((other) => (other > number && byNumber.get(other)) || [])
    const { connection } = byNumber.get(number) ?? {}
    const overtaking = before.find((write) => connection !== undefined && write.connection === connection)
    const undone = before.find(({ isAcknowledged }) => isAcknowledged)
    if (overtaking !== undefined)
      report(impatientPromises.order, `write ${overtaking.number} precedes write ${number}`)
    else if (undone !== undefined)
      report(impatientPromises.revived, `write ${number} follows write ${undone.number}`)
  }
  return violations
}

/**
 * `outcomes` are in the order of their arrival, which on one connection is that of the requests. librdkafka ends a producer that
 * gets OUT_OF_ORDER_SEQUENCE_NUMBER for its oldest open batch.
 */
export function checkProduceOutcomes(outcomes: readonly ProduceOutcome[]): Violation[] {
  const violations: Violation[] = []
  const lasts = new Map<string, { readonly batch: number; readonly baseOffset: number }>()
  for (const { producer, connection, partition, batch, isIdempotent, result } of outcomes) {
    const place = `${producer} on ${connection}, partition ${partition}`
    const last = lasts.get(place)
    if (result === 'out of order' && last?.batch === batch - 1) {
      const facts = `${place}: batch ${batch} is out of order, although the one before it was accepted`
      violations.push({ promise: impatientPromises.fatal, facts })
    }
    if (typeof result === 'string') continue
    // Idempotent producers are exempt, because a retried batch gets the offset of its first attempt.
    if (!isIdempotent && last !== undefined && result.baseOffset < last.baseOffset) {
      const facts = `${place}: batch ${last.batch} is at ${last.baseOffset}, and batch ${batch} at ${result.baseOffset}`
      violations.push({ promise: impatientPromises.order, facts })
    }
    lasts.set(place, { batch, baseOffset: result.baseOffset })
  }
  return violations
}
