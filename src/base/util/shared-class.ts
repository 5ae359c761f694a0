const isOrdinaryInstance = Function.prototype[Symbol.hasInstance]

/**
 * Lets `instanceof` accept the instances of every copy of this class. Each file of the build has its own copy, and so has each
 * installation of the package. Releases agree on `name`, so it must not change. A subclass needs its own call.
 */
export function shareClass(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`quorate.class.${name}`)
  Object.defineProperty(type.prototype, mark, { value: true })
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, given: unknown): boolean {
      // Subclasses inherit this function.
      if (this !== type) return isOrdinaryInstance.call(this, given)
      return typeof given === 'object' && given !== null && mark in given
    },
  })
}
