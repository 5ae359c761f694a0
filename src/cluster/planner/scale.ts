import type { GroupRole } from './contract.ts'
import { type Amount, type Holder, hasRoom, spaceLevels } from './layout.ts'

const mebibyte = 1024 * 1024

/**
 * The measures by which nodes are compared.
 * - `weight`: its part in the imbalance. Bytes come first, because they fill disks and are the most costly to correct.
 * - `unitMin`: below this mean the measure fades, so that a few bytes or requests decide nothing.
 * - `band`, `bandMin`: a node is uneven when it differs from the mean by more than this share, and by more than this amount.
 * - `noise`: a node at rest is looked at again when it has changed by this share of the mean.
 */
const measures = [
  { name: 'bytes', weight: 8, unitMin: mebibyte / 4, band: 0.15, bandMin: 16 * mebibyte, noise: 0.1 },
  { name: 'load', weight: 2, unitMin: 200, band: 0.3, bandMin: 1_000, noise: 0.4 },
  { name: 'count', weight: 1, unitMin: 1, band: 0.25, bandMin: 0, noise: 0.1 },
] as const
/**
 * A split cannot be undone. So it needs a node that is this share of the mean outside the band, and halves of at least that size.
 */
const overload = 0.05

/**
 * Compares nodes in all measures at once. The imbalance of a cluster is the weighted sum of the squared differences from the
 * means. Every move for balance lowers this one number, so no measure undoes the moves of another.
 */
export class Scale {
  readonly #role: GroupRole
  readonly #means: Amount = { bytes: 0, load: 0, count: 0 }
  readonly #units: Amount = { bytes: 1, load: 1, count: 1 }

  constructor(role: GroupRole, nodes: readonly Holder[]) {
    this.#role = role
    for (const { name, unitMin } of measures) {
      this.#means[name] =
        nodes.reduce((sum, node) => sum + node.levels[role][name], 0) / Math.max(1, nodes.length)
      this.#units[name] = Math.max(this.#means[name], unitMin)
    }
  }

  /** How far a node is above the mean, as a share of it. Negative below. */
  excess(node: Holder): number {
    return this.excessFor(node, this.#units)
  }

  /** Like `excess`, but each measure is weighted by its part in `amount`. */
  excessFor(node: Holder, amount: Amount): number {
    const level = node.levels[this.#role]
    return this.#average(amount, (name) => level[name] - this.#means[name])
  }

  /** `amount` as a share of the mean. */
  size(amount: Amount): number {
    return this.#average(amount, (name) => amount[name])
  }

  /** How much fuller `from` is than `to` would be with `amount`, as a share of the mean. If positive, the move is a gain. */
  margin(from: Holder, to: Holder, amount: Amount): number {
    const [source, target] = [from.levels[this.#role], to.levels[this.#role]]
    return this.#average(amount, (name) => source[name] - target[name] - amount[name])
  }

  /** For each measure in which the node is outside the band around the mean, what would bring it back. */
  needsOf(node: Holder): ('filling' | 'emptying')[] {
    return measures.flatMap(({ name, band, bandMin }) => {
      const difference = node.levels[this.#role][name] - this.#means[name]
      if (Math.abs(difference) <= Math.max(band * this.#means[name], bandMin)) return []
      return difference > 0 ? 'emptying' : 'filling'
    })
  }

  /**
   * Returns the levels of a node for `hasChanged`. The first number encodes what else decides whether it can balance: its pinned
   * groups and its free space.
   */
  levelsOf(node: Holder): number[] {
    const level = node.levels[this.#role]
    const isRoomy = hasRoom(node, this.#role, this.#means.bytes / this.#units.count, spaceLevels.roomy)
    const pinned = [...node.groups].filter(({ isPinned }) => isPinned).length
    return [
      2 * pinned + Number(isRoomy),
      ...measures.map(
        ({ name, band, bandMin }) =>
          (level[name] - this.#means[name]) / Math.max(this.#units[name], bandMin / band),
      ),
    ]
  }

  /**
   * Whether the node has too many bytes or too much load, and `amount` has enough of that measure to be worth a split. Small
   * clusters count too, unlike in `needsOf`.
   */
  relieves(node: Holder, amount: Amount): boolean {
    const level = node.levels[this.#role]
    return measures.some(
      ({ name, band }) =>
        level[name] - this.#means[name] > (band + overload) * this.#units[name] &&
        amount[name] > overload * this.#units[name],
    )
  }

  #average(amount: Amount, valueFor: (name: keyof Amount) => number): number {
    let [sum, weights] = [0, 0]
    for (const { name, weight } of measures) {
      const part = (weight * amount[name]) / this.#units[name]
      sum += (part * valueFor(name)) / this.#units[name]
      weights += part
    }
    return sum / weights
  }
}

/** Whether two results of `levelsOf` differ by more than noise. */
export function hasChanged(
  [facts, ...levels]: readonly number[],
  [factsNow, ...now]: readonly number[],
): boolean {
  return (
    facts !== factsNow ||
    measures.some(({ noise }, at) => Math.abs((levels[at] ?? 0) - (now[at] ?? 0)) > noise)
  )
}

export function amountOf({ bytes, load }: Pick<Amount, 'bytes' | 'load'>): Amount {
  return { bytes, load, count: 1 }
}
