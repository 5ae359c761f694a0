import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import { type Arguments, makeLibrary } from './arguments.ts'
import { indexOfString, replaceEach } from './bounded-strings.ts'
import { formatString } from './format.ts'
import { type Machine, unpackedMax } from './machine.ts'
import { costs } from './meter.ts'
import { Matcher } from './patterns.ts'
import { none, type Result, Table, typeName, type Value } from './values.ts'

const isPattern = /[\^$*+?.([%-]/
const notAscii = /[\x80-\xff]/

/** The library `string`. */
export function makeStringLibrary(machine: Machine): Table {
  const library = makeLibrary(machine, {
    len: (args) => args.string(1).length,
    sub: (args) => {
      const [text, first, end] = part(args, 1, -1)
      return text.slice(first, Math.max(0, end))
    },
    byte: (args) => {
      const [text, first, end] = part(args, 1, args.integer(2, 1))
      if (end - first > unpackedMax) throw machine.error('stack overflow (string slice too long)')
      machine.meter.spend(costs.field * Math.max(0, end - first))
      const codes: number[] = []
      for (let at = first; at < end; at++) codes.push(text.charCodeAt(at))
      return codes
    },
    char: (args) => {
      const codes = args.values.map((_, at) => {
        const code = args.integer(at + 1)
        if (code < 0 || code > 255) throw args.wrong(at + 1, 'invalid value')
        return code
      })
      return String.fromCharCode(...codes)
    },
    rep: (args) => {
      const [text, count] = [args.string(1), Math.max(0, args.integer(2))]
      // The empty string stays empty, even for an infinite count.
      if (text.length === 0) return ''
      machine.checkSize(text.length * count)
      return text.repeat(count)
    },
    reverse: (args) => {
      const text = args.string(1)
      machine.meter.spend(10 * costs.conversion + 2 * text.length)
      return latin1FromBytes(bytesFromLatin1(text).reverse())
    },
    lower: (args) => changeCase(args, /[A-Z]+/g, (text) => text.toLowerCase()),
    upper: (args) => changeCase(args, /[a-z]+/g, (text) => text.toUpperCase()),
    format: formatString,
    find: (args) => find(args, true),
    match: (args) => find(args, false),
    gmatch,
    gfind: gmatch,
    gsub: substitute,
    dump: () => {
      throw machine.error('unable to dump given function')
    },
  })
  machine.strings = library
  machine.stringMetatable.set('__index', library)
  return library
}

/** Changes the case of a string. Only the letters of ASCII have two cases. */
function changeCase(args: Arguments, letters: RegExp, change: (text: string) => string): string {
  const [{ machine }, text] = [args, args.string(1)]
  machine.meter.spend(text.length)
  return notAscii.test(text) ? replaceEach(machine, text, letters, ([found]) => change(found)) : change(text)
}

/** The string, and the half-open range of the second and third argument. Negative ones count from the end. */
function part(args: Arguments, from: number, to: number): readonly [string, number, number] {
  const text = args.string(1)
  const { length } = text
  const [first, last] = [args.integer(2, from), args.integer(3, to)]
  const start = Math.max(1, first < 0 ? length + first + 1 : first)
  return [text, start - 1, Math.min(length, last < 0 ? length + last + 1 : last)]
}

function find(args: Arguments, returnsPosition: boolean): Result {
  const [text, pattern] = [args.string(1), args.string(2)]
  const from = args.integer(3, 1)
  const first = Math.min(text.length, Math.max(0, from < 0 ? text.length + from : from - 1))
  const { machine } = args
  machine.meter.spend(pattern.length)
  if (returnsPosition && (machine.is(args.value(4)) || !isPattern.test(pattern))) {
    const found = indexOfString(machine.meter, text, pattern, first)
    return found < 0 ? undefined : [found + 1, found + pattern.length]
  }
  const matcher = new Matcher(machine, text, pattern)
  const last = pattern.startsWith('^') ? first : text.length
  for (let at = first; at <= last; at++) {
    const end = matcher.matchAt(at)
    if (end < 0) continue
    const captures = matcher.captures(at, end, !returnsPosition)
    return returnsPosition ? [at + 1, end, ...captures] : captures
  }
  return undefined
}

function gmatch(args: Arguments): Result {
  const [text, pattern] = [args.string(1), args.string(2)]
  const matcher = new Matcher(args.machine, text, pattern)
  let at = 0
  return () => {
    for (; at <= text.length; at++) {
      const end = matcher.matchAt(at, false)
      if (end < 0) continue
      const captures = matcher.captures(at, end, true)
      at = end === at ? end + 1 : end
      return captures
    }
    return none
  }
}

function substitute(args: Arguments): Result {
  const [text, pattern, replacement] = [args.string(1), args.string(2), args.value(3)]
  if (!/^(number|string|function|table)$/.test(typeName(replacement)))
    throw args.wrong(3, 'string/function/table expected')
  const countMax = args.integer(4, Number.POSITIVE_INFINITY)
  const { machine } = args
  const matcher = new Matcher(machine, text, pattern)
  let result = ''
  /** The input up to this position is in `result`. */
  let done = 0
  let count = 0
  let at = 0
  while (at <= text.length && count < countMax) {
    const end = matcher.matchAt(at)
    if (end >= 0) {
      count++
      machine.meter.spend(costs.conversion)
      const captures = matcher.captures(at, end, true)
      const added = text.slice(done, at) + replace(machine, replacement, text.slice(at, end), captures)
      machine.checkSize(result.length + added.length, added.length)
      result += added
      done = end
    }
    at = Math.max(at + 1, end)
    if (pattern.startsWith('^')) break
  }
  machine.checkSize(result.length + text.length - done, 0)
  return [result + text.slice(done), count]
}

function replace(machine: Machine, replacement: Value, whole: string, captures: readonly Value[]): string {
  const text = machine.stringOf(replacement)
  if (text !== undefined) {
    machine.meter.copy(text.length)
    if (!text.includes('%')) return text
    return replaceEach(machine, text, /%(.?)/gs, ([, letter = '']) => {
      if (letter === '0') return whole
      if (letter < '1' || letter > '9') return letter || '\0'
      const capture = captures[Number(letter) - 1]
      if (capture === undefined) throw machine.error('invalid capture index')
      return machine.show(capture)
    })
  }
  const value =
    replacement instanceof Table
      ? machine.index(replacement, captures[0], '')
      : machine.first(machine.call(replacement, '', captures))
  if (!machine.is(value)) return whole
  const shown = machine.stringOf(value)
  if (shown === undefined) throw machine.error(`invalid replacement value (a ${typeName(value)})`)
  return shown
}
