import { Order, type OrderView } from './order.ts'

/** A member of a sorted set. */
export interface Scored {
  readonly member: string
  readonly score: number
}

/** The members of a sorted set by their scores, and by their bytes where scores are equal. */
export type ScoreOrder = OrderView<Scored>

export function orderByScore(members: Iterable<Scored>): Order<Scored> {
  return new Order(compare, members, scoreOf)
}

function scoreOf({ score }: Scored): number {
  return score
}

function compare(one: Scored, other: Scored): number {
  if (one.score !== other.score) return one.score < other.score ? -1 : 1
  return one.member < other.member ? -1 : one.member > other.member ? 1 : 0
}
