import { mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { listOf } from './reply-list.ts'

/** The most cells of the table of LCS, whose size is the product of the two lengths. Redis has the same limit. */
const cellCountMax = 2 ** 27
const cellsPerStep = 2 ** 14

/** Consecutive characters that both strings have, and where they begin in each. */
interface Run {
  readonly inOne: number
  readonly inOther: number
  readonly size: number
}

export const subsequenceCommands: Readonly<Record<string, Command>> = {
  LCS: { group: 'string', arity: -3, keys: [1, 2, 1], run: longestCommonSubsequence },
}

function* longestCommonSubsequence(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const keys = args.slice(0, 2)
  if (keys.some((key) => (keyspace.typeOf(key) ?? 'string') !== 'string')) {
    return { error: 'ERR The specified keys must contain string values' }
  }
  const options = readOptions(args.slice(2))
  if ('error' in options) return options
  const { flags, sizeMin } = options
  const [one = '', other = ''] = keys.map((key) => keyspace.string(key))
  if ((one.length + 1) * (other.length + 1) > cellCountMax) {
    return { error: 'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len' }
  }
  const runs = yield* commonRuns(one, other)
  const length = runs.reduce((sum, { size }) => sum + size, 0)
  if (flags.has('LEN')) return length
  if (!flags.has('IDX')) {
    return (yield* mapInSteps(runs.reverse(), ({ inOne, size }) => one.slice(inOne, inOne + size))).join('')
  }
  const matches = yield* listOf(
    runs.filter(({ size }) => size >= sizeMin),
    ({ inOne, inOther, size }) => [
      [inOne, inOne + size - 1],
      [inOther, inOther + size - 1],
      ...(flags.has('WITHMATCHLEN') ? [size] : []),
    ],
  )
  return { map: ['matches', matches, 'len', length] }
}

function readOptions(args: readonly string[]): { flags: ReadonlySet<string>; sizeMin: number } | Refusal {
  const flags = new Set<string>()
  let sizeMin: number | undefined = 0
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    if (/^(IDX|LEN|WITHMATCHLEN)$/.test(option)) flags.add(option)
    else if (option === 'MINMATCHLEN' && at + 1 < args.length) sizeMin = parseIndex(args[++at] as string)
    else return errors.syntax
    if (sizeMin === undefined) return errors.notInteger
  }
  if (flags.has('IDX') && flags.has('LEN')) {
    return { error: 'ERR If you want both the length and indexes, please just use IDX.' }
  }
  return { flags, sizeMin }
}

/** The runs of a longest common subsequence, the last one first. Of several such subsequences, it is the one that Redis picks. */
function* commonRuns(one: string, other: string): Steps<Run[]> {
  const shortensOne = yield* choices(one, other)
  const runs: Run[] = []
  for (let i = one.length, j = other.length, moves = 1; i > 0 && j > 0; moves++) {
    let size = 0
    while (size < Math.min(i, j) && one[i - 1 - size] === other[j - 1 - size]) size++
    const cell = (i - 1) * other.length + j - 1
    if (size > 0) {
      i -= size
      j -= size
      runs.push({ inOne: i, inOther: j, size })
    } else if ((shortensOne[cell >> 3] as number) & (1 << (cell & 7))) i--
    else j--
    if (moves % cellsPerStep === 0) yield
  }
  return runs
}

/**
 * Returns one bit for each pair of prefixes: whether dropping the last character of `one` leaves a longer common subsequence than
 * dropping that of `other`.
 */
function* choices(one: string, other: string): Steps<Uint8Array> {
  const bits = new Uint8Array(Math.ceil((one.length * other.length) / 8))
  // The limit of the cells keeps the shorter string, and so each length, below 2 ** 16.
  const lengths = new Uint16Array(bits.length === 0 ? 0 : other.length)
  for (let i = 0, cell = 0; i < one.length && bits.length > 0; i++) {
    const character = one.charCodeAt(i)
    for (let j = 0, left = 0, diagonal = 0; j < other.length; j++, cell++) {
      const above = lengths[j] as number
      if (character === other.charCodeAt(j)) left = diagonal + 1
      else if (above > left) {
        left = above
        bits[cell >> 3] = (bits[cell >> 3] as number) | (1 << (cell & 7))
      }
      diagonal = above
      lengths[j] = left
      if (cell % cellsPerStep === cellsPerStep - 1) yield
    }
  }
  return bits
}
