import type { Machine } from './machine.ts'
import { aborted, costs } from './meter.ts'
import { none, type Value } from './values.ts'

/** Part of the string that a pattern in parentheses has matched. */
interface Capture {
  readonly first: number
  /** The length of the capture: -1 while it is open, and -2 if it captures only a position. */
  size: number
}

const captureCountMax = 32
/** The recursion limit of a match. */
const levelMax = 200
const [percent, open, close, bracket, closeBracket, caret, dollar, dot, star, plus, minus, question] =
  codesOf('%()[]^$.*+-?')

function codesOf(text: string): readonly number[] {
  return Array.from(text, (character) => character.charCodeAt(0))
}

/** Matches a Lua pattern at positions of a string. */
export class Matcher {
  readonly #machine: Machine
  readonly #text: string
  readonly #pattern: string
  #captures: Capture[] = []
  #level = 0

  constructor(machine: Machine, text: string, pattern: string) {
    this.#machine = machine
    this.#text = text
    this.#pattern = pattern
  }

  /** The end of the match that begins at `first`, or -1. `hasAnchor`: a leading `^` is an anchor, not a literal. */
  matchAt(first: number, hasAnchor = true): number {
    this.#captures = []
    this.#level = 0
    return this.#match(first, hasAnchor && this.#pattern.charCodeAt(0) === caret ? 1 : 0)
  }

  /** The captures of the last match. A pattern without any gives the whole match if `isWhole`, and otherwise none. */
  captures(first: number, end: number, isWhole: boolean): readonly Value[] {
    if (this.#captures.length === 0) return isWhole ? [this.#text.slice(first, end)] : none
    return this.#captures.map(({ first, size }) => {
      if (size === -1) throw this.#machine.error('unfinished capture')
      return size === -2 ? first + 1 : this.#text.slice(first, first + size)
    })
  }

  #match(from: number, patternFrom: number): number {
    const [text, pattern] = [this.#text, this.#pattern]
    let at = from
    let next = patternFrom
    if (++this.#level > levelMax) throw aborted('a pattern is too complex')
    for (;;) {
      this.#machine.meter.spend(costs.item)
      if (next === pattern.length) break
      const code = pattern.charCodeAt(next)
      if (code === open) {
        const isPosition = pattern.charCodeAt(next + 1) === close
        at = this.#capture(at, isPosition ? -2 : -1, next + (isPosition ? 2 : 1))
        break
      }
      if (code === close) {
        at = this.#endCapture(at, next + 1)
        break
      }
      if (code === dollar && next + 1 === pattern.length) {
        if (at !== text.length) at = -1
        break
      }
      const special = code === percent ? pattern[next + 1] : undefined
      if (special === 'b' || special === 'f' || (special !== undefined && special >= '0' && special <= '9')) {
        at =
          special === 'b' ? this.#balanced(at, next + 2) : special === 'f' ? at : this.#repeated(at, special)
        next += special === 'b' ? 4 : 2
        if (special === 'f') {
          if (pattern.charCodeAt(next) !== bracket)
            throw this.#machine.error("missing '[' after '%f' in pattern")
          const end = this.#endOfClass(next)
          const [before, after] = [at === 0 ? 0 : text.charCodeAt(at - 1), text.charCodeAt(at) || 0]
          if (this.#isInSet(before, next, end) || !this.#isInSet(after, next, end)) at = -1
          next = end
        }
        if (at < 0) break
        continue
      }
      const end = this.#endOfClass(next)
      const suffix = pattern.charCodeAt(end)
      if (suffix === star || suffix === plus || suffix === minus) {
        at = this.#repeat(at, next, end, suffix)
        break
      }
      const isMatch = at < text.length && this.#isSingle(text.charCodeAt(at), next, end)
      if (suffix === question) {
        const found = isMatch ? this.#match(at + 1, end + 1) : -1
        if (found >= 0) {
          at = found
          break
        }
        next = end + 1
        continue
      }
      if (!isMatch) {
        at = -1
        break
      }
      at++
      next = end
    }
    this.#level--
    return at
  }

  /** Matches a repeated item and the rest of the pattern: greedily for `*` and `+`, lazily for `-`. */
  #repeat(first: number, item: number, end: number, suffix: number): number {
    const text = this.#text
    let at = first
    const isNext = (): boolean => at < text.length && this.#isSingle(text.charCodeAt(at), item, end)
    if (suffix === minus) {
      for (;;) {
        const found = this.#match(at, end + 1)
        if (found >= 0) return found
        if (!isNext()) return -1
        at++
      }
    }
    for (; isNext(); at++) this.#machine.meter.spend(costs.scannedByte)
    const least = suffix === plus ? first + 1 : first
    for (; at >= least; at--) {
      const found = this.#match(at, end + 1)
      if (found >= 0) return found
    }
    return -1
  }

  #capture(at: number, size: number, next: number): number {
    if (this.#captures.length >= captureCountMax) throw this.#machine.error('too many captures')
    this.#captures.push({ first: at, size })
    const end = this.#match(at, next)
    if (end < 0) this.#captures.pop()
    return end
  }

  #endCapture(at: number, next: number): number {
    const capture = this.#captures.findLast(({ size }) => size === -1)
    if (capture === undefined) throw this.#machine.error('invalid pattern capture')
    capture.size = at - capture.first
    const end = this.#match(at, next)
    if (end < 0) capture.size = -1
    return end
  }

  /** `%1`: a back reference. */
  #repeated(at: number, digit: string): number {
    const capture = this.#captures[Number(digit) - 1]
    if (capture === undefined || capture.size === -1) throw this.#machine.error('invalid capture index')
    if (capture.size === -2) return -1
    const text = this.#text.slice(capture.first, capture.first + capture.size)
    this.#machine.meter.spend(text.length)
    return this.#text.startsWith(text, at) ? at + text.length : -1
  }

  /** `%bxy`: from an x to the y that closes it. */
  #balanced(first: number, next: number): number {
    if (next + 1 >= this.#pattern.length) throw this.#machine.error('unbalanced pattern')
    const [begin, end] = [this.#pattern[next], this.#pattern[next + 1]]
    if (this.#text[first] !== begin) return -1
    let depth = 1
    for (let at = first + 1; at < this.#text.length; at++) {
      this.#machine.meter.spend(costs.scannedByte)
      if (this.#text[at] === end) {
        if (--depth === 0) return at + 1
      } else if (this.#text[at] === begin) depth++
    }
    return -1
  }

  /** The position after the character, class or set that begins at `first`. */
  #endOfClass(first: number): number {
    const pattern = this.#pattern
    const code = pattern.charCodeAt(first)
    if (code === percent) {
      if (first + 1 >= pattern.length) throw this.#machine.error("malformed pattern (ends with '%')")
      return first + 2
    }
    if (code !== bracket) return first + 1
    let at = first + 1
    if (pattern.charCodeAt(at) === caret) at++
    // The first character is part of the set, even if it is a bracket.
    do {
      if (at >= pattern.length) throw this.#machine.error("malformed pattern (missing ']')")
      at += pattern.charCodeAt(at) === percent ? 2 : 1
    } while (pattern.charCodeAt(at) !== closeBracket)
    this.#machine.meter.spend(at - first)
    return at + 1
  }

  #isSingle(code: number, first: number, end: number): boolean {
    const item = this.#pattern.charCodeAt(first)
    if (item === dot) return true
    if (item === percent) return isInClass(code, this.#pattern.charCodeAt(first + 1))
    return item === bracket ? this.#isInSet(code, first, end) : item === code
  }

  #isInSet(code: number, first: number, end: number): boolean {
    const pattern = this.#pattern
    const isExcluded = pattern.charCodeAt(first + 1) === caret
    this.#machine.meter.spend(end - first)
    for (let at = first + (isExcluded ? 2 : 1); at < end - 1; at++) {
      const item = pattern.charCodeAt(at)
      if (item === percent) {
        if (isInClass(code, pattern.charCodeAt(++at))) return !isExcluded
      } else if (pattern.charCodeAt(at + 1) === minus && at + 2 < end - 1) {
        if (item <= code && code <= pattern.charCodeAt(at + 2)) return !isExcluded
        at += 2
      } else if (item === code) return !isExcluded
    }
    return isExcluded
  }
}

const classes: Readonly<Record<string, RegExp>> = {
  a: /[A-Za-z]/,
  c: /[^ -~\x80-\xff]/,
  d: /[0-9]/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[ \t-\r]/,
  u: /[A-Z]/,
  w: /[A-Za-z0-9]/,
  x: /[A-Fa-f0-9]/,
  z: /\0/,
}

/** For the code of each letter, whether a character is in its class. A capital letter stands for all other characters. */
const members: readonly (Uint8Array | undefined)[] = Array.from({ length: 256 }, (_, letterCode) => {
  const letter = String.fromCharCode(letterCode)
  const form = classes[letter.toLowerCase()]
  if (form === undefined) return undefined
  return Uint8Array.from({ length: 256 }, (_, code) =>
    Number(form.test(String.fromCharCode(code)) === letter >= 'a'),
  )
})

/** A letter without a class stands for itself. */
function isInClass(code: number, letterCode: number): boolean {
  const isMember = members[letterCode]
  return isMember === undefined ? letterCode === code : isMember[code] === 1
}
