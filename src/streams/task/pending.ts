// Handlers may be async, but most are not. These helpers create a promise only behind a handler that has returned one.

/** The promise of some work, or undefined if the work is done already. */
export type Pending = Promise<void> | undefined

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return (
    typeof value === 'object' && value !== null && typeof (value as { then?: unknown }).then === 'function'
  )
}

/** Calls `next` with the result, when it is there. `first` and `second` are passed on, so that a hot caller needs no closure. */
export function after<First = void, Second = void>(
  result: unknown,
  next: (value: unknown, first: First, second: Second) => Pending,
  first?: First,
  second?: Second,
): Pending {
  return isPromise(result)
    ? later(result, next, first as First, second as Second)
    : next(result, first as First, second as Second)
}

async function later<First, Second>(
  result: PromiseLike<unknown>,
  next: (value: unknown, first: First, second: Second) => Pending,
  first: First,
  second: Second,
): Promise<void> {
  await next(await result, first, second)
}

/** Calls `next` for one item after the other. */
export function each<Item, First = void, Second = void>(
  items: readonly Item[],
  next: (item: Item, first: First, second: Second) => Pending,
  first?: First,
  second?: Second,
): Pending {
  for (let i = 0; i < items.length; i++) {
    const pending = next(items[i] as Item, first as First, second as Second)
    if (pending !== undefined)
      return eachLater(pending, items.slice(i + 1), next, first as First, second as Second)
  }
  return undefined
}

async function eachLater<Item, First, Second>(
  pending: Promise<void>,
  items: readonly Item[],
  next: (item: Item, first: First, second: Second) => Pending,
  first: First,
  second: Second,
): Promise<void> {
  await pending
  for (const item of items) await next(item, first, second)
}
