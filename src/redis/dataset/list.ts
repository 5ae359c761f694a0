import type { ListView, Side } from '../commands/index.ts'

const chunkSizeMax = 512

/** Neighbouring elements. Never empty. */
interface Chunk {
  values: string[]
  /** The position of the first element. */
  first: number
  /** Undefined while the positions are consecutive integers, as pushes and pops leave them. Then they take no memory. */
  positions: number[] | undefined
}

/**
 * The elements of a list by their positions. A position is any number that lies between those of the neighbours (fractional
 * indexing). Unlike an index, it stays while other elements come and go, so an effect can name it.
 */
export class List implements ListView {
  count = 0
  readonly #chunks: Chunk[] = []

  /** The position for a push. */
  positionBeyond(side: Side): number {
    const chunk = this.#chunks.at(side === 'LEFT' ? 0 : -1)
    if (chunk === undefined) return 0
    return side === 'LEFT'
      ? Math.ceil(chunk.first) - 1
      : Math.floor(positionIn(chunk, chunk.values.length - 1)) + 1
  }

  at(index: number): { readonly position: number } | undefined {
    if (index < 0 || index >= this.count) return undefined
    const [at, start] = this.#locate(index)
    return { position: positionIn(this.#chunks[at] as Chunk, index - start) }
  }

  slice(first: number, end: number): readonly string[] {
    const found: string[] = []
    let index = Math.max(0, first)
    const last = Math.min(end, this.count)
    if (index >= last) return found
    for (let [at, start] = this.#locate(index); index < last; at++) {
      const { values } = this.#chunks[at] as Chunk
      for (; index < last && index - start < values.length; index++)
        found.push(values[index - start] as string)
      start += values.length
    }
    return found
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const { values } of this.#chunks) yield* values
  }

  /** The list may change meanwhile. Every element that stays is visited. */
  *walk(): Iterable<readonly [position: number, value: string]> {
    const end = this.positionBeyond('RIGHT')
    for (let after = Number.NEGATIVE_INFINITY; after < end; ) {
      const at = this.#chunkOf(after)
      const page = this.#chunks
        .slice(at, at + 2)
        .flatMap((chunk) => chunk.values.map((value, index) => [positionIn(chunk, index), value] as const))
        .filter(([position]) => position > after)
      yield* page
      after = page.at(-1)?.[0] ?? end
    }
  }

  /** Undefined removes the element. Returns the old value. */
  put(position: number, value: string | undefined): string | undefined {
    const at = this.#chunkOf(position)
    const chunk = this.#chunks[at]
    const index = chunk === undefined ? 0 : countBefore(chunk, position)
    if (chunk === undefined || index === chunk.values.length || positionIn(chunk, index) !== position) {
      if (value !== undefined) this.#insert(at, index, position, value)
      return undefined
    }
    const before = chunk.values[index]
    if (value === undefined) this.#remove(at, index)
    else chunk.values[index] = value
    return before
  }

  #insert(at: number, index: number, position: number, value: string): void {
    const chunk = this.#chunks[at]
    this.count++
    if (chunk === undefined || (chunk.values.length >= chunkSizeMax && index % chunk.values.length === 0)) {
      const positions = Number.isSafeInteger(position) ? undefined : [position]
      this.#chunks.splice(index === 0 ? at : at + 1, 0, { values: [value], first: position, positions })
      return
    }
    const { values } = chunk
    const isNext = index === 0 ? position === chunk.first - 1 : position === chunk.first + values.length
    if (!isNext || chunk.positions !== undefined) positionsOf(chunk).splice(index, 0, position)
    if (index === values.length) values.push(value)
    else if (index > 0) values.splice(index, 0, value)
    else {
      values.unshift(value)
      chunk.first = position
    }
    // A copy has no spare capacity.
    if (values.length === chunkSizeMax) chunk.values = values.slice()
    if (values.length <= chunkSizeMax) return
    const positions = positionsOf(chunk).splice(chunkSizeMax / 2)
    this.#chunks.splice(at + 1, 0, {
      values: values.splice(chunkSizeMax / 2),
      first: positions[0] as number,
      positions,
    })
  }

  #remove(at: number, index: number): void {
    const chunk = this.#chunks[at] as Chunk
    const { values } = chunk
    this.count--
    if (values.length === 1) this.#chunks.splice(at, 1)
    else if (index === 0) {
      chunk.first = positionIn(chunk, 1)
      chunk.positions?.shift()
      values.shift()
    } else if (index === values.length - 1) {
      chunk.positions?.pop()
      values.pop()
    } else {
      positionsOf(chunk).splice(index, 1)
      values.splice(index, 1)
    }
  }

  /** The last chunk that begins at or before the position, or else the first. */
  #chunkOf(position: number): number {
    let low = 0
    let high = this.#chunks.length - 1
    // Pushes and pops are at the ends.
    if (high < 1 || position < (this.#chunks[1] as Chunk).first) return 0
    if (position >= (this.#chunks[high] as Chunk).first) return high
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((this.#chunks[middle] as Chunk).first <= position) low = middle
      else high = middle - 1
    }
    return low
  }

  /** The chunk with an index, and the index of its first element. The search begins at the nearer end. */
  #locate(index: number): [at: number, start: number] {
    const chunks = this.#chunks
    if (index < this.count / 2) {
      let [at, start] = [0, 0]
      while (start + (chunks[at] as Chunk).values.length <= index)
        start += (chunks[at++] as Chunk).values.length
      return [at, start]
    }
    let [at, start] = [chunks.length, this.count]
    while (start > index) start -= (chunks[--at] as Chunk).values.length
    return [at, start]
  }
}

function positionIn({ first, positions }: Chunk, index: number): number {
  return positions === undefined ? first + index : (positions[index] as number)
}

function positionsOf(chunk: Chunk): number[] {
  chunk.positions ??= chunk.values.map((_, index) => chunk.first + index)
  return chunk.positions
}

function countBefore({ values, first, positions }: Chunk, position: number): number {
  if (positions === undefined) return Math.max(0, Math.min(values.length, Math.ceil(position - first)))
  let [low, high] = [0, positions.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((positions[middle] as number) < position) low = middle + 1
    else high = middle
  }
  return low
}
