// Parses the command line of `npm run simulate`.
import { availableParallelism } from 'node:os'
import { crc32c, utf8Encode } from '../../src/base/util/index.ts'
import { drawOptions, type SimulationOptions } from '../../src/testing/simulator/index.ts'
import type { Arguments } from '../../test/support/arguments.ts'
import { serverNames } from './servers.ts'

export const usage: string = `npm run simulate -- [options]      simulate whole clusters under faults, in virtual time

What to run (one of):
  --seeds 20              this number of seeds, one line each
  --minutes 3             new seeds for this time; with --seeds, until one of the two is reached
  --until FILE            with --seeds: go on after that number, until this file exists
  --seed N                one seed, twice; prints its digest. Same commit, Node version and options: same output
  --speed                 a fixed load without faults: how many times faster than real time the simulation runs
First seed:
  --from 1                the first seed
  --first-seed-of TEXT    derive it from a text instead, such as a commit hash; the first line of the output shows it
How to run:
  --jobs ${availableParallelism()}                seeds at the same time, each in its own thread (default: the number of cores)
  --replay 10             run every 10th seed twice and compare the digests; also: all, none
  --options JSON          override what the seed draws, such as '{"nodes":1,"faults":["crash"]}'
                          '{"dataNodes":3}' draws runs in which data nodes join, groups move and nodes are drained
                          '{"impatient":true}' draws runs in which clients give up while nodes hang, as one seed in eight does
                          '{"degradedNodes":true}' draws runs with short or slow nodes, as one seed in 32 does
                          '{"jobWorkers":2}' adds a job queue with two workers, as one seed in eight has
  --server quorate        the server under test: ${serverNames.slice(0, 3).join(', ')}, ...
  --reduce                search for the smallest failing run without a limit
  --brief                 print only the broken promise of a failing seed; a story costs up to 40 runs

If a seed breaks a promise, the tool runs it again with fewer faults, nodes, clients and less time, as long as it still
breaks the promise. It prints the story of the smallest run found: faults, starts and ends of servers, elections, and the
calls and watch messages that matter. Exit code 1: a promise was broken.
The last line has the totals: seeds, failures, differing digests, simulated hours, ratio to real time, acknowledged writes.`

/** Seeds have 32 bits. The first seed follows the last one. */
const seedCount = 2 ** 32

export interface Plan {
  readonly kind: 'one' | 'count' | 'minutes' | 'speed'
  /** Number of seeds or minutes; 1 for a single seed. */
  readonly amount: number
  /** A run for some minutes ends earlier after so many seeds. */
  readonly seedsMax?: number
  /** A run of a number of seeds goes on until this file exists. */
  readonly endFile?: string
  readonly firstSeed: number
  readonly jobs: number
  readonly run: RunPlan
}

/** How to run each seed. */
export interface RunPlan {
  readonly server: string
  /** Options that override the drawn ones. */
  readonly change: Partial<SimulationOptions>
  /** Runs every n-th seed twice; 0: none. */
  readonly replayEvery: number
  /** Searches for a smaller failing run without a limit. */
  readonly reducesWithoutLimit: boolean
  /** A failing run is not reduced, and gets no story. Default: false. */
  readonly isBrief?: boolean
}

/** Parses the options. Prints the usage and ends the process if they are invalid. */
export function planOf(options: Arguments): Plan {
  const minutes = options.maybe('minutes')
  const single = options.maybe('seed')
  const count = options.number('seeds', 20)
  const kind = options.flag('speed')
    ? 'speed'
    : single !== undefined
      ? 'one'
      : minutes !== undefined
        ? 'minutes'
        : 'count'
  const from = options.number('from', 1)
  const text = options.maybe('first-seed-of')
  if (text === '' || text === 'true') options.fail('--first-seed-of needs a text')
  if (text !== undefined && options.maybe('from') !== undefined) {
    options.fail('--from and --first-seed-of are two first seeds')
  }
  const firstSeed = kind === 'one' ? Number(single) : text === undefined ? from : seedOfText(text)
  const amount = kind === 'minutes' ? Number(minutes) : kind === 'one' ? 1 : count
  const jobs = options.number('jobs', availableParallelism())
  const endFile = options.maybe('until')
  if (endFile !== undefined && kind !== 'count') options.fail('--until needs --seeds')
  const run = runPlanOf(options, kind === 'one' ? 'all' : '10')
  options.refuseUnknown()
  if (!Number.isSafeInteger(firstSeed) || firstSeed < 0 || firstSeed >= seedCount) {
    options.fail('a seed is a whole number below 2^32')
  }
  if (!(amount > 0)) options.fail('there is nothing to run')
  if (jobs < 1) options.fail('--jobs is at least 1')
  const isBounded = kind === 'minutes' && options.maybe('seeds') !== undefined
  const ends = { ...(isBounded && { seedsMax: count }), ...(endFile !== undefined && { endFile }) }
  return { ...ends, kind, amount, firstSeed, jobs, run }
}

function runPlanOf(options: Arguments, replay: string): RunPlan {
  const server = options.text('server', 'quorate')
  if (!serverNames.includes(server)) options.fail(`--server is one of ${serverNames.join(', ')}`)
  return {
    server,
    change: optionsOf(options),
    replayEvery: replayEveryOf(options, replay),
    reducesWithoutLimit: options.flag('reduce'),
    isBrief: options.flag('brief'),
  }
}

function optionsOf(options: Arguments): Partial<SimulationOptions> {
  const change = parseObject(options.text('options', '{}'))
  if (change === undefined) return options.fail('--options is a JSON object')
  const known = Object.keys(drawOptions(1))
  const unknown = Object.keys(change).filter((name) => !known.includes(name))
  if (unknown.length > 0) options.fail(`--options knows ${known.join(', ')}, not ${unknown.join(', ')}`)
  return change
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined
  } catch {
    return undefined
  }
}

function replayEveryOf(options: Arguments, otherwise: string): number {
  const replay = options.text('replay', otherwise)
  if (replay === 'all') return 1
  if (replay === 'none') return 0
  if (!/^[1-9]\d*$/.test(replay)) options.fail('--replay is all, none, or a number from 1 on')
  return Number(replay)
}

/** Derives a first seed from a text. A commit hash gives a seed that was not chosen by hand. */
export function seedOfText(text: string): number {
  return crc32c(utf8Encode(text))
}

/** The seed `steps` after `first`. */
export function seedAfter(first: number, steps: number): number {
  return (first + steps) % seedCount
}
