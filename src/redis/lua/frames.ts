/**
 * Resumable calls. A resumable function does not run when it is called: it leaves a _frame_, a generator, with the machine and
 * returns `framePending`. Its caller then yields, and `runFrames` runs the new frame. So the frames of a script wait on the heap,
 * take no room on JavaScript's stack, and can all pause.
 */
import type { Meter } from './meter.ts'
import { LuaError, type Result, type Value } from './values.ts'

/** Why frames stop: the host wants a pause, or `coroutine.yield` passes these values. */
export type Suspension = 'pause' | readonly Value[]

/** A running resumable function. It yields `call` or `tail` when a call that it makes is pending, and then gets the result. */
export type Frame = Generator<'call' | 'tail' | Suspension, Result, Result>

/** A call that can stop. After it has yielded the values of `coroutine.yield`, it gets those of `coroutine.resume`. */
export type Suspendable = Generator<Suspension, Result, Result>

/** The part of the machine that frames need. */
interface FrameSource {
  readonly meter: Meter
  readonly location: string
  takeFrame(): Frame
  replaceCall(): Result
}

/** A function returns this when its caller must run its frame. */
export const framePending: readonly Value[] = []
/** A function returns this when its caller must make its tail call (a trampoline). */
export const tailCallPending: readonly Value[] = []

/**
 * Runs the frame of the innermost call, and those that it calls, and returns its result. `mayYield`: it is a coroutine's body.
 */
export function* runFrames(machine: FrameSource, first: Frame, mayYield: boolean): Suspendable {
  const callers: Frame[] = []
  const areTailCalls: boolean[] = []
  let frame = first
  let result: Result
  for (;;) {
    if (machine.meter.isPauseDue) yield 'pause'
    const step = frame.next(result)
    if (step.done === true) {
      result = step.value
      // As in plain functions, a pending tail call is made by the nearest caller that is not itself in a tail call.
      while (result === tailCallPending && areTailCalls.at(-1) !== true) result = machine.replaceCall()
      const next = result === framePending ? machine.takeFrame() : callers.pop()
      if (next === undefined) return result
      if (result !== framePending) areTailCalls.pop()
      frame = next
    } else if (step.value === 'call' || step.value === 'tail') {
      callers.push(frame)
      areTailCalls.push(step.value === 'tail')
      frame = machine.takeFrame()
    } else if (step.value === 'pause' || mayYield) result = yield step.value
    else throw new LuaError('attempt to yield across metamethod/C-call boundary', machine.location)
  }
}
