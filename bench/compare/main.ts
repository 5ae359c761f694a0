// Measures Quorate beside etcd, Kafka and Redis. See ../README.md.

import { existsSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { exitOnSignals } from '../../test/processes/harness.ts'
import { Arguments } from '../../test/support/arguments.ts'
import { kafkaClassPath, kafkaVersion } from '../kafka-java.ts'
import { describeCommit, describeMachine, run } from '../machine.ts'
import { versionOf } from '../parts.ts'
import { storeResult } from '../result-file.ts'
import { Rounds } from '../rounds.ts'
import { hnswlibVersion, rediSearchModule } from '../search-inputs.ts'
import { etcdSuites } from './etcd.ts'
import { jobSuite } from './jobs.ts'
import { kafkaSuites } from './kafka.ts'
import { mixedSuite } from './mixed.ts'
import { redisSuites } from './redis.ts'
import { redisCommandSuites } from './redis-commands.ts'
import { redisDataSuites } from './redis-data.ts'
import { chartOfRows, type Row, tableOfMeans, tableOfRows } from './report.ts'
import { jsonSuite } from './search-json.ts'
import { textSuite } from './search-text.ts'
import { vectorSuite } from './search-vectors.ts'
import { splitSuite } from './splits.ts'
import { measureSuite, type Plan, type Suite } from './suite.ts'

const usage = `npm run bench -- [options]
  --short                fewer rounds and shorter loads, on the same data
  --rows etcd,redis-one  only these rows, or those whose names begin with these words; default: all but redis-commands
  --list                 shows the names of the rows
  --data 1               times the usual data: 100,000 or a million keys, and topics of 200 and 100 MB
  --rounds N             of each row; the median counts, and the order of the servers changes with each round
  --scale 100            percentage of the requests of a load; 30 with --short
  --without peer,limit   leaves out the peer, the minimal server or both
  --quorate bin/quorate  the command of Quorate
  --etcd COMMAND         etcd 3.6 or later; default: the one of \`npm run qualify\`, or else the one in PATH
  --redis DIRECTORY      of redis-server and its tools; default: Redis 8.8 of \`npm run qualify\`, or else those in PATH
  --out bench/results    where the samples and the chart are stored; "none" stores nothing
  --parts PARTS          instead, etcd in depth: see --parts all --help
Needs h2load, Java 25, Maven, and Redis 7.0 or later. \`npm run qualify -- snapshots redis-compare\` installs etcd and Redis.
The search rows need Debian and Python 3.14. Their first run fetches texts, a model and peers.
KAFKA_VERSION chooses another Kafka than ${kafkaVersion}.
The servers store their data under TMPDIR, which must be on a disk.
Exit code 1: a server did not start or a response was wrong, and rows are missing; 2: the options are invalid.`

const tools =
  process.env.QUORATE_TEST_TOOLS ??
  join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'quorate-tools')

const tmpfsType = 0x01021994

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const { plan, settings } = planOf(options)
  const wanted = options.list('rows', '')
  const isList = options.flag('list')
  const without = options.maybe('without') === undefined ? [] : options.choices('without', ['peer', 'limit'])
  const redisDirectory = options.text('redis', join(tools, 'redis-8.8.0', 'bin'))
  const out = options.text('out', 'bench/results')
  options.refuseUnknown()
  const suites = chosenSuites(plan, wanted, options)
  const ids = suites.flatMap(({ works }) => works.map(({ id }) => id))
  if (isList) return console.log(ids.join('\n'))

  useOwnDirectory(options)
  process.env.PATH = `${redisDirectory}:${process.env.PATH}`
  const versions = await findPeers(ids, plan, options)
  const begin = {
    date: new Date().toISOString().slice(0, 10),
    ...describeCommit(),
    machine: describeMachine(),
  }
  const [taken, rows] = [new Rounds(), [] as Row[]]
  for (const suite of suites) {
    try {
      for await (const row of measureSuite(suite, taken, without)) rows.push(row)
    } catch (error) {
      // The other rows took long, and are still good.
      console.error(`rows of "${suite.heading}" are missing:`, error)
      process.exitCode = 1
    }
    console.error(`${rows.length} rows after ${Math.round(performance.now() / 1_000)} s`)
  }
  console.log(`${tableOfRows(rows)}\n\n${tableOfMeans(rows)}`)
  if (out === 'none' || rows.length === 0) return
  const result = { ...begin, versions, settings, rows, samples: taken.samples }
  const path = storeResult(out, 'compare', result)
  writeFileSync(path.replace(/json$/, 'svg'), chartOfRows(rows))
  console.log(`stored in ${path}`)
}

function planOf(options: Arguments): { plan: Plan; settings: { data: number; scale: number } } {
  const positive = (name: string, otherwise: number): number => {
    const value = Number(options.text(name, `${otherwise}`))
    return value > 0 && Number.isFinite(value) ? value : options.fail(`--${name} must be a number above 0`)
  }
  const isShort = options.flag('short')
  const [data, scale] = [positive('data', 1), positive('scale', isShort ? 30 : 100)]
  const roundsOf = (short: number, full: number): number =>
    Math.ceil(positive('rounds', isShort ? short : full))
  const installed = join(tools, 'etcd-3.6.6', 'etcd')
  const plan: Plan = {
    commands: {
      etcd: options.text('etcd', existsSync(installed) ? installed : 'etcd'),
      quorate: options.text('quorate', 'bin/quorate'),
    },
    rounds: { quick: roundsOf(3, 5), java: roundsOf(2, 5), large: roundsOf(1, 3) },
    load: (usual) => Math.ceil((usual * scale) / 100),
    data: (usual) => Math.ceil(usual * data),
  }
  return { plan, settings: { data, scale } }
}

function chosenSuites(plan: Plan, wanted: readonly string[], options: Arguments): Suite[] {
  const all: Suite[] = [
    ...etcdSuites(plan),
    ...kafkaSuites(plan),
    ...redisSuites(plan),
    ...redisDataSuites(plan),
    ...(wanted.length === 0 ? [] : redisCommandSuites(plan)),
    mixedSuite(plan, false),
    mixedSuite(plan, true),
    splitSuite(plan),
    jobSuite(plan),
    jsonSuite(plan),
    textSuite(plan),
    vectorSuite(plan),
  ]
  const names = (word: string, id: string): boolean => `${id}-`.startsWith(`${word}-`)
  for (const word of wanted) {
    if (!all.some(({ works }) => works.some(({ id }) => names(word, id)))) options.fail(`unknown row ${word}`)
  }
  const isChosen = ({ id }: { id: string }): boolean =>
    wanted.length === 0 || wanted.some((word) => names(word, id))
  return all
    .map((suite) => ({ ...suite, works: suite.works.filter(isChosen) }))
    .filter(({ works }) => works.length > 0)
}

/** All servers get their directories in one, which is removed also after Ctrl-C. */
function useOwnDirectory(options: Arguments): void {
  if (statfsSync(tmpdir()).type === tmpfsType)
    options.fail(`${tmpdir()} is in memory, where a sync costs nothing: set TMPDIR to a directory on a disk`)
  const directory = mkdtempSync(join(tmpdir(), 'bench-'))
  process.env.TMPDIR = directory
  exitOnSignals()
  process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
}

/** Returns the versions of the peers that the rows need, so that a missing one ends the run before it begins. */
async function findPeers(
  ids: readonly string[],
  plan: Plan,
  options: Arguments,
): Promise<Record<string, string>> {
  const needs = (peer: string): boolean =>
    ids.some((id) => [peer, 'mixed', 'beside', 'processes'].some((word) => id.startsWith(word)))
  const versionAt = (program: string): string => {
    try {
      return run(program, ['--version'])
    } catch {
      return options.fail(`${program} was not found`)
    }
  }
  const versionAfterStart = (command: string): Promise<string> =>
    versionOf(command).catch((error) => options.fail(error.message))
  await versionAfterStart(plan.commands.quorate)
  const versions: Record<string, string> = {}
  if (needs('etcd')) {
    versions.h2load = versionAt('h2load')
    versions.etcd = await versionAfterStart(plan.commands.etcd)
    if (/^3\.[0-5]\./.test(versions.etcd))
      options.fail(`the comparison needs etcd 3.6 or later, not ${versions.etcd}`)
  }
  if (needs('kafka')) {
    Object.assign(versions, { java: versionAt('java').split('\n')[0], kafka: kafkaVersion })
    kafkaClassPath()
  }
  const has = (prefix: string): boolean => ids.some((id) => id.startsWith(prefix))
  if (has('search-text')) versions.redisearch = rediSearchModule().version
  if (has('search-vectors')) versions.hnswlib = hnswlibVersion
  if (needs('redis') || needs('jobs') || has('search')) {
    for (const tool of ['redis-benchmark', 'redis-cli']) versionAt(tool)
    versions.redis = versionAt('redis-server')
  }
  return versions
}

await main()
