/** Returns the name that is most similar to `given`, for "did you mean" hints; undefined if none is similar. */
export function nearest(given: string, names: readonly string[]): string | undefined {
  const written = given.toLowerCase()
  const distanceMax = written.length < 6 ? 1 : 2
  // Computing a distance costs the product of both lengths. It is never below their difference, so most names are ruled out
  // first.
  const mayBeNear = (name: string): boolean =>
    Math.abs(name.length - written.length) <= distanceMax || isPrefixOfOther(written, name)
  const [best] = names
    .filter((name) => mayBeNear(name.toLowerCase()))
    .map((name) => ({ name, distance: editDistance(written, name.toLowerCase()) }))
    .filter(({ name, distance }) => distance <= distanceMax || isPrefixOfOther(written, name.toLowerCase()))
    .sort((left, right) => left.distance - right.distance)
  return best?.name
}

/**
 * Finds data-dir for "data" and for "data-directory". Very short words and names do not count, because they are prefixes of too
 * many others.
 */
function isPrefixOfOther(written: string, name: string): boolean {
  return (written.length >= 3 && name.startsWith(written)) || (name.length >= 8 && written.startsWith(name))
}

/** The number of edits between two words: letters inserted, deleted, replaced, or swapped with their neighbour. */
function editDistance(left: string, right: string): number {
  let beforeLast: number[] = []
  let last = Array.from({ length: right.length + 1 }, (_, j) => j)
  for (let i = 1; i <= left.length; i++) {
    const row = [i]
    for (let j = 1; j <= right.length; j++) {
      const isSame = left[i - 1] === right[j - 1]
      const isSwapped = i > 1 && j > 1 && left[i - 1] === right[j - 2] && left[i - 2] === right[j - 1]
      row[j] = Math.min(
        (last[j] ?? 0) + 1,
        (row[j - 1] ?? 0) + 1,
        (last[j - 1] ?? 0) + (isSame ? 0 : 1),
        isSwapped ? (beforeLast[j - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY,
      )
    }
    beforeLast = last
    last = row
  }
  return last[right.length] ?? 0
}
