import { type Arguments, makeFunction, makeLibrary } from './arguments.ts'
import { CallStack } from './call-stack.ts'
import type { Frame, Suspendable } from './frames.ts'
import type { Machine } from './machine.ts'
import { costs } from './meter.ts'
import { LuaError, type LuaFunction, type Table, Userdata, type Value } from './values.ts'

/** The stack depth of entering a coroutine. */
const resumeDepth = 4

interface Coroutine {
  readonly body: LuaFunction
  readonly stack: CallStack
  call: Suspendable | undefined
  status: 'suspended' | 'running' | 'normal' | 'dead'
}

const coroutines = new WeakMap<Userdata, Coroutine>()

/** The library `coroutine`. As in Lua 5.1, nothing yields through `pcall`, a metamethod or an iterator. */
export function makeCoroutineLibrary(machine: Machine): Table {
  const library = makeLibrary(machine, {
    create,
    resume: (args) => machine.defer(resume(machine, coroutineOf(args), args.values.slice(1))),
    running: () => machine.stack.coroutine,
    status: (args) => coroutineOf(args).status,
    wrap: (args) => {
      const coroutine = coroutines.get(create(args)) as Coroutine
      return makeFunction(machine, ({ values }) => machine.defer(resumeOrFail(machine, coroutine, values)))
    },
  })
  library.set('yield', (...values) => machine.defer(yieldValues(values)))
  return library
}

function create(args: Arguments): Userdata {
  const body = args.value(1)
  if (typeof body !== 'function') throw args.wrong(1, 'Lua function expected')
  args.machine.meter.spend(costs.error)
  const thread = new Userdata('thread')
  coroutines.set(thread, { body, stack: new CallStack(thread), call: undefined, status: 'suspended' })
  return thread
}

function coroutineOf(args: Arguments): Coroutine {
  const thread = args.value(1)
  const coroutine = thread instanceof Userdata ? coroutines.get(thread) : undefined
  if (coroutine === undefined) throw args.wrong(1, 'coroutine expected')
  return coroutine
}

/** Resumes a coroutine. Returns true and the values that it yields or returns, or false and its error. */
function* resume(
  machine: Machine,
  coroutine: Coroutine,
  values: readonly Value[],
): Generator<'pause', readonly Value[], unknown> {
  if (coroutine.status !== 'suspended') return [false, `cannot resume ${coroutine.status} coroutine`]
  const outerStack = machine.stack
  const depthMax = outerStack.depthMax - outerStack.depth - resumeDepth
  if (coroutine.stack.depth >= depthMax) {
    machine.hasOverflowed = true
    return [false, 'C stack overflow']
  }
  machine.meter.spend(costs.conversion)
  const resumer = outerStack.coroutine && coroutines.get(outerStack.coroutine)
  if (resumer !== undefined) resumer.status = 'normal'
  coroutine.status = 'running'
  coroutine.stack.depthMax = depthMax
  machine.stack = coroutine.stack
  try {
    coroutine.call ??= machine.callSuspendable(coroutine.body, values, true)
    let step = coroutine.call.next(values)
    for (; step.done !== true && step.value === 'pause'; step = coroutine.call.next()) yield 'pause'
    coroutine.status = step.done === true ? 'dead' : 'suspended'
    return [true, ...machine.all(step.value)]
  } catch (error) {
    if (!(error instanceof LuaError)) throw error
    machine.hasOverflowed ||= error.isOverflow
    machine.meter.spend(costs.error * coroutine.stack.count)
    coroutine.status = 'dead'
    return [false, error.value]
  } finally {
    if (resumer !== undefined) resumer.status = 'running'
    machine.stack = outerStack
  }
}

function* resumeOrFail(machine: Machine, coroutine: Coroutine, values: readonly Value[]): Frame {
  const [isFine, ...results] = yield* resume(machine, coroutine, values)
  if (isFine === true) return results
  const text = machine.stringOf(results[0])
  throw text === undefined ? new LuaError(results[0], machine.location) : machine.error(text)
}

function* yieldValues(values: readonly Value[]): Frame {
  return yield values
}
