import { assert } from '../../base/util/index.ts'

/**
 * The length of each symbol's code in the static Huffman code of RFC 7541, Appendix B.
 *
 * The code is canonical: codes are assigned in ascending order by length, then by symbol. So the lengths define the whole
 * code. Symbol 256 ends a string and never appears inside one.
 */
const codeLengths: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28,
  28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7,
  8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19,
  13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13,
  28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21,
  22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23,
  22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
  19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25,
  25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
]
const endOfString = 256

// The decoder is a state machine that reads four bits per step. The shortest code has five bits, so a step yields at most one
// symbol. A transition is `next state << 10 | has a symbol << 9 | fails << 8 | symbol`.
const hasSymbol = 0x200
const fails = 0x100

interface Tables {
  readonly transitions: Uint32Array
  /** States in which a string may end. They are reached by up to seven ones, the only valid padding (section 5.2). */
  readonly mayEnd: Uint8Array
}

/** Built when the first string is decoded. */
let tables: Tables | undefined

/**
 * Decodes `bytes[start, end)` into `target` and returns the count of decoded bytes.
 *
 * Returns -1 for an invalid code: the end symbol inside a string, or padding that is too long or not all ones. `target` must
 * hold `huffmanDecodedMax(end - start)` bytes.
 */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number, target: Uint8Array): number {
  assert(target.length >= huffmanDecodedMax(end - start), 'the target holds the decoded string')
  tables ??= buildTables()
  const { transitions, mayEnd } = tables
  let state = 0
  let count = 0
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number
    const first = transitions[(state << 4) | (byte >>> 4)] as number
    if ((first & hasSymbol) !== 0) target[count++] = first
    const second = transitions[((first >>> 10) << 4) | (byte & 15)] as number
    if (((first | second) & fails) !== 0) return -1
    if ((second & hasSymbol) !== 0) target[count++] = second
    state = second >>> 10
  }
  return mayEnd[state] === 1 ? count : -1
}

/** The largest decoded size of `codedBytes`. The shortest code has five bits. */
export function huffmanDecodedMax(codedBytes: number): number {
  return Math.ceil((codedBytes * 8) / 5)
}

/** The largest coded size of `decodedBytes`. The longest code has thirty bits. */
export function huffmanCodedMax(decodedBytes: number): number {
  return Math.ceil((decodedBytes * 30) / 8)
}

/** For each inner node of the code tree, the next node for bit 0 and bit 1. A leaf is stored as `-1 - symbol`. */
type Tree = number[][]

function buildTables(): Tables {
  const tree = buildTree()
  assert(tree.length === codeLengths.length - 1, 'a complete code has one inner node fewer than symbols')
  return { transitions: buildTransitions(tree), mayEnd: endStates(tree) }
}

function buildTree(): Tree {
  const tree: Tree = [[0, 0]]
  const symbols = codeLengths.map((_, symbol) => symbol)
  const lengthOf = (symbol: number): number => codeLengths[symbol] as number
  symbols.sort((left, right) => lengthOf(left) - lengthOf(right) || left - right)
  let code = 0
  let codeLength = 0
  for (const symbol of symbols) {
    code *= 2 ** (lengthOf(symbol) - codeLength)
    codeLength = lengthOf(symbol)
    addLeaf(tree, code, codeLength, symbol)
    code++
  }
  return tree
}

function addLeaf(tree: Tree, code: number, length: number, symbol: number): void {
  let node = 0
  for (let bit = length - 1; bit > 0; bit--) {
    const branches = tree[node] as number[]
    const branch = (code >>> bit) & 1
    if (branches[branch] === 0) {
      branches[branch] = tree.length
      tree.push([0, 0])
    }
    node = branches[branch] as number
  }
  const last = tree[node] as number[]
  last[code & 1] = -1 - symbol
}

function buildTransitions(tree: Tree): Uint32Array {
  const table = new Uint32Array(tree.length * 16)
  for (let state = 0; state < tree.length; state++) {
    for (let nibble = 0; nibble < 16; nibble++) table[(state << 4) | nibble] = walk(tree, state, nibble)
  }
  return table
}

function walk(tree: Tree, state: number, nibble: number): number {
  let node = state
  let found = 0
  for (let bit = 3; bit >= 0; bit--) {
    const next = (tree[node] as number[])[(nibble >>> bit) & 1] as number
    if (next >= 0) {
      node = next
      continue
    }
    const symbol = -1 - next
    if (symbol === endOfString) return fails
    found = hasSymbol | symbol
    node = 0
  }
  return (node << 10) | found
}

function endStates(tree: Tree): Uint8Array {
  const states = new Uint8Array(tree.length)
  let node = 0
  for (let ones = 0; ones < 8; ones++) {
    states[node] = 1
    node = (tree[node] as number[])[1] as number
  }
  return states
}
