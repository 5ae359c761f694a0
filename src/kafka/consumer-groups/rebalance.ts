/**
 * The rebalance that a group is in: when it began and why. Members see only that there is one, so its event in the log is
 * the place where people find the reason.
 */
import type { RebalanceEvent } from './contract.ts'
import type { Member } from './member.ts'

export interface Cause {
  readonly text: string
  readonly member: Pick<Member, 'id' | 'clientHost'> | undefined
}

const causesMax = 4
const nameLengthMax = 150
const reasonLengthMax = 200

export class Rebalance {
  readonly #startMs: number
  readonly #causes: Cause[] = []
  #causeCount = 0

  constructor(startMs: number) {
    this.#startMs = startMs
  }

  add(cause: Cause): void {
    this.#causeCount++
    if (this.#causes.length < causesMax) this.#causes.push(cause)
  }

  /** Returns the log event for the end of the rebalance. */
  end(
    facts: Pick<RebalanceEvent, 'groupId' | 'generationId' | 'outcome' | 'memberCount'>,
    nowMs: number,
  ): RebalanceEvent {
    const texts = this.#causes.map(({ text }) => text)
    if (this.#causeCount > texts.length) texts.push(`and ${this.#causeCount - texts.length} more`)
    const member = this.#causes[0]?.member
    return {
      ...facts,
      cause: texts.join('; '),
      memberId: member?.id ?? '',
      clientHost: member?.clientHost ?? '',
      durationMs: nowMs - this.#startMs,
    }
  }
}

type Named = Pick<Member, 'id' | 'instanceId' | 'clientHost'>

/** Returns a cause that names the member and what it did, with the reason that its client gave. */
export function causeOf(member: Named, what: string, reason?: string): Cause {
  return { text: `${nameOf(member)} ${what}${reason ? `: ${shorten(reason, reasonLengthMax)}` : ''}`, member }
}

export function sessionTimeoutOf(member: Named & Pick<Member, 'sessionTimeoutMs'>): Cause {
  return { text: `session of ${nameOf(member)} timed out after ${member.sessionTimeoutMs} ms`, member }
}

export function nameOf({ id, instanceId }: Pick<Member, 'id' | 'instanceId'>): string {
  const name = `member ${shorten(id, nameLengthMax)}`
  return instanceId === undefined ? name : `${name} (instance ${shorten(instanceId, nameLengthMax)})`
}

/** Cuts a string that a client has chosen, so that a line of the log stays readable. */
export function shorten(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax)}...`
}
