import { StringMap } from '../../base/util/index.ts'
import { Order } from '../structures/index.ts'
import { emptyRegister, hasValue } from './register.ts'
import type { StringRegister } from './string.ts'

/**
 * An element of a list. Positions only order the elements (fractional indexing), so one keeps its position while others come and
 * go.
 */
export interface Element {
  readonly position: number
  readonly register: StringRegister
}

/** The elements from left to right. */
export type Elements = Order<Element>

export function orderElements(elements: Iterable<Element>): Elements {
  return new Order((one, other) => one.position - other.position, elements)
}

/** The registers of a list by their fields, which are the positions as strings. */
export class ListRegisters implements Iterable<[string, StringRegister]> {
  readonly elements: Elements = orderElements([])
  readonly #removed = new StringMap<StringRegister>()

  get size(): number {
    return this.elements.count + this.#removed.size
  }

  get(field: string): StringRegister | undefined {
    return this.elements.find(elementAt(field))?.register ?? this.#removed.get(field)
  }

  set(field: string, register: StringRegister): void {
    this.delete(field)
    if (hasValue(register)) this.elements.add({ position: Number(field), register })
    else this.#removed.set(field, register)
  }

  delete(field: string): void {
    if (!this.#removed.delete(field)) this.elements.remove(elementAt(field))
  }

  /** Iterates over a copy of the elements, because a snapshot reads in steps while the list changes, and must miss no element. */
  *[Symbol.iterator](): Iterator<[string, StringRegister]> {
    for (const { position, register } of this.elements.slice(0, this.elements.count))
      yield [`${position}`, register]
    yield* this.#removed
  }
}

function elementAt(field: string): Element {
  return { position: Number(field), register: emptyRegister }
}
