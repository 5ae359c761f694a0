// Chooses the points of a run and their order: first one point for every kind of call, then a second one of each, and so on. So a
// short run covers every kind. The order is a circle, and a run can begin anywhere on it.
import { crc32c } from '../../src/base/util/index.ts'
import { type Action, boundaryOf } from './interposer.ts'
import type { SweepOptions } from './lab.ts'
import { phases } from './life.ts'

/** A position on the circle has 32 bits. The upper ones are the rank of the point within its kind, the lower ones are random. */
const rankShift = 24
const rankMax = 255

export interface Point {
  readonly phase: number
  readonly at: number
  readonly action: Action
  /** The call in the recorded life. Another life may make a neighbouring call at this number. */
  readonly call: string
}

export interface Placed<Any> {
  readonly point: Any
  readonly place: number
}

export function pointName({ phase, at, action }: Point): string {
  return `${phases[phase]?.name}:${at}:${action}`
}

/**
 * Returns all points, or those with the wanted name or call, in the order of the circle from `from` on. A name ends in the number
 * of the call and the action.
 */
export function choosePoints<Any extends Pick<Point, 'call'>>(
  all: readonly Any[],
  { seed, from, point: wanted, call }: SweepOptions,
  nameOf: (point: Any) => string,
): Placed<Any>[] {
  const drawn = all
    .filter((point) => wanted === undefined || nameOf(point).startsWith(wanted))
    .filter((point) => call === undefined || new RegExp(call).test(point.call))
    .map((point) => ({ point, draw: crc32c(new TextEncoder().encode(`${seed} ${nameOf(point)}`)) }))
    .sort((left, right) => left.draw - right.draw)
  const seen = new Map<string, number>()
  const placed = drawn.map(({ point, draw }) => {
    const kind = `${nameOf(point).replace(/^.*:\d+:/, '')} ${boundaryOf(point.call)}`
    const rank = seen.get(kind) ?? 0
    seen.set(kind, rank + 1)
    return { point, place: ((Math.min(rank, rankMax) << rankShift) | (draw >>> (32 - rankShift))) >>> 0 }
  })
  const distance = ({ place }: { place: number }): number => (place - from) >>> 0
  return placed.sort((left, right) => distance(left) - distance(right))
}

/** Where to continue after a run that tested the first `taken` points. After a complete run, that is its own start. */
export function nextPlace(chosen: readonly Placed<unknown>[], taken: number): number {
  return (chosen[taken] ?? chosen[0])?.place ?? 0
}
