import type { KeyContext, Processor, TimerOptions } from '../plan/index.ts'
import { itemKinds, type KeyedOperator, type Scope } from './operator.ts'
import { after, type Pending } from './pending.ts'
import { fromStored, overheadBytes, toStored } from './state.ts'
import { checkCausedSize, freeze, invalid, thaw, timeOf } from './values.ts'

/**
 * The longest chain of timers that set each other without time passing. An endless one would keep a batch job from ending, or
 * time from passing.
 */
const generationsMax = 10_000

type Context = KeyContext<unknown, unknown>

/** What has caused a call. `generation` counts the timers that have led to it at one time, or after a batch job's last record. */
interface Cause {
  readonly key: string
  readonly timeMs: number
  readonly isClockTimer: boolean
  readonly isInputOver: boolean
  readonly generation: number
}

/** Keyed state with timers. A handler works on a copy of the state, and its effects are collected until it has ended. */
export function processOperator(
  scope: Scope,
  processor: Processor<unknown, unknown, unknown>,
): KeyedOperator {
  const { state, agenda, clockAgenda } = scope

  function call(cause: Cause, handler: (context: Context) => unknown): Pending {
    const { key, timeMs, isClockTimer, isInputOver, generation } = cause
    const stored = toStored(key)
    const old = state.get(`s${stored}`)
    let effects: (() => void)[] | undefined = []
    let bytes = 0
    const later = (effect: () => void, length = 0): void => {
      if (effects === undefined) throw invalid('the context of process is used after its handler has ended')
      bytes += length + overheadBytes
      checkCausedSize(bytes, 'output and timers')
      effects.push(effect)
    }
    const timerOf = (given: number, options: TimerOptions = {}): [typeof agenda, number] => {
      if (Object.keys(options).some((name) => name !== 'clock'))
        throw invalid('the only option of a timer is "clock"')
      return [options.clock ? clockAgenda : agenda, timeOf(given)]
    }
    const context: Context = {
      key,
      timeMs,
      isClockTimer,
      isInputOver,
      nowMs: scope.nowMs(),
      state: thaw(old ?? ''),
      emit(value) {
        // The value is copied, because a handler may emit its state and then change it.
        const text = freeze(value)
        later(() => scope.emit(key, timeMs, thaw(text)), text.length)
      },
      setTimer(given, options) {
        if (processor.onTimer === undefined) throw invalid('setTimer needs a handler onTimer')
        const [list, dueMs] = timerOf(given, options)
        const count = isInputOver || dueMs <= timeMs ? generation : 0
        if (count >= generationsMax) {
          const reason = isInputOver ? 'since the input ended; check isInputOver' : 'without a later time'
          throw invalid(`a timer has set the next ${count} times ${reason}`)
        }
        // In an ordered operator, a timer that is set in the past fires at the current time.
        const atMs = list === agenda && scope.isOrdered && !isClockTimer ? Math.max(dueMs, timeMs) : dueMs
        later(() => list.set(atMs, itemKinds.timer + stored, String(count)))
      },
      clearTimer(given, options) {
        const [list, dueMs] = timerOf(given, options)
        later(() => list.delete(dueMs, itemKinds.timer + stored))
      },
    }
    return after(handler(context), (): undefined => {
      const collected = effects ?? []
      effects = undefined
      const text = freeze(context.state)
      if (text === '' && old !== undefined) state.delete(`s${stored}`)
      else if (text !== (old ?? '')) state.set(`s${stored}`, text, old === undefined)
      for (const effect of collected) effect()
    })
  }

  return {
    onEntry: ({ key, timeMs, text }) =>
      call({ key, timeMs, isClockTimer: false, isInputOver: false, generation: 0 }, (context) =>
        processor.onRecord(thaw(text), context),
      ),
    onDue({ timeMs, id, value }, isClockTimer) {
      const isInputOver = scope.isInputOver(timeMs)
      const generation = Number(value) + 1
      const cause = { key: fromStored(id.slice(1)), timeMs, isClockTimer, isInputOver, generation }
      return call(cause, (context) => processor.onTimer?.(context))
    },
  }
}
