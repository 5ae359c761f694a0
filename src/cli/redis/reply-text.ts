/** Replies of Redis for people and for programs. Their strings have a character for each byte. */

import { shownText } from '../../base/terminal/index.ts'
import { utf8Decode } from '../../base/util/index.ts'
import type { Answer } from '../shared/redis-answer.ts'

/** Formats a reply with one item or field a line, and control characters escaped. A nested flat list is one line with tabs. */
export function replyLines(answer: Answer): readonly string[] {
  if (isList(answer)) return answer.flatMap((item) => nested('-', item, []))
  if (!isMap(answer)) return [plainText(answer)]
  return answer.pairs.flatMap(([key, value]) => {
    const name = replyLines(key).join(' ')
    return nested(name, value, [name])
  })
}

/** Converts a reply to JSON. Maps become objects, bytes that are not UTF-8 `{ base64 }`, and unsafe numbers strings. */
export function replyJson(answer: Answer): unknown {
  if (isList(answer)) return answer.map(replyJson)
  if (answer instanceof Error) return { error: errorText(answer) }
  if (typeof answer === 'string') return utf8Decode(bytesOf(answer)) ?? { base64: btoa(answer) }
  if (typeof answer !== 'object' || answer === null) return answer
  if ('digits' in answer) return answer.digits
  if ('push' in answer) return replyJson(answer.push)
  const pairs = answer.pairs.map((pair) => pair.map(replyJson))
  return pairs.every(([key]) => typeof key === 'string') ? Object.fromEntries(pairs) : pairs
}

export function errorText({ message }: Error): string {
  return shownText(bytesOf(message))
}

export function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

export function isList(answer: Answer): answer is readonly Answer[] {
  return Array.isArray(answer)
}

function isMap(answer: Answer): answer is Extract<Answer, { pairs: unknown }> {
  return typeof answer === 'object' && answer !== null && 'pairs' in answer
}

/** One line that begins with `cells` if the value is flat, else its lines below the title. */
function nested(title: string, value: Answer, cells: readonly string[]): readonly string[] {
  const items = isList(value) ? value : isMap(value) && value.pairs.length === 0 ? [] : [value]
  if (items.some((item) => isList(item) || isMap(item)))
    return [title, ...replyLines(value).map((line) => `  ${line}`)]
  return [[...cells, ...(items.length === 0 ? ['(empty)'] : items.map(plainText))].join('\t')]
}

function plainText(answer: Answer): string {
  if (answer === null) return '(nil)'
  if (answer instanceof Error) return `(error) ${errorText(answer)}`
  if (typeof answer === 'string') return shownText(bytesOf(answer))
  if (typeof answer !== 'object') return String(answer)
  return 'digits' in answer
    ? answer.digits
    : 'push' in answer
      ? answer.push.map(plainText).join('\t')
      : replyLines(answer).join('\t')
}
