import { copyBytes, present } from '../../base/util/index.ts'
import {
  type Fold,
  firstEndOf,
  floorTo,
  isTimedTable,
  type KeyedNode,
  type Outlet,
  type Step,
} from '../plan/index.ts'
import { codecOf, inheritedHeaders } from './codecs.ts'
import { Element } from './element.ts'
import { ofCodec } from './failures.ts'
import { behind, keepsUnmatched } from './lateness.ts'
import type { Cell, Outbox } from './outbox.ts'
import type { Line } from './packs.ts'
import { after, each, type Pending } from './pending.ts'
import {
  checkedKey,
  copyOf,
  freeze,
  invalid,
  isSameFrozen,
  keyOf,
  kindOf,
  thaw,
  timeMsMax,
} from './values.ts'

/**
 * A result that is further ahead of the clock gets the current time as its timestamp. The end of a batch job closes windows that
 * end in the future, and brokers may refuse such a timestamp.
 */
const timestampAheadMsMax = 600_000

/** Takes a value through steps, up to the outbox. */
export type Run = (value: unknown, element: Element) => Pending

/** The times of a task. */
export interface Origin {
  readonly nowMs: number
  /** In a source task, the watermark before the current record. After a shuffle, the position of the current value. */
  readonly watermarkMs: number
}

/**
 * Returns the function that takes a value through an outlet. A handler may change its value, so all branches but the last get a
 * copy.
 */
export function runOf(outlet: Outlet, outbox: Outbox, origin: Origin): Run {
  const runs = outlet.map((step, i): Run => {
    const run = runOfStep(step, outbox, origin)
    return i === outlet.length - 1 || step.kind === 'sink'
      ? run
      : (value, element) => run(copyOf(value), element)
  })
  if (runs.length === 1) return runs[0] as Run
  const call = (run: Run, value: unknown, element: Element): Pending => run(value, element)
  return (value, element) => each(runs, call, value, element)
}

/** Returns the result of `add` or `merge`, and throws if it is undefined. */
export function checkedTotal(total: unknown): unknown {
  if (total === undefined) throw invalid('the function of an aggregate must return the new value')
  return total
}

function runOfStep(step: Step, outbox: Outbox, origin: Origin): Run {
  if (step.kind === 'send') return sendOf(step.to, step.port, outbox, origin)
  if (step.kind === 'sink') {
    const { topic } = step
    const codec = codecOf(step, outbox.schemas)
    const publish = (encoded: unknown, { keyBytes: key, timeMs, source }: Element): undefined => {
      if (encoded === undefined && key === undefined)
        throw invalid(`a record for ${topic} has neither key nor value`)
      const timestamp = timeMs > origin.nowMs + timestampAheadMsMax ? origin.nowMs : timeMs
      outbox.publish({
        topic,
        key,
        // The bytes are copied, because a handler or codec may reuse its buffer.
        value: typeof encoded === 'object' ? copyBytes(encoded as Uint8Array) : (encoded as string),
        headers: source && inheritedHeaders(source, key, encoded),
        timestamp,
      })
    }
    return (value, element) =>
      after(value === undefined ? value : ofCodec(codec.encode(value)), publish, element)
  }
  const next = runOf(step.next, outbox, origin)
  if (step.kind === 'merge') return next
  if (step.kind === 'branch') {
    const rest = runOf(step.rest, outbox, origin)
    const choose = (isChosen: unknown, value: unknown, element: Element): Pending =>
      (isChosen ? next : rest)(value, element)
    return (value, element) => after(step.test(value, element), choose, value, element)
  }
  const { handler } = step
  switch (step.kind) {
    case 'map':
      return (value, element) => after(handler(value, element), next, element)
    case 'filter': {
      const pass = (isKept: unknown, value: unknown, element: Element): Pending =>
        isKept ? next(value, element) : undefined
      return (value, element) => after(handler(value, element), pass, value, element)
    }
    case 'flatMap': {
      const spread = (values: unknown, element: Element): Pending =>
        each(listOf(values, outbox), next, element)
      return (value, element) => after(handler(value, element), spread, element)
    }
    case 'key': {
      const isOptional = step.next.some(
        (each) => each.kind === 'send' && keepsUnmatched(each.to.operator, each.port),
      )
      const rekey = (key: unknown, value: unknown, { timeMs, source }: Element): Pending =>
        isOptional && (key === undefined || key === null)
          ? next(value, new Element(undefined, timeMs, source && { ...source, key: undefined }))
          : next(value, new Element(keyOf(key), timeMs, source))
      return (value, element) => after(handler(value, element), rekey, value, element)
    }
  }
}

function sendOf(node: KeyedNode, port: 0 | 1, outbox: Outbox, origin: Origin): Run {
  const route = present(
    outbox.routes.find(({ stage }) => stage.node === node),
    'a stage has a route to each receiver',
  )
  const { operator, isOrdered } = node
  const kind = port === 0 ? '0' : '1'
  const isKeyOptional = keepsUnmatched(operator, port)
  const tellsWritten =
    route.sourceCount !== undefined &&
    route.stage.senders.some((sender) => sender.kind === 'source' && isTimedTable(sender.node))
  const send: Run = (value, element): undefined => {
    const key = element.key === undefined && isKeyOptional ? undefined : checkedKey(element.key)
    const { timeMs } = element
    const writtenMs = tellsWritten
      ? Math.min(Math.max(0, element.source?.timestamp ?? 0), timeMsMax)
      : undefined
    const line: Line = { kind, timeMs, positionMs: timeMs, writtenMs, key, text: freeze(value) }
    outbox.shuffle(route, timeMs < origin.watermarkMs ? behind(node, line, origin.watermarkMs) : line)
  }
  if (!('fold' in operator) || operator.fold.merge === undefined || isOrdered) return send

  const fold: Fold = operator.fold
  // The functions of a program may change a total in place and then throw, so its cell keeps a frozen copy.
  const isBuiltIn = fold.name !== 'aggregate'
  const keep = (total: unknown, cell: Cell, { timeMs }: Element): undefined =>
    void outbox.combine(
      cell,
      isBuiltIn || typeof total === 'number' ? total : freeze(checkedTotal(total)),
      timeMs,
    )
  const combine: Run = (value, element) => {
    let paneMs = 0
    if (operator.kind === 'window') {
      // A record that a receiver may find late is sent alone, because it could not be told from the others once combined.
      const endMs = firstEndOf(operator.windows, element.timeMs)
      if (endMs <= origin.watermarkMs || endMs <= route.promisedMs) return send(value, element)
      paneMs = floorTo(route.stage.grid, element.timeMs)
    }
    const cell = outbox.cellOf(route, paneMs, element.key)
    const total = typeof cell.total === 'string' ? thaw(cell.total) : (cell.total ?? copyOf(fold.initial()))
    return after(fold.add(total, value, element), keep, cell, element)
  }
  if (isBuiltIn) return combine
  let run: Run = async (value, element) => {
    run = (await isInitialNeutral(fold)) ? combine : send
    await run(value, element)
  }
  return (value, element) => run(value, element)
}

/**
 * Whether merging two initial values gives the initial value. Only then may records be combined: each combined part begins with
 * `initial()`, and the number of parts depends on timing.
 */
async function isInitialNeutral(fold: Fold): Promise<boolean> {
  const initial = (): unknown => copyOf(fold.initial())
  try {
    return isSameFrozen(await fold.merge?.(initial(), initial()), initial())
  } catch {
    // A `merge` that fails on initial values proves nothing, and not to combine is always right.
    return false
  }
}

function listOf(values: unknown, outbox: Outbox): unknown[] {
  if (typeof values !== 'object' || values === null || !(Symbol.iterator in values))
    throw invalid(`the function of flatMap must return an array or another iterable, not ${kindOf(values)}`)
  const list: unknown[] = []
  for (const value of values as Iterable<unknown>) {
    outbox.expand()
    list.push(value)
  }
  return list
}
