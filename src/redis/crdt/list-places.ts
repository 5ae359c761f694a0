import { StringMap } from '../../base/util/index.ts'
import { Order } from './order.ts'
import { emptyPlace, hasValue } from './place.ts'
import type { TextPlace } from './text.ts'

/**
 * An element of a list. Positions are numbers that only say which element comes first, so that an element keeps its position
 * while others come and go.
 */
export interface Element {
  readonly position: number
  readonly place: TextPlace
}

/** The elements from left to right. */
export type Elements = Order<Element>

export function orderElements(elements: Iterable<Element>): Elements {
  return new Order((one, other) => one.position - other.position, elements)
}

/** The places of a list by their fields, which are the positions as text. */
export class ListPlaces implements Iterable<[string, TextPlace]> {
  readonly elements: Elements = orderElements([])
  readonly #removed = new StringMap<TextPlace>()

  get size(): number {
    return this.elements.count + this.#removed.size
  }

  get(field: string): TextPlace | undefined {
    return this.elements.find(elementAt(field))?.place ?? this.#removed.get(field)
  }

  set(field: string, place: TextPlace): void {
    this.delete(field)
    if (hasValue(place)) this.elements.add({ position: Number(field), place })
    else this.#removed.set(field, place)
  }

  delete(field: string): void {
    if (!this.#removed.delete(field)) this.elements.remove(elementAt(field))
  }

  /** A snapshot reads a part at a time while the list changes, and must miss no element. */
  *[Symbol.iterator](): Iterator<[string, TextPlace]> {
    for (const { position, place } of this.elements.slice(0, this.elements.count))
      yield [`${position}`, place]
    yield* this.#removed
  }
}

function elementAt(field: string): Element {
  return { position: Number(field), place: emptyPlace }
}
