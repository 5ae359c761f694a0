import { type Failure, mapInTurns, refusal } from '../requests/index.ts'
import type { Call } from './call.ts'

/** How many changes of one request run at a time. Each reads the catalog, and begins again if another one came first. */
const parallelChangesMax = 8
/** After this time, a request begins no further change. */
const changesMsMax = 60_000

/**
 * The results of `change` for the items of a request that changes the catalog. `timedOut` makes the result of one that was not
 * reached, for example because each change waited for a leader.
 */
export function changeEach<Item, Result>(
  { time }: Call,
  items: readonly Item[],
  actions: {
    change(item: NoInfer<Item>): Result | Promise<Result>
    timedOut(item: NoInfer<Item>, failure: Failure): Result
  },
  parallelMax: number = parallelChangesMax,
): Promise<Result[]> {
  const untilMs = time.monotonicMs() + changesMsMax
  const failure = refusal('requestTimedOut', 'the earlier changes of the request took too long')
  return mapInTurns(
    time,
    items,
    (item) => (time.monotonicMs() < untilMs ? actions.change(item) : actions.timedOut(item, failure)),
    parallelMax,
  )
}
