/**
 * Long work as a generator. It yields wherever it may be paused, and its caller decides when to go on. So a pure module can share
 * the event loop without knowing of it.
 */
export type Steps<Result> = Generator<void, Result, void>

/** A yield costs as much as a cheap item, so several items make one step. */
const itemsPerStep = 16
/** An item that is a longer string ends its step. */
const shortStringSizeMax = 1_024
/** How many items are sorted in one step. */
const sortedRunSize = 1_024

export function isSteps<Result>(work: Result | Steps<Result>): work is Steps<Result> {
  return (
    typeof work === 'object' &&
    work !== null &&
    !Array.isArray(work) &&
    (work as Steps<Result>).throw !== undefined
  )
}

/** The result of work that may or may not have steps, for `yield*`. */
export function* stepsOf<Result>(work: Result | Steps<Result>): Steps<Result> {
  return isSteps(work) ? yield* work : work
}

/** Passes the result of `work` to `next`. If neither has steps, the result is returned directly, which saves a generator. */
export function afterSteps<Result, Next>(
  work: Result | Steps<Result>,
  next: (result: Result) => Next | Steps<Next>,
): Next | Steps<Next> {
  return isSteps(work) ? continueWith(work, next) : next(work)
}

function* continueWith<Result, Next>(
  work: Steps<Result>,
  next: (result: Result) => Next | Steps<Next>,
): Steps<Next> {
  const rest = next(yield* work)
  return isSteps(rest) ? yield* rest : rest
}

/** Runs all steps without a pause, and returns the result. */
export function finish<Result>(work: Result | Steps<Result>): Result {
  if (!isSteps(work)) return work
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

/** Runs the first step now. Most work ends in it, and then its callers need no generators of their own. */
export function afterFirstStep<Result>(work: Result | Steps<Result>): Result | Steps<Result> {
  if (!isSteps(work)) return work
  const first = work.next()
  return first.done === true ? first.value : afterPause(work)
}

function* afterPause<Result>(begun: Steps<Result>): Steps<Result> {
  try {
    yield
    return yield* begun
  } finally {
    begun.return(undefined as Result)
  }
}

/** Whether a loop should yield after `item`. `count` is the number of items visited, including this one. */
export function endsStep(count: number, item: unknown): boolean {
  return count % itemsPerStep === 0 || (typeof item === 'string' && item.length > shortStringSizeMax)
}

/** Visits the items until `visit` returns true. Returns whether it did. */
export function* someInSteps<Item>(items: Iterable<Item>, visit: (item: Item) => boolean): Steps<boolean> {
  let count = 0
  for (const item of items) {
    if (visit(item)) return true
    if (endsStep(++count, item)) yield
  }
  return false
}

export function* eachInSteps<Item>(items: Iterable<Item>, visit: (item: Item) => unknown): Steps<void> {
  let count = 0
  for (const item of items) {
    visit(item)
    if (endsStep(++count, item)) yield
  }
}

export function* mapInSteps<Item, Result>(
  items: Iterable<Item>,
  convert: (item: Item) => Result,
): Steps<Result[]> {
  const results: Result[] = []
  yield* eachInSteps(items, (item) => results.push(convert(item)))
  return results
}

export function* filterInSteps<Item>(items: Iterable<Item>, isKept: (item: Item) => boolean): Steps<Item[]> {
  const kept: Item[] = []
  yield* eachInSteps(items, (item) => isKept(item) && kept.push(item))
  return kept
}

export function* countInSteps<Item>(items: Iterable<Item>, counts: (item: Item) => boolean): Steps<number> {
  let count = 0
  yield* eachInSteps(items, (item) => counts(item) && count++)
  return count
}

/** A sorted copy, by a stable merge sort. */
export function* sortInSteps<Item>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
): Steps<Item[]> {
  yield
  if (items.length <= sortedRunSize) return items.toSorted(compare)
  const left = yield* sortInSteps(items.slice(0, items.length >> 1), compare)
  const right = yield* sortInSteps(items.slice(items.length >> 1), compare)
  const sorted: Item[] = []
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    const isLeft = j === right.length || (i < left.length && compare(left[i] as Item, right[j] as Item) <= 0)
    if (sorted.push((isLeft ? left[i++] : right[j++]) as Item) % sortedRunSize === 0) yield
  }
  return sorted
}
