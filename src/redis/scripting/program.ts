/**
 * Runs a script or a function and returns its reply.
 *
 * Most scripts are short, and plain functions run them fastest. A script that turns out to be long begins again in its resumable
 * translation, which can pause. Its writes stay, and the history of the first run takes the place of its commands until the
 * second has caught up.
 */
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import {
  aborted,
  LuaError,
  type LuaFunction,
  type Machine,
  type Result,
  Table,
  type Value,
} from '../lua/index.ts'
import { errorMessage } from './redis-library.ts'
import { replyFromValue } from './replies.ts'
import { needsPause } from './script-limit.ts'
import type { Caller, ScriptRun } from './script-run.ts'
import type { ScriptFlags } from './shebang.ts'

export interface Program {
  readonly name: string
  readonly flags: ScriptFlags
  readonly main: LuaFunction
  readonly values: readonly Value[]
  /** Prepares the globals for a second run, and returns the resumable `main`. Undefined if `main` is resumable already. */
  readonly again?: () => LuaFunction
}

/** Runs a program. An error of the script becomes its reply, so its changes stay. Anything else that is thrown undoes them. */
export function runProgram(machine: Machine, program: Program, run: ScriptRun): Reply | Steps<Reply> {
  const { main, values, again, name } = program
  const { pause } = run.caller
  try {
    if (pause === undefined) return replyOf(machine, run, machine.run(main, values))
    const plain = again && runWhileShort(machine, program, run)
    if (plain !== undefined) return replyOf(machine, run, plain.result)
    const steps = machine.runInSteps(again?.() ?? main, values)
    run.limit.allowPauses()
    const first = steps.next()
    if (first.done === true) return replyOf(machine, run, first.value)
    return runWithPauses(machine, { name, run, pause, steps })
  } catch (error) {
    run.close()
    return errorReplyOf(machine, name, error)
  }
}

/**
 * Runs the plain translation.
 * Returns undefined if the script needs a pause; the machine and the run are then ready to start again.
 */
function runWhileShort(
  machine: Machine,
  { main, values }: Program,
  run: ScriptRun,
): { readonly result: Result } | undefined {
  run.record()
  run.limit.throwAtPause()
  try {
    return { result: machine.run(main, values) }
  } catch (error) {
    if (error !== needsPause) throw error
    run.limit.add(machine.reset())
    run.rewind()
    return undefined
  } finally {
    run.limit.forbidPauses()
  }
}

interface Paused {
  readonly name: string
  readonly run: ScriptRun
  readonly pause: NonNullable<Caller['pause']>
  readonly steps: Steps<Result>
}

function* runWithPauses(machine: Machine, { name, run, pause, steps }: Paused): Steps<Reply> {
  try {
    for (;;) {
      yield* pause(run.limit.beginPause())
      run.limit.endPause()
      const step = steps.next()
      if (step.done === true) return replyOf(machine, run, step.value)
    }
  } catch (error) {
    return errorReplyOf(machine, name, error)
  } finally {
    run.close()
  }
}

function replyOf(machine: Machine, run: ScriptRun, result: Result): Reply {
  return replyFromValue(machine.meter, machine.first(result), run.version)
}

function errorReplyOf(machine: Machine, name: string, error: unknown): Reply {
  if (!(error instanceof LuaError)) throw error
  // A script can pass on a stack overflow that it has caught in any form, so each error after one counts as that overflow.
  if (error.isOverflow || machine.hasOverflowed) throw aborted('its calls are nested too deeply')
  const { value } = error
  const text = errorMessage(value) ?? `ERR ${value instanceof Table ? 'unknown error' : machine.show(value)}`
  return { error: `${text} script: ${name}, on @${error.location || machine.location}.` }
}
