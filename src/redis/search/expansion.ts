// Finds the terms of a segment that a pattern or a fuzzy word stands for.
import { latin1FromBytes, type Steps } from '../../base/util/index.ts'
import { beyondLimit, limits, type Work } from './limits.ts'
import { anyBytes, anyCharacter, type Pattern, type Wording } from './query.ts'
import type { Segment } from './segment.ts'
import { firstWord } from './terms.ts'

/** Tests the bytes from `first` up to `end`. */
type Test = (bytes: Uint8Array, first: number, end: number) => boolean

/** The terms that a scan skips between two looks at its work. */
const skippedMax = 512

/**
 * Calls `found` for each matching term that begins with `namespace`, which is empty for words. The wording applies to the rest of
 * the term.
 */
export function* expand(
  { terms }: Segment,
  namespace: string,
  wording: Exclude<Wording, { kind: 'exact' }>,
  work: Work,
  found: (index: number) => void,
): Steps<void> {
  const { texts } = terms
  const pattern = wording.kind === 'pattern' ? wording.pattern : []
  const literalEnd = pattern.findIndex((byte) => byte < 0)
  const prefix =
    namespace + latin1FromBytes(Uint8Array.from(literalEnd < 0 ? pattern : pattern.slice(0, literalEnd)))
  const test =
    wording.kind === 'pattern' ? patternTest(pattern, work) : fuzzyTest(wording.text, wording.distance, work)
  const { count } = texts
  for (let index = terms.isSorted ? terms.lowerBound(prefix || firstWord) : 0; index < count; index++) {
    // A sorted dictionary has the terms with the prefix side by side, and the other kind has them anywhere.
    const end = Math.min(count, index + (terms.isSorted ? 1 : skippedMax))
    const next = texts.findPrefix(prefix, index, end)
    work.add((next - index) * (1 + (prefix.length >> 2)))
    if (next === end && terms.isSorted) return
    index = Math.min(next, end - 1)
    const { bytes, offsets } = texts
    const first = offsets[index] as number
    const isCandidate =
      next < end && (namespace !== '' || (bytes[first] as number) >= firstWord.charCodeAt(0))
    if (isCandidate && test(bytes, first + namespace.length, offsets[index + 1] as number)) found(index)
    if (work.spend(4 + prefix.length)) yield
  }
}

function isContinuation(byte: number | undefined): boolean {
  return ((byte as number) & 0xc0) === 0x80
}

/** After a mismatch it returns only to the last `*`, which is enough for patterns without alternatives. */
function patternTest(pattern: Pattern, work: Work): Test {
  return (bytes, first, end) => {
    let at = first
    let place = 0
    let starPlace = -1
    let starAt = 0
    let count = 0
    for (; at < end; count++) {
      if (count > limits.comparisonCount)
        throw beyondLimit('The match of a pattern', limits.comparisonCount, 'steps')
      const wanted = place < pattern.length ? pattern[place] : undefined
      if (wanted === anyBytes) {
        starPlace = ++place
        starAt = at
        if (place === pattern.length) at = end
      } else if (wanted === bytes[at] || (wanted === anyCharacter && !isContinuation(bytes[at]))) {
        place++
        at++
        while (wanted === anyCharacter && at < end && isContinuation(bytes[at])) at++
      } else if (starPlace < 0) break
      else {
        place = starPlace
        at = ++starAt
      }
    }
    work.add(count)
    while (place < pattern.length && pattern[place] === anyBytes) place++
    return at === end && place === pattern.length
  }
}

/** The test is the Levenshtein distance in characters, computed row by row until no cell is small enough. */
function fuzzyTest(text: string, distanceMax: number, work: Work): Test {
  const wanted = (text.match(/.[\x80-\xbf]{0,3}/gs) ?? []).map((character) =>
    [...character].reduce((packed, byte) => (packed << 8) | byte.charCodeAt(0), 0),
  )
  const row = new Int32Array(wanted.length + 1)
  return (bytes, first, end) => {
    if (end - first < wanted.length - distanceMax) return false
    for (let column = 0; column < row.length; column++) row[column] = column
    for (let at = first; at < end;) {
      let character = bytes[at++] as number
      for (const last = Math.min(end, at + 3); at < last && isContinuation(bytes[at]);)
        character = (character << 8) | (bytes[at++] as number)
      let diagonal = row[0] as number
      let left = diagonal + 1
      let least = left
      row[0] = left
      for (let column = 1; column < row.length; column++) {
        const above = row[column] as number
        left = Math.min(above + 1, left + 1, diagonal + (wanted[column - 1] === character ? 0 : 1))
        row[column] = left
        diagonal = above
        least = Math.min(least, left)
      }
      work.add(row.length)
      if (least > distanceMax) return false
    }
    return (row[wanted.length] as number) <= distanceMax
  }
}
