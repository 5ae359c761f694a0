import { type Arguments, makeFunction, makeLibrary } from './arguments.ts'
import { CallStack } from './call-stack.ts'
import type { Machine } from './machine.ts'
import { costs } from './meter.ts'
import { type Body, LuaError, type Table, Userdata, type Value } from './values.ts'

/** The stack depth of entering a coroutine. */
const resumeDepth = 4

interface Coroutine {
  readonly start: (values: readonly Value[]) => ReturnType<Body>
  readonly stack: CallStack
  steps: ReturnType<Body> | undefined
  status: 'suspended' | 'running' | 'normal' | 'dead'
}

/** The library `coroutine`. As in Lua 5.1, nothing yields through `pcall`, a metamethod or an iterator. */
export function makeCoroutineLibrary(machine: Machine): Table {
  const coroutines = new WeakMap<Userdata, Coroutine>()
  let running: Userdata | undefined

  const create = (args: Arguments): Userdata => {
    const callee = args.value(1)
    if (typeof callee !== 'function') throw args.wrong(1, 'Lua function expected')
    machine.meter.spend(costs.error)
    const thread = new Userdata('thread')
    const start = (values: readonly Value[]): ReturnType<Body> => machine.callYielding(callee, '', values)
    coroutines.set(thread, { start, stack: new CallStack(), steps: undefined, status: 'suspended' })
    return thread
  }

  const threadOf = (args: Arguments): Userdata => {
    const thread = args.value(1)
    if (thread instanceof Userdata && coroutines.has(thread)) return thread
    throw args.wrong(1, 'coroutine expected')
  }

  /** True and the values that it yields or returns, or false and its error. */
  const resume = (thread: Userdata, values: readonly Value[]): readonly Value[] => {
    const coroutine = coroutines.get(thread) as Coroutine
    if (coroutine.status !== 'suspended') return [false, `cannot resume ${coroutine.status} coroutine`]
    const [outer, outerStack] = [running, machine.stack]
    const depthMax = outerStack.depthMax - outerStack.depth - resumeDepth
    if (coroutine.stack.depth >= depthMax) return [false, 'C stack overflow']
    machine.meter.spend(costs.conversion * (1 + coroutine.stack.count))
    const resumer = outer && coroutines.get(outer)
    if (resumer !== undefined) resumer.status = 'normal'
    coroutine.status = 'running'
    coroutine.stack.depthMax = depthMax
    machine.stack = coroutine.stack
    running = thread
    try {
      coroutine.steps ??= coroutine.start(values)
      const step = coroutine.steps.next(values)
      coroutine.status = step.done === true ? 'dead' : 'suspended'
      return [true, ...machine.all(step.value)]
    } catch (error) {
      if (!(error instanceof LuaError)) throw error
      machine.meter.spend(costs.error * coroutine.stack.count)
      coroutine.status = 'dead'
      return [false, error.value]
    } finally {
      if (resumer !== undefined) resumer.status = 'running'
      machine.stack = outerStack
      running = outer
    }
  }

  const library = makeLibrary(machine, {
    create,
    resume: (args) => resume(threadOf(args), args.values.slice(1)),
    running: () => running,
    status: (args) => coroutines.get(threadOf(args))?.status,
    wrap: (args) => {
      const thread = create(args)
      return makeFunction(machine, ({ values }) => {
        const [isFine, ...results] = resume(thread, values)
        if (isFine === true) return results
        const text = machine.stringOf(results[0])
        throw text === undefined ? new LuaError(results[0], machine.location) : machine.error(text)
      })
    },
  })
  const pause = machine.resumable(function* (...values) {
    return yield values
  })
  library.set('yield', pause)
  return library
}
