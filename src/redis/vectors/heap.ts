/** A binary heap of pairs of numbers. Its top has the largest key, and among equal keys the largest value. */
export class MaxHeap {
  size = 0
  /** Keys and values alternate. */
  #pairs = new Float64Array(8)

  topKey(): number {
    return this.#pairs[0] as number
  }

  topValue(): number {
    return this.#pairs[1] as number
  }

  push(key: number, value: number): void {
    if (2 * this.size === this.#pairs.length) {
      const larger = new Float64Array(Math.max(64, 4 * this.size))
      larger.set(this.#pairs)
      this.#pairs = larger
    }
    const pairs = this.#pairs
    let at = 2 * this.size++
    while (at > 0) {
      const parent = ((at - 2) >> 2) << 1
      const parentKey = pairs[parent] as number
      if (parentKey > key || (parentKey === key && (pairs[parent + 1] as number) >= value)) break
      pairs[at] = parentKey
      pairs[at + 1] = pairs[parent + 1] as number
      at = parent
    }
    pairs[at] = key
    pairs[at + 1] = value
  }

  pop(): void {
    const last = 2 * --this.size
    this.replaceTop(this.#pairs[last] as number, this.#pairs[last + 1] as number)
  }

  replaceTop(key: number, value: number): void {
    const pairs = this.#pairs
    const end = 2 * this.size
    let at = 0
    for (let child = 2; child < end; child = 2 * at + 2) {
      if (child + 2 < end) {
        const left = pairs[child] as number
        const right = pairs[child + 2] as number
        // Arithmetic on the comparison avoids a branch that the CPU cannot predict.
        child +=
          2 *
          Number(right === left ? (pairs[child + 3] as number) > (pairs[child + 1] as number) : right > left)
      }
      const childKey = pairs[child] as number
      if (childKey < key || (childKey === key && (pairs[child + 1] as number) <= value)) break
      pairs[at] = childKey
      pairs[at + 1] = pairs[child + 1] as number
      at = child
    }
    pairs[at] = key
    pairs[at + 1] = value
  }
}
