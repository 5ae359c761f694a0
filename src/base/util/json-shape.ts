import { QuorateError } from './errors.ts'

/**
 * The structure that a JSON value must have. A list has one element, the shape of all items. An object may have more fields,
 * because later releases add some; a name that ends with `?` may be missing.
 */
export type JsonShape =
  'string' | 'number' | 'boolean' | readonly [JsonShape] | { readonly [name: string]: JsonShape }

/** Parses JSON from another process and checks its shape. Error `frame-malformed`, in whose text `what` names the value. */
export function parseShaped<Value>(text: string | undefined, shape: JsonShape, what: string): Value {
  let value: unknown
  try {
    value = JSON.parse(text ?? '')
  } catch {
    throw new QuorateError('frame-malformed', `${what} is no JSON`)
  }
  const problem = shapeProblem(value, shape, what)
  if (problem !== undefined) throw new QuorateError('frame-malformed', problem)
  return value as Value
}

/** Returns a text that names the first part of `value` that differs from `shape`, or undefined. */
export function shapeProblem(value: unknown, shape: JsonShape, path: string): string | undefined {
  if (typeof shape === 'string') return typeof value === shape ? undefined : `${path} is no ${shape}`
  const isList = Array.isArray(shape)
  if (typeof value !== 'object' || value === null || Array.isArray(value) !== isList)
    return `${path} is no ${isList ? 'list' : 'object'}`
  const parts = value as Readonly<Record<string, unknown>>
  const wanted: readonly (readonly [string, JsonShape])[] = isList
    ? Object.keys(parts).map((index) => [index, shape[0]])
    : Object.entries(shape)
  for (const [field, partShape] of wanted) {
    const name = field.replace(/\?$/, '')
    if (name !== field && parts[name] === undefined) continue
    const problem = shapeProblem(parts[name], partShape, `${path}.${name}`)
    if (problem !== undefined) return problem
  }
  return undefined
}
