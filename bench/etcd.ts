// Compares two servers, usually Quorate and etcd, on one machine with the same load. They alternate. See README.md.

import { type ProcessCluster, startCluster } from '../test/processes/harness.ts'
import { Arguments } from '../test/support/arguments.ts'
import { measureCatchUp, measureStability } from './cluster-parts.ts'
import type { Load } from './h2load.ts'
import { type KeyOperationName, keyOperationNames } from './load/requests.ts'
import { describeCommit, describeMachine, run } from './machine.ts'
import {
  type ManyClientsSizes,
  manyClientsSizes,
  measureBigRange,
  measureConnections,
  measureExpiry,
  measureKeepAlives,
  measureWatchDelay,
  measureWatchers,
} from './many-clients.ts'
import {
  fill,
  type LoadName,
  leaderOf,
  loads,
  type Measurement,
  measureFirstWrite,
  measureIdle,
  measureLeaderKill,
  measureLoad,
  measureLoaded,
  measureRandomLoad,
  type OperationName,
  operations,
  versionOf,
} from './parts.ts'
import { storeResult } from './result-file.ts'
import { Rounds, type Sample } from './rounds.ts'
import { startSecureCluster } from './secure-cluster.ts'
import { listMeasurements, prepareLists, secureKeyCount, secureMeasurements } from './secure-parts.ts'
import { type TableRow, tableOf } from './table.ts'

const partNames = [
  'one',
  'three',
  'one-random',
  'three-random',
  'first-write',
  'idle',
  'loaded',
  'leader-kill',
  'big-range',
  'watchers',
  'leases',
  'connections',
  'lists',
  'tls',
  'tls-lists',
  'catch-up',
  'stability',
]

/** Parts that start a new node for each measurement. The keys are the names of the rows. */
const manyClientsParts: Readonly<
  Record<string, Readonly<Record<string, (command: string, sizes: ManyClientsSizes) => Promise<Sample>>>>
> = {
  'big-range': { 'range of 10,000 keys x 1 KiB': measureBigRange },
  watchers: {
    '1,000 watchers of a prefix': measureWatchers,
    '1,000 watchers beside readers': measureWatchDelay,
  },
  leases: { '10,000 leases kept alive': measureKeepAlives, '10,000 leases expire': measureExpiry },
  connections: { '1,000 connections, 10,000 watches': measureConnections },
}

/** For the loads of "catch-up" and "stability". */
const warmUpMs = 2_000

const usage = `npm run bench -- --parts PARTS [options]
  --a etcd --b bin/quorate   the two server commands; etcd's flags are appended
  --sides a,b                the sides to measure
  --parts ${partNames.join(',')}   or all
  --operations put,range-linearizable,range-serializable,transaction  --loads 1x1,100x1,100x10
  --random-operations ${keyOperationNames.join(',')}
  --rounds 3                 of each measurement; the median counts
  --scale 100                percentage of the requests of a load
  --objects 100000           of "lists" and "tls-lists"
  --keys 1000000             of "loaded", "catch-up", "stability" and the random parts
  --seconds 5                duration of a load that runs for a time and not for a number of requests, at --scale 100
  --behind-mib 1024          data that the follower of "catch-up" has missed
  --catch-up-load 100x10     puts meanwhile; one of the loads
  --minutes 30               of "stability"
  --out bench/results        where the result is stored; "none" stores nothing`

type Side = 'a' | 'b'
type Row = { name: string; metric: string; better: 'higher' | 'lower'; a: number; b: number; ratio: number }

/** Higher is better for rates and for shares that are kept, lower for all other metrics. */
const isHigherBetter = (metric: string): boolean => metric.includes('PerSecond') || metric.startsWith('share')

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const commands = { a: options.text('a', 'etcd'), b: options.text('b', 'bin/quorate') }
  const sides = options.list('sides', 'a,b').map(sideOf)
  const parts = options.list('parts', 'all').flatMap((part) => (part === 'all' ? partNames : part))
  const wantedOperations = options.list('operations', Object.keys(operations).map(nameOf).join(','))
  const wantedRandomOperations = options
    .list('random-operations', keyOperationNames.join(','))
    .map(randomOperationOf)
  const wantedLoads = options.list('loads', Object.keys(loads).join(','))
  const rounds = options.number('rounds', 3)
  const percent = options.number('scale', 100)
  const keys = options.number('keys', 1_000_000)
  const objects = options.number('objects', 100_000)
  const countedMs = Math.round(options.number('seconds', 5) * 10 * percent)
  const behindMib = options.number('behind-mib', 1_024)
  const catchUpLoad = options.text('catch-up-load', '100x10')
  const minutes = options.number('minutes', 30)
  const out = options.text('out', 'bench/results')
  options.refuseUnknown()
  for (const part of parts) if (!partNames.includes(part)) options.fail(`unknown part ${part}`)
  const bench = new Bench(commands, sides, rounds)
  const chosenLoads = wantedLoads.map((name) => loadOf(name, percent))
  const fixed = wantedOperations.map(operationOf).flatMap((operation) =>
    chosenLoads.map(({ name, load }) => ({
      name: `${operation} ${name}`,
      // Lets compilers and caches settle; not counted.
      warmUp: (cluster: ProcessCluster) => measureLoad(cluster, operation, partOf(load, 0.25)),
      measure: (cluster: ProcessCluster) => measureLoad(cluster, operation, load),
    })),
  )
  const random = wantedRandomOperations.flatMap((operation) =>
    chosenLoads.map(({ name, load: { connections, streams } }) => {
      const load = { connections, streams, keyCount: keys, countedMs }
      return {
        name: `${operation} of ${keys} keys ${name}`,
        measure: (cluster: ProcessCluster) => measureRandomLoad(cluster, operation, load),
      }
    }),
  )
  for (const size of [1, 3]) {
    const nodes = size === 1 ? 'one' : 'three'
    if (parts.includes(nodes)) await bench.throughput(size, fixed)
    if (!parts.includes(`${nodes}-random`)) continue
    await bench.throughput(size, random, async (cluster) => fill((await leaderOf(cluster)).endpoint, keys))
  }
  const fillLists = (cluster: ProcessCluster): Promise<void> => prepareLists(cluster, objects)
  if (parts.includes('lists')) {
    await bench.throughput(1, listMeasurements(objects), fillLists)
  }
  if (parts.includes('tls')) {
    const prepare = ({ endpoints: [endpoint = ''] }: ProcessCluster): Promise<void> =>
      fill(endpoint, secureKeyCount)
    await bench.throughput(1, secureMeasurements(countedMs), prepare, startSecureCluster)
  }
  if (parts.includes('tls-lists')) {
    await bench.throughput(1, listMeasurements(objects), fillLists, startSecureCluster)
  }
  if (parts.includes('first-write')) {
    await bench.compare('start to first write', async (command) => ({ ms: await measureFirstWrite(command) }))
  }
  if (parts.includes('idle')) {
    await bench.compare('idle', async (command) => ({ residentBytes: await measureIdle(command) }))
  }
  if (parts.includes('loaded')) {
    await bench.compare(`${keys} keys of 256 bytes`, (command) => measureLoaded(command, keys), 1)
  }
  if (parts.includes('leader-kill')) {
    await bench.compare('leader kill to next write', async (command) => ({
      ms: await measureLeaderKill(command),
    }))
  }
  for (const part of parts) {
    for (const [name, measure] of Object.entries(manyClientsParts[part] ?? {})) {
      await bench.compare(name, (command) => measure(command, { ...manyClientsSizes, countedMs }))
    }
  }
  if (parts.includes('catch-up')) {
    const { connections, streams } = loadOf(catchUpLoad, percent).load
    const sizes = { behindMib, connections, streams, keyCount: keys, warmUpMs, countedMs }
    const name = `follower ${behindMib} MiB behind, puts ${catchUpLoad}`
    await bench.compare(name, (command) => measureCatchUp(command, sizes), 1)
  }
  if (parts.includes('stability')) {
    const sizes = { keyCount: keys, warmUpMs, compactEveryMs: 10_000, ms: minutes * 60_000 }
    await bench.compare(`${minutes} minutes of churn`, (command) => measureStability(command, sizes), 1)
  }
  if (bench.rows.length === 0) throw new Error('nothing was measured')
  bench.print()
  if (out !== 'none') await store(out, parts, commands, bench)
}

class Bench {
  readonly rows: Row[] = []
  /** For the documentation. */
  readonly tableRows: TableRow[] = []
  readonly taken = new Rounds()
  readonly #commands: { a: string; b: string }
  readonly #sides: readonly Side[]
  readonly #rounds: number

  constructor(commands: { a: string; b: string }, sides: readonly Side[], rounds: number) {
    this.#commands = commands
    this.#sides = sides
    this.#rounds = rounds
  }

  async throughput(
    size: number,
    measurements: readonly Measurement[],
    prepare: (cluster: ProcessCluster) => Promise<void> = async () => undefined,
    start: typeof startSecureCluster = startCluster,
  ): Promise<void> {
    const clusters: { a?: ProcessCluster; b?: ProcessCluster } = {}
    try {
      for (const side of this.#sides) {
        clusters[side] = await start(this.#commands[side], { label: `bench-${side}`, size })
        await prepare(started(clusters, side))
      }
      for (const { name, shown, warmUp, measure } of measurements) {
        for (const side of this.#sides) await warmUp?.(started(clusters, side))
        const nodes = size === 1 ? 'one node' : `${size} nodes`
        await this.#measureRounds(`${nodes}, ${name}`, this.#rounds, (side) =>
          measure(started(clusters, side)),
        )
        const row = this.rows.findLast(({ metric }) => metric === shown?.metric)
        if (shown === undefined || row === undefined) continue
        const { metric, ratio } = shown
        this.tableRows.push({ work: name, metric, target: { ratio }, values: [row.a, row.b] })
      }
    } finally {
      await clusters.a?.stop()
      await clusters.b?.stop()
    }
  }

  async compare(
    name: string,
    measure: (command: string) => Promise<Sample>,
    rounds = this.#rounds,
  ): Promise<void> {
    await this.#measureRounds(name, rounds, (side) => measure(this.#commands[side]))
  }

  print(): void {
    console.log(`\na = ${this.#commands.a}, b = ${this.#commands.b}; medians; ratio above 1: b is better`)
    for (const row of this.rows) {
      const value = (number: number): string => show(number, row.metric).padStart(12)
      const ratio = Number.isNaN(row.ratio) ? '-' : row.ratio.toFixed(2)
      console.log(
        `${row.name.padEnd(40)} ${row.metric.padEnd(26)} ${value(row.a)} ${value(row.b)} ${ratio.padStart(7)}`,
      )
    }
    const { a, b } = this.#commands
    if (this.tableRows.length > 0) console.log(`\n${tableOf([a, b], this.tableRows, true)}`)
  }

  async #measureRounds(
    name: string,
    rounds: number,
    measure: (side: Side) => Promise<Sample>,
  ): Promise<void> {
    const medians = await this.taken.measure(name, this.#sides, rounds, measure)
    for (const metric of Object.keys(medians.get('a') ?? medians.get('b') ?? {})) {
      const medianOf = (side: Side): number => medians.get(side)?.[metric] ?? Number.NaN
      const [a, b] = [medianOf('a'), medianOf('b')]
      const better = isHigherBetter(metric) ? 'higher' : 'lower'
      const ratio = a === b ? 1 : better === 'higher' ? b / a : a / b
      this.rows.push({ name, metric, better, a, b, ratio })
    }
  }
}

function started(clusters: { a?: ProcessCluster; b?: ProcessCluster }, side: Side): ProcessCluster {
  const cluster = clusters[side]
  if (cluster === undefined) throw new Error(`side ${side} is not started`)
  return cluster
}

async function store(
  directory: string,
  parts: readonly string[],
  commands: { a: string; b: string },
  bench: Bench,
): Promise<void> {
  const { commit, dirty } = describeCommit()
  const date = new Date().toISOString().slice(0, 10)
  const versions = { a: await versionOf(commands.a), b: await versionOf(commands.b) }
  const result = {
    date,
    commit,
    dirty,
    machine: { ...describeMachine(), h2load: run('h2load', ['--version']) },
    commands,
    versions,
    medians: bench.rows,
    samples: bench.taken.samples,
  }
  // The file name contains the parts, so that a directory listing tells them.
  const path = storeResult(directory, parts.join('-'), result)
  console.log(`stored in ${path}`)
}

function sideOf(name: string): Side {
  if (name !== 'a' && name !== 'b') throw new Error(`unknown side ${name}`)
  return name
}

function operationOf(name: string): OperationName {
  const found = Object.keys(operations).find((operation) => nameOf(operation) === name)
  if (found === undefined) throw new Error(`unknown operation ${name}`)
  return found as OperationName
}

/** The spelling on the command line. */
function nameOf(operation: string): string {
  return operation.replaceAll(' ', '-')
}

function randomOperationOf(name: string): KeyOperationName {
  const found = keyOperationNames.find((operation) => operation === name)
  if (found === undefined) throw new Error(`unknown operation with random keys: ${name}`)
  return found
}

function partOf(load: Load, share: number): Load {
  return { ...load, requests: Math.max(load.connections, Math.round(load.requests * share)) }
}

function loadOf(name: string, percent: number): { name: string; load: Load } {
  const load = loads[name as LoadName]
  if (load === undefined) throw new Error(`unknown load ${name}`)
  return {
    name,
    load: partOf(load, percent / 100),
  }
}

function show(value: number, metric: string): string {
  if (Number.isNaN(value)) return '-'
  if (!/^bytes|Bytes$/.test(metric)) return value >= 100 ? String(Math.round(value)) : value.toFixed(2)
  const isSmall = value < 1024 * 1024
  return isSmall ? `${(value / 1024).toFixed(1)} KiB` : `${(value / 1024 / 1024).toFixed(1)} MiB`
}

await main()
