// The values in the address of a request. Each function throws `invalid-argument` for one that is not valid.
import { QuorateError } from '../../base/util/index.ts'
import type { ListRequest } from './group-reader.ts'
import { searchedLengthMax } from './text-pattern.ts'

/** The most names on one page of a list. */
export const namesMax = 200

export function searchedText(query: URLSearchParams, name: string): string {
  const text = query.get(name) ?? ''
  if (text.length <= searchedLengthMax) return text
  throw new QuorateError('invalid-argument', `A search has at most ${searchedLengthMax} characters.`)
}

export function listRequest(query: URLSearchParams, limitMax: number): ListRequest {
  const limit = Math.min(numberOf(query, 'limit') ?? limitMax, limitMax)
  return { filter: searchedText(query, 'filter'), skip: numberOf(query, 'skip') ?? 0, limit }
}

export function numberOf(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name)
  if (text === null) return undefined
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new QuorateError('invalid-argument', `"${name}" must be a whole number from 0 on.`)
}
