// Runs one seed of a plan. Some seeds run twice to compare the digests. A failure gets a story.
import {
  describeRun,
  drawOptions,
  drawPlacedOptions,
  Journal,
  reduceRun,
  repeats,
  type SimulationOptions,
  type SimulationResult,
  type StartServer,
  simulate,
  simulateTwice,
  tellStory,
  type Violation,
  withDegradedNodes,
  withImpatientClients,
} from '../../src/testing/simulator/index.ts'
import type { RunPlan } from './plan.ts'
import { serverOf } from './servers.ts'

/** The search for a smaller failing run stops after this many times the events of the original run. */
const reduceEffort = 40
/** One of so many seeds has impatient clients. */
const impatientEvery = 8
/** One seed of this many has degraded nodes. */
const degradedEvery = 32
/** One of so many has jobs. */
const jobsEvery = 8

/** The result of a seed, as plain data that can be sent between threads. */
export interface SeedReport {
  readonly seed: number
  /** Summary of the run in one line. */
  readonly line: string
  readonly digest: number
  readonly comparison: 'equal' | 'different' | 'none'
  readonly violations: readonly Violation[]
  /** Several lines that describe a failure. Undefined for a successful run. */
  readonly story: string | undefined
  readonly virtualMs: number
  readonly acknowledgedWrites: number
  readonly watchedEvents: number
  readonly faults: ReadonlyMap<string, number>
  readonly marks: ReadonlyMap<string, number>
}

/** Runs one seed. With `withStory`, a failure is reduced and gets a story; otherwise the report has only the facts. */
export async function runSeed(seed: number, plan: RunPlan, withStory: boolean): Promise<SeedReport> {
  const startServer = serverOf(plan.server)
  const options = optionsOf(seed, plan)
  const isReplayed = plan.replayEvery > 0 && seed % plan.replayEvery === 0
  let result: SimulationResult
  try {
    result = await (isReplayed ? simulateTwice : simulate)(seed, startServer, options)
  } catch (error) {
    return abortedReport(seed, plan, error)
  }
  const isDifferent = result.violations.some(({ promise }) => promise === repeats)
  return {
    seed,
    line: describeRun(result),
    digest: result.digest,
    comparison: isDifferent ? 'different' : isReplayed ? 'equal' : 'none',
    violations: result.violations,
    story: await storyOf(result, startServer, plan, withStory),
    virtualMs: result.virtualMs,
    acknowledgedWrites: result.acknowledgedWrites,
    watchedEvents: result.watchedEvents,
    faults: new Map([...result.faults, ...result.changes]),
    marks: result.marks,
  }
}

function optionsOf(seed: number, { change, server }: RunPlan): SimulationOptions {
  const hasJobs = server === 'quorate' && isFree(change) && seed % jobsEvery === 1
  return { ...drawnFor(seed, change), ...(hasJobs && { jobWorkers: 2 }), ...change }
}

/** Whoever sets further options gets the run that these describe. */
function isFree(change: Partial<SimulationOptions>): boolean {
  return Object.keys(change).every((name) => name === 'dataNodes')
}

function drawnFor(seed: number, change: Partial<SimulationOptions>): SimulationOptions {
  const { redisClients, consistentRedis, dataNodes } = change
  const drawn = dataNodes
    ? drawPlacedOptions(seed, dataNodes)
    : drawOptions(seed, redisClients, consistentRedis)
  if (change.degradedNodes ?? (isFree(change) && !dataNodes && seed % degradedEvery === degradedEvery - 2))
    return withDegradedNodes(seed)
  const isImpatient = change.impatient ?? (isFree(change) && seed % impatientEvery === impatientEvery - 1)
  return isImpatient ? withImpatientClients(drawn, seed) : drawn
}

/** Reports a run that threw an error or did not finish. */
export function abortedReport(seed: number, plan: RunPlan, error: unknown): SeedReport {
  const facts = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return {
    seed,
    line: `seed ${seed}  FAILED  the run was aborted`,
    digest: 0,
    comparison: 'none',
    violations: [{ promise: 'a run ends', facts }],
    story: `# Seed ${seed}: a run ends. To repeat: ${repeatCommandOf(seed, plan, plan.change)}\n${facts}\n`,
    virtualMs: 0,
    acknowledgedWrites: 0,
    watchedEvents: 0,
    faults: new Map(),
    marks: new Map(),
  }
}

async function storyOf(
  result: SimulationResult,
  startServer: StartServer,
  plan: RunPlan,
  withStory: boolean,
): Promise<string | undefined> {
  const [first] = result.violations
  if (first === undefined) return undefined
  if (withStory && plan.isBrief !== true) return explain(result, startServer, plan)
  const command = repeatCommandOf(result.seed, plan, plan.change)
  return `# Seed ${result.seed}: ${first.promise}: ${first.facts}. To repeat:\n# ${command}\n`
}

/** Finds the smallest run that still breaks the first promise, and returns its story. */
async function explain(result: SimulationResult, startServer: StartServer, plan: RunPlan): Promise<string> {
  const { seed, violations } = result
  const promise = violations[0]?.promise
  const effort = plan.reducesWithoutLimit ? Number.POSITIVE_INFINITY : reduceEffort * result.events
  const smallest = promise === repeats ? result : await reduceRun(result, startServer, effort)
  const journal = new Journal()
  const told = await simulate(seed, startServer, smallest.options, journal)
  const command = repeatCommandOf(seed, plan, changesOf(seed, smallest.options))
  const title =
    promise === repeats
      ? `Seed ${seed}: two runs differ (${violations.at(-1)?.facts}). To repeat: ${command}`
      : `Seed ${seed}: ${promise}. Reduced from ${result.events} to ${smallest.events} events. To repeat:\n# ${command}`
  return tellStory(title, { ...told, violations: smallest.violations }, journal)
}

/** Returns the options that differ from those that the seed draws. */
export function changesOf(seed: number, options: SimulationOptions): Partial<SimulationOptions> {
  const { dataNodes = 0, impatient = false, degradedNodes = false } = options
  const drawn: Partial<Record<string, unknown>> = {
    ...drawnFor(seed, { dataNodes, impatient, degradedNodes }),
    dataNodes: 0,
    impatient: false,
    degradedNodes: false,
  }
  const changed = Object.entries(options).filter(
    ([name, value]) => JSON.stringify(value) !== JSON.stringify(drawn[name]),
  )
  // A number of Redis clients makes the seed draw anew, and then without the consistent mode.
  const isRedrawn = options.consistentRedis === true && options.redisClients !== drawn.redisClients
  return {
    ...Object.fromEntries(changed),
    ...(isRedrawn && { consistentRedis: true, redisMode: options.redisMode ?? null }),
  }
}

function repeatCommandOf(seed: number, plan: RunPlan, change: Partial<SimulationOptions>): string {
  const server = plan.server === 'quorate' ? '' : ` --server ${plan.server}`
  const options = Object.keys(change).length === 0 ? '' : ` --options '${JSON.stringify(change)}'`
  return `npm run simulate -- --seed ${seed}${server}${options}`
}
