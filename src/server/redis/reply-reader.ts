import { QuorateError } from '../../base/util/index.ts'

/** A RESP2 reply. Each character of a string is a byte. */
export type LocalReply = string | number | null | { readonly error: string } | readonly LocalReply[]

/** The reply that begins at `start`, and where it ends. Undefined if a part is missing. Error `frame-malformed`. */
export function readReply(
  text: string,
  start: number,
): { readonly reply: LocalReply; readonly end: number } | undefined {
  const lineEnd = text.indexOf('\r\n', start)
  if (lineEnd < 0) return undefined
  const [type, line] = [text[start], text.slice(start + 1, lineEnd)]
  let end = lineEnd + 2
  if (type === '+') return { reply: line, end }
  if (type === '-') return { reply: { error: line }, end }
  const number = Number(line)
  if (!Number.isInteger(number) || !':$*'.includes(type ?? ''))
    throw new QuorateError('frame-malformed', 'the server does not answer like Redis')
  if (type === ':') return { reply: number, end }
  if (number < 0) return { reply: null, end }
  if (type === '$') {
    return text.length < end + number + 2
      ? undefined
      : { reply: text.slice(end, end + number), end: end + number + 2 }
  }
  const items: LocalReply[] = []
  while (items.length < number) {
    const item = readReply(text, end)
    if (item === undefined) return undefined
    items.push(item.reply)
    end = item.end
  }
  return { reply: items, end }
}
