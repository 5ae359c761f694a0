import {
  booleanValue,
  describe,
  invalid,
  listOf,
  optional,
  type Reader,
  readFields,
  wholeNumber,
} from '../../sdk/arguments/index.ts'
import type { Input, OffsetRange } from '../batch/index.ts'

const jobLengthMax = 200
/** The last time that a `Date` can have. */
const timeMsMax = 8.64e15

/** The readers of `BatchInput`. */
export const inputFields: { readonly [Name in keyof Input]-?: Reader<Input[Name]> } = {
  job: optional(readJob),
  from: optional(readTime),
  until: optional(readTime),
  deletedAreOlder: optional(booleanValue),
  offsets: listOf(readRange),
  keys: readKeys,
  revision: optional(wholeNumber),
}

function readJob(given: unknown, name: string): string {
  if (typeof given === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(given) && given.length <= jobLengthMax)
    return given
  throw invalid(`${name} must be one line of 1 to ${jobLengthMax} characters, not ${describe(given)}`)
}

function readTime(given: unknown, name: string): number {
  // This is no `instanceof`, because test runners have a `Date` of their own.
  const ms = Object.prototype.toString.call(given) === '[object Date]' ? Number(given) : given
  if (typeof ms === 'number' && ms >= 0 && ms <= timeMsMax) return Math.ceil(ms)
  throw invalid(`${name} must be a valid Date or milliseconds since 1970, not ${describe(given)}`)
}

function readRange(given: unknown, name: string): OffsetRange {
  const number = optional(wholeNumber)
  const fields = { topic: readText, partition: number, start: number, end: number }
  const { topic, partition, start, end } = readFields(name, given, fields)
  if (partition === undefined || start === undefined || end === undefined || start > end)
    throw invalid(`${name} needs a partition, a start, and an end that is not before it`)
  return { topic, partition, start, end }
}

function readKeys(given: unknown, name: string): Input['keys'] {
  if (given === undefined) return []
  if (Object.prototype.toString.call(given) !== '[object Object]')
    throw invalid(
      `${name} must have a prefix for each topic, as in { users: 'users/' }, not ${describe(given)}`,
    )
  return Object.entries(given as object).map(([topic, prefix]) => ({
    topic,
    prefix: readText(prefix, `${name}.${topic}`),
  }))
}

function readText(given: unknown, name: string): string {
  if (typeof given === 'string') return given
  throw invalid(`${name} must be a string, not ${describe(given)}`)
}
