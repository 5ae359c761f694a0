import type { SimulationOptions, StartServer } from './cluster/index.ts'
import type { SimulationResult } from './run-result.ts'
import { simulate } from './simulation.ts'

/**
 * Makes a failing run smaller. It removes kinds of faults, nodes, time and load step by step, and keeps each step after which
 * the run still breaks the promise that it broke first. Returns the smallest run found. Each attempt costs one run. No attempt
 * starts after `eventsMax` events; a limit in events, not in seconds, gives the same result on every machine.
 */
export async function reduceRun(
  failing: SimulationResult,
  startServer: StartServer,
  eventsMax: number = Number.POSITIVE_INFINITY,
): Promise<SimulationResult> {
  const promise = failing.violations[0]?.promise
  let smallest = failing
  let events = 0
  const refused = new Set<string>()
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false
    for (const options of smallerOptions(smallest.options)) {
      const text = JSON.stringify(options)
      if (refused.has(text)) continue
      if (events >= eventsMax) return smallest
      // Some combinations of options are invalid and make the run throw. Such a run does not reproduce the failure.
      const result = await simulate(failing.seed, startServer, options).catch(() => undefined)
      events += result?.events ?? 0
      if (!result?.violations.some((violation) => violation.promise === promise)) {
        refused.add(text)
        continue
      }
      smallest = result
      hasShrunk = true
      break
    }
  }
  return smallest
}

/** All options that are one step smaller than `options`, the largest steps first. */
function smallerOptions(options: SimulationOptions): SimulationOptions[] {
  const smaller: SimulationOptions[] = []
  if (options.faults.length > 0) smaller.push({ ...options, faults: [] })
  if (options.faults.length > 1) {
    for (const kind of options.faults) smaller.push({ ...options, faults: [kind] })
    for (const kind of options.faults) {
      smaller.push({ ...options, faults: options.faults.filter((other) => other !== kind) })
    }
  }
  if (options.maybe.length > 0) smaller.push({ ...options, maybe: [] })
  if (options.nodes > 1) smaller.push({ ...options, nodes: 1 })
  if (options.chaosMs > 500) smaller.push({ ...options, chaosMs: Math.ceil(options.chaosMs / 2) })
  for (const [name, value] of Object.entries(options)) {
    if (value === true) smaller.push({ ...options, [name]: false })
  }
  if (options.clients > 1) {
    smaller.push({ ...options, clients: 1 })
    smaller.push({ ...options, clients: options.clients - 1 })
  }
  if (options.redisClients) {
    smaller.push({ ...options, redisClients: 0, dataMembers: 0 })
    smaller.push({ ...options, redisClients: options.redisClients - 1 })
  }
  if (options.lockClients) smaller.push({ ...options, lockClients: options.lockClients - 1 })
  if (options.jobWorkers) smaller.push({ ...options, jobWorkers: options.jobWorkers - 1 })
  if (options.dataMembers) smaller.push({ ...options, dataMembers: options.dataMembers - 1 })
  if (options.keys > 1) smaller.push({ ...options, keys: 1 })
  if (options.chaosMs > 500) smaller.push({ ...options, chaosMs: Math.ceil(0.8 * options.chaosMs) })
  return smaller
}
