import { QuorateError } from '../../base/util/index.ts'
import type { Reply } from './reply.ts'

/** The limit for a line, because a server of another protocol may never end one. */
const lineSizeMax = 64 * 1024
/** V8's longest string has a few bytes less than 512 MiB. */
const stringSizeMax = 511 * 1024 * 1024
const depthMax = 200

/** A string or an aggregate whose first line has been read. `size` counts its bytes or its items. */
interface Head {
  readonly type: string
  readonly size: number
}

/**
 * Reads the replies of a server, in RESP2 or RESP3, as their bytes arrive. Both nulls of RESP2 become null, and an integer that a
 * number cannot hold becomes a bigint. Error of `next` and `nextLine`: `frame-malformed`.
 */
export class ReplyReader {
  #text = ''
  #at = 0
  /** The string whose bytes come next. */
  #string: Head | undefined
  /** The aggregates that still lack items, the outermost first. */
  readonly #open: (Head & { readonly items: Reply[] })[] = []

  /** Adds received bytes, with a character for each. */
  add(text: string): void {
    // A slice would copy the parts of a long string again for each chunk.
    this.#text = (this.#at === 0 ? this.#text : this.#text.slice(this.#at)) + text
    this.#at = 0
  }

  /** Returns the next reply, or undefined until its end has arrived. */
  next(): Reply | undefined {
    for (let reply = this.#nextLeaf(); reply !== undefined; reply = this.#nextLeaf()) {
      let parent = this.#open.at(-1)
      while (parent !== undefined && parent.items.push(reply) === parent.size) {
        reply = aggregateOf(parent.type, parent.items)
        this.#open.pop()
        parent = this.#open.at(-1)
      }
      if (parent === undefined) return reply
    }
    return undefined
  }

  /** Returns the next line without its CRLF, or undefined until that has arrived. */
  nextLine(): string | undefined {
    const start = this.#at
    const end = this.#text.indexOf('\r\n', start)
    if (end < 0 && this.#text.length - start > lineSizeMax) throw foreignProtocol()
    if (end < 0) return undefined
    this.#at = end + 2
    return this.#text.slice(start, end)
  }

  /** Removes the line feeds that come next. A Redis sends them to a replica while it prepares its file. */
  skipLineFeeds(): void {
    while (this.#text[this.#at] === '\n') this.#at++
  }

  /** Removes and returns the bytes that have not been read. */
  takeRest(): string {
    const rest = this.#text.slice(this.#at)
    this.#at = this.#text.length
    return rest
  }

  /** Returns the next value without items, and opens the aggregates before it. Undefined if bytes are missing. */
  #nextLeaf(): Reply | undefined {
    while (this.#string === undefined) {
      const line = this.nextLine()
      if (line === undefined) return undefined
      const scalar = scalarOf(line)
      if (scalar !== undefined) return scalar
      const { type, size } = headOf(line)
      if (size < 0) return null
      if ('$=!'.includes(type)) this.#string = { type, size }
      else if (size === 0) return aggregateOf(type, [])
      else if (this.#open.push({ type, size, items: [] }) > depthMax) throw foreignProtocol()
    }
    const { type, size } = this.#string
    if (size > stringSizeMax)
      throw new QuorateError('frame-malformed', `a string has more than ${stringSizeMax} bytes`)
    if (this.#text.length < this.#at + size + 2) return undefined
    const text = this.#text.slice(this.#at, this.#at + size)
    this.#at += size + 2
    this.#string = undefined
    return stringOf(type, text)
  }
}

/** Returns the value of a reply that has only this line. Undefined for any other line. */
function scalarOf(line: string): Reply | undefined {
  const rest = line.slice(1)
  switch (line[0]) {
    case '+':
      return { status: rest }
    case '-':
      return { error: rest }
    case '_':
      return rest === '' ? null : undefined
    case '#':
      return { boolean: rest === 't' }
    case ',':
      return { double: Number(rest.replace('inf', 'Infinity')) }
    case '(':
      return isInteger(rest) ? { bigNumber: rest } : undefined
    case ':':
      if (!isInteger(rest)) return undefined
      return Number.isSafeInteger(Number(rest)) ? Number(rest) : BigInt(rest)
    default:
      return undefined
  }
}

function headOf(line: string): Head {
  if (!/^[$=!*~>%]-?\d+$/.test(line)) throw foreignProtocol()
  const type = line.charAt(0)
  // A map announces its pairs.
  return { type, size: Number(line.slice(1)) * (type === '%' ? 2 : 1) }
}

function stringOf(type: string, text: string): Reply {
  if (type === '$') return text
  // A verbatim string begins with its format, such as "txt:".
  return type === '=' ? { verbatim: text.slice(4), format: text.slice(0, 3) } : { error: text }
}

function aggregateOf(type: string, items: readonly Reply[]): Reply {
  if (type === '*') return items
  if (type === '%') return { map: items }
  return type === '~' ? { set: items } : { push: items }
}

function isInteger(text: string): boolean {
  return /^-?\d+$/.test(text)
}

function foreignProtocol(): QuorateError {
  return new QuorateError('frame-malformed', 'it does not speak the Redis protocol')
}
