import {
  type Arguments,
  costs,
  type Machine,
  makeLibrary,
  type Result,
  type Table,
  type Value,
} from '../lua/index.ts'

/** One letter of a format, as in `>I2`. */
interface Item {
  readonly letter: string
  /** Bytes of a number or string. 0 for a string up to its end. */
  readonly size: number
  readonly isLittle: boolean
  /** The bytes of padding before the item, which align its position. */
  readonly padding: number
}

const sizes: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  i: 4,
  I: 4,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
}
const integerSizeMax = 32
const numberForm = /[0-9]*/y

/** The library `struct`: numbers and strings as bytes, by a format. */
export function makeStructLibrary(machine: Machine): Table {
  return makeLibrary(machine, {
    pack: (args) => pack(machine, args),
    unpack: (args) => unpack(machine, args),
    size: (args) => {
      let size = 0
      for (const item of itemsOf(args, () => size)) {
        if (item.letter === 's' || (item.letter === 'c' && item.size === 0))
          throw args.wrong(1, `option '${item.letter === 's' ? 's' : 'c0'}' has no fixed size`)
        size += item.padding + item.size
      }
      return size
    },
  })
}

/** Yields the items of a format. `position` is called for each, because alignment depends on it. */
function* itemsOf(args: Arguments, position: () => number): Iterable<Item> {
  const [{ machine }, format] = [args, args.string(1)]
  let isLittle = true
  let alignment = 1
  for (let at = 0; at < format.length;) {
    machine.meter.spend(5 * costs.conversion)
    const letter = format[at++] as string
    numberForm.lastIndex = at
    const digits = /[!cIi]/.test(letter) ? (numberForm.exec(format)?.[0] ?? '') : ''
    at += digits.length
    machine.meter.spend(digits.length)
    if (letter === '<' || letter === '>') isLittle = letter === '<'
    else if (letter === '!') {
      alignment = digits === '' ? 8 : Number(digits)
      if (!Number.isInteger(Math.log2(alignment)))
        throw machine.error(`alignment ${alignment} is not a power of 2`)
    } else if (letter !== ' ') {
      const size = letter === 'c' ? Number(digits || 1) : letter === 's' ? 0 : Number(digits || sizes[letter])
      if (Number.isNaN(size)) throw args.wrong(1, `invalid format option '${letter}'`)
      if (/[iI]/.test(letter) && size > integerSizeMax)
        throw machine.error(`integral size ${size} is larger than limit of ${integerSizeMax}`)
      const unit = Math.min(size, alignment)
      const padding = unit > 1 && !/[csx]/.test(letter) ? (unit - (position() % unit)) % unit : 0
      yield { letter, size, isLittle, padding }
    }
  }
}

function pack(machine: Machine, args: Arguments): Result {
  let text = ''
  let next = 2
  for (const { letter, size, isLittle, padding } of itemsOf(args, () => text.length)) {
    text += '\0'.repeat(padding)
    if (letter === 'x') text += '\0'
    else if (letter === 's') text += `${args.string(next++)}\0`
    else if (letter === 'c') {
      const value = args.string(next)
      if (value.length < size) throw args.wrong(next, 'string too short')
      text += size === 0 ? value : value.slice(0, size)
      next++
    } else text += bytesOf(letter, size, isLittle, args.number(next++))
    machine.checkSize(text.length, 8)
  }
  return text
}

function bytesOf(letter: string, size: number, isLittle: boolean, number: number): string {
  const bytes = new Uint8Array(size)
  if (letter === 'f') new DataView(bytes.buffer).setFloat32(0, number)
  else if (letter === 'd') new DataView(bytes.buffer).setFloat64(0, number)
  else {
    let left = BigInt(Number.isFinite(number) ? Math.trunc(number) : 0)
    for (let at = size - 1; at >= 0; at--) {
      bytes[at] = Number(left & 0xffn)
      left >>= 8n
    }
  }
  return String.fromCharCode(...(isLittle ? bytes.reverse() : bytes))
}

function unpack(machine: Machine, args: Arguments): Result {
  const text = args.string(2)
  let at = args.integer(3, 1) - 1
  if (at < 0) throw args.wrong(3, 'offset must be 1 or greater')
  const values: Value[] = []
  for (const { letter, size, isLittle, padding } of itemsOf(args, () => at)) {
    at += padding
    // `c0` takes its size from the previous value.
    const length = letter === 'c' && size === 0 ? Number(values.pop()) : size
    if (Number.isNaN(length)) throw machine.error("format 'c0' needs a previous size")
    if (length < 0 || at + length > text.length) throw args.wrong(2, 'data string too short')
    const bytes = text.slice(at, at + length)
    at += length
    if (letter === 'c') values.push(bytes)
    else if (letter === 's') {
      const end = text.indexOf('\0', at)
      machine.meter.copy((end < 0 ? text.length : end) - at)
      if (end < 0) throw machine.error('unfinished string in data')
      values.push(text.slice(at, end))
      at = end + 1
    } else if (letter !== 'x') values.push(numberOf(letter, isLittle, bytes))
  }
  return [...values, at + 1]
}

function numberOf(letter: string, isLittle: boolean, text: string): number {
  const bytes = Uint8Array.from(text, (character) => character.charCodeAt(0))
  if (isLittle) bytes.reverse()
  const view = new DataView(bytes.buffer)
  if (letter === 'f') return view.getFloat32(0)
  if (letter === 'd') return view.getFloat64(0)
  const number = bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n)
  return Number(/[bhil]/.test(letter) ? BigInt.asIntN(8 * bytes.length, number) : number)
}
