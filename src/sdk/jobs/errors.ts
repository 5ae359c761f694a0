/** Turns what a handler has thrown into text. A program can throw any value, even one whose conversion to text throws. */
import { type ErrorCode, messageOf, QuorateError } from '../../base/util/index.ts'
import { jobLimits, shortened } from '../../etcd/jobs/index.ts'

const causesMax = 8
/** The fields in which libraries say what has failed. Other fields of HTTP clients hold credentials. */
const descriptiveFields = [
  'message',
  'error',
  'reason',
  'name',
  'type',
  'code',
  'status',
  'statusCode',
  'statusText',
]

export function textOf(error: unknown): string {
  try {
    const { toString: toText = Object.prototype.toString } = Object(error)
    const isPlain = typeof error === 'object' && error !== null && toText.call(error) === '[object Object]'
    return isPlain ? textOfObject(error as Record<string, unknown>) : String(messageOf(error))
  } catch {
    return ''
  }
}

function textOfObject(error: Record<string, unknown>): string {
  const told = descriptiveFields.filter((name) => ['string', 'number'].includes(typeof error[name]))
  if (told.length > 0) return told.map((name) => `${name}: ${error[name]}`).join(', ')
  const names = Object.keys(error)
  return names.length === 0 ? '' : `an object with the fields ${names.join(', ')}`
}

/** Returns the JSON with which a failed step is recorded. */
export function recordOfError(error: unknown): string {
  const record: Record<string, unknown> = {}
  for (const name of descriptiveFields) {
    const value = fieldOf(error, name)
    if (typeof value === 'number') record[name] = value
    else if (typeof value === 'string') record[name] = shortened(value, jobLimits.errorLength)
  }
  record.message ??= shortened(textOf(error), jobLimits.errorLength)
  return JSON.stringify(record)
}

export function errorOfRecord(json: string): Error {
  const { message, ...fields } = JSON.parse(json)
  if (fields.name === 'QuorateError') return new QuorateError(fields.code as ErrorCode, message)
  return Object.assign(new Error(message), fields)
}

function fieldOf(error: unknown, name: string): unknown {
  try {
    return Object(error)[name]
  } catch {
    return undefined
  }
}

/**
 * Returns the stack of an error, followed by those of its causes and of the parts of an `AggregateError`. Of their other fields
 * it has only `code`, because those of HTTP clients hold credentials.
 */
export function stackOf(error: unknown): string {
  const stacks: string[] = []
  const errors = new Set([error])
  try {
    for (const each of errors) {
      const { stack, code, cause, errors: parts } = Object(each)
      const text = typeof stack === 'string' ? stack : textOf(each)
      stacks.push(typeof code === 'string' || typeof code === 'number' ? `${text}\n    code: ${code}` : text)
      for (const next of [cause, ...(Array.isArray(parts) ? parts.slice(0, causesMax) : [])])
        if (next !== undefined && errors.size <= causesMax) errors.add(next)
    }
  } catch {
    // A getter has thrown.
  }
  return stacks.join('\nCaused by: ')
}
