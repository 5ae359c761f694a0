type Class = { readonly prototype: object }

/** What the copies of one class in a program know of each other. */
interface Copies {
  exported: Class | undefined
  /** The copies that were loaded before the exported one. */
  readonly early: Class[]
}

const isOrdinaryInstance = Function.prototype[Symbol.hasInstance]

/**
 * Lets `instanceof` accept the instances of every copy of this class. Each file of the build has its own copy, and so has each
 * installation of the package. Releases agree on `name`, so it must not change. A subclass needs its own call.
 */
export function shareClass(type: Class, name: string): void {
  const mark = markOf(name)
  Object.defineProperty(type.prototype, mark, { value: true })
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, given: unknown): boolean {
      // Subclasses inherit this function.
      if (this !== type) return isOrdinaryInstance.call(this, given)
      return typeof given === 'object' && given !== null && mark in given
    },
  })
  const { exported, early } = copiesOf(name)
  if (exported === undefined) early.push(type)
  else type.prototype.constructor = exported as never
}

/**
 * Declares this copy of a shared class to be the one that the package exports. It becomes the `constructor` of the instances of
 * all copies, because programs may compare the two.
 */
export function exportClass(type: Class, name: string): void {
  const copies = copiesOf(name)
  copies.exported = type
  for (const { prototype } of [...copies.early.splice(0), type]) prototype.constructor = type as never
}

function markOf(name: string): symbol {
  return Symbol.for(`quorate.class.${name}`)
}

function copiesOf(name: string): Copies {
  const all = globalThis as Record<symbol, Copies | undefined>
  const copies = all[markOf(name)] ?? { exported: undefined, early: [] }
  // Not enumerable, because test runners report new globals.
  Object.defineProperty(all, markOf(name), { value: copies })
  return copies
}
