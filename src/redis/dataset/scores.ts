import type { Text } from '../../base/util/index.ts'
import type { ReplySink } from '../codec/index.ts'
import { type Ranks, type ScoredView, shownBytesMax } from '../commands/index.ts'
import { type Owner, PackedOrder, type Packing, PieceTree, type Shape } from '../pieces/index.ts'
import type { HashOrder, Scored, ScoreOrder } from '../structures/index.ts'
import { Fields } from './fields.ts'

const shape: Shape = { hasName: true, value: 'none' }

/** A sorted set. Each member is in two trees: with its score by its hash, and by its score. */
export class Scores {
  readonly #members: Fields
  readonly #byScore: PieceTree

  constructor(owner: Owner) {
    this.#members = new Fields(owner, 'number')
    this.#byScore = new PieceTree(owner, shape)
  }

  get count(): number {
    return this.#members.count
  }

  get order(): ScoreOrder {
    return new PackedOrder(this.#byScore, scoredPacking)
  }

  get byHash(): HashOrder {
    return this.#members.byHash
  }

  has(member: Text): boolean {
    return this.#members.has(member)
  }

  get(member: Text): number | undefined {
    return this.#members.get(member) as number | undefined
  }

  put(member: Text, score: number | undefined): number | undefined {
    const before = this.#members.put(member, score) as number | undefined
    if (before !== undefined) this.#byScore.put(before, member, undefined)
    if (score !== undefined) this.#byScore.put(score, member, '')
    return before
  }

  /** As `Keyspace.showScored`. */
  showScored({ first, end }: Ranks, { withScores, isReverse }: ScoredView, out: ReplySink): number {
    const sizeMax = out.size + shownBytesMax
    let count = 0
    do {
      const piece = this.#byScore.itemsFrom(isReverse ? end - 1 - count : first + count)
      let left = Math.min(end - first - count, isReverse ? piece.index + 1 : piece.count - piece.index)
      for (count += left; left > 0; left--, piece.index += isReverse ? -1 : 1) {
        if (withScores) out.beginPair()
        piece.showName(out)
        if (withScores) out.double(piece.weight())
      }
    } while (count < end - first && out.size < sizeMax)
    return count
  }

  fields(): Iterable<string> {
    return this.#members.fields()
  }

  walk(): Iterable<readonly [string, number]> {
    return this.#members.walk() as Iterable<readonly [string, number]>
  }

  freeSome(): boolean {
    return this.#members.freeSome() || this.#byScore.freeSome()
  }
}

class LazyScored implements Scored {
  readonly score: number
  readonly #nameOf: () => string

  constructor(score: number, nameOf: () => string) {
    this.score = score
    this.#nameOf = nameOf
  }

  get member(): string {
    return this.#nameOf()
  }
}

const scoredPacking: Packing<Scored> = {
  weightOf: ({ score }) => score,
  nameOf: ({ member }) => member,
  read: (item) => ({ member: item.name(), score: item.weight() }),
  probe: (score, nameOf) => new LazyScored(score, nameOf),
}
