import { isDate } from 'node:util/types'
import { offsetAt, type Start } from '../../kafka/client/index.ts'
import {
  abortSignal,
  booleanValue,
  describe,
  invalid,
  oneOf,
  optional,
  readFields,
  wholeNumber,
} from '../arguments/index.ts'
import type { ConsumeOptions } from './consumer-contract.ts'

const prefetchBytesDefault = 8 * 1024 * 1024
/** The default of Java's consumer. It is long, because a member that is removed during a record has worked in vain. */
const rebalanceMsDefault = 300_000

export interface ConsumeSettings extends Pick<ConsumeOptions, 'signal' | 'onSkip'> {
  readonly group: string | undefined
  readonly partition: number | undefined
  readonly start: Start
  /** True delivers tombstones and false skips them. Undefined means that the program does not expect any. */
  readonly tombstones: boolean | undefined
  readonly isUncommittedRead: boolean
  readonly prefetchBytes: number
  readonly sessionMs: number | undefined
  readonly rebalanceMs: number
}

/** Checks the options of `consume` and fills in the defaults. Error `invalid-argument`. */
export function readConsumeOptions(options: ConsumeOptions | undefined): ConsumeSettings {
  const read = readFields('consume', options, {
    group: optional(groupName),
    from: start,
    partition: optional(wholeNumber),
    signal: optional(abortSignal),
    tombstones: optional(booleanValue),
    onSkip: optional(callback),
    isolation: oneOf(['committed', 'uncommitted']),
    prefetchBytes: optional(positive),
    sessionTimeoutMs: optional(positive),
    rebalanceTimeoutMs: optional(positive),
  })
  const { group, partition, signal, onSkip, sessionTimeoutMs, rebalanceTimeoutMs } = read
  if (group !== undefined && partition !== undefined)
    throw invalid('consume: a group chooses the partitions, so "partition" does not work with "group"')
  if (group === undefined && (sessionTimeoutMs ?? rebalanceTimeoutMs) !== undefined)
    throw invalid('consume: "sessionTimeoutMs" and "rebalanceTimeoutMs" need a "group"')
  return {
    group,
    partition,
    signal,
    onSkip,
    start: read.from,
    tombstones: read.tombstones,
    isUncommittedRead: read.isolation === 'uncommitted',
    prefetchBytes: read.prefetchBytes ?? prefetchBytesDefault,
    sessionMs: sessionTimeoutMs,
    rebalanceMs: rebalanceTimeoutMs ?? rebalanceMsDefault,
  }
}

export function positive(given: unknown, name: string): number {
  if (Number.isInteger(given) && Number(given) > 0 && Number(given) < 2 ** 31) return Number(given)
  throw invalid(`${name} must be a whole number from 1 to ${2 ** 31 - 1}, not ${describe(given)}`)
}

function groupName(given: unknown, name: string): string {
  if (typeof given === 'string' && given !== '') return given
  throw invalid(`${name} must be the name of a group, not ${describe(given)}`)
}

function start(given: unknown, name: string): Start {
  if (given === undefined || given === 'start' || given === 'end')
    return { timestamp: offsetAt[given ?? 'start'] }
  if (typeof given === 'number') return { offset: wholeNumber(given, name) }
  if (isDate(given) && !Number.isNaN(given.getTime())) return { timestamp: Math.max(0, given.getTime()) }
  throw invalid(`${name} must be "start", "end", an offset or a valid Date, not ${describe(given)}`)
}

function callback(given: unknown, name: string): ConsumeOptions['onSkip'] {
  if (typeof given === 'function') return given as ConsumeOptions['onSkip']
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}
