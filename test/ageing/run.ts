// One run, inside the namespaces that main.ts has made for it. Its argument is an `Order` as JSON.
import { execFileSync } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../src/base/util/index.ts'
import { runSeaweed } from '../clients/backup/seaweed.ts'
import { eventually } from '../processes/harness.ts'
import { s3Environment } from '../support/s3-environment.ts'
import {
  processesOf,
  type Reading,
  readBackupAge,
  readProcesses,
  readStart,
  readStore,
  readVolume,
} from './gauges.ts'
import { keyWorkload } from './keys.ts'
import { type Access, Load } from './load.ts'
import { AgeingNode, Installation } from './nodes.ts'
import {
  bytesPerSecondOf,
  nodeNames,
  type Plan,
  restartEveryMsOf,
  retentionSecondsOf,
  roundMsOf,
} from './plan.ts'
import { redisWorkload } from './redis.ts'
import { topicWorkload } from './topics.ts'
import { judge, type Measure, type Sample } from './verdict.ts'

export interface Order {
  readonly plan: Plan
  /** For all files that the run does not leave behind. */
  readonly scratch: string
  readonly results: string
  /** The directory with ioredis and BullMQ. */
  readonly redisClients: string
}

/** In one of this many rounds the processes collect their garbage, and the run prints its progress. */
const collectionEvery = 10
/** The process of the backup is seldom without buffers under way, so its least memory takes more samples. */
const backupCollectionEvery = 2
const deliveryMsMax = 90_000
const lossesShownMax = 10

const { plan, scratch, results, redisClients } = JSON.parse(process.argv[2] ?? '') as Order
const samples: Sample[] = []
const violations: string[] = []

execFileSync('ip', ['link', 'set', 'lo', 'up'])
const seaweed = await runSeaweed()
const installation = new Installation(scratch, plan, s3Environment(seaweed.port))
const { access } = installation
const nodes = nodeNames.map((name) => new AgeingNode(installation, name, plan.volumeBytes, results))
await Promise.all(nodes.map((node) => node.start()))
await installation.addUser()

const load = new Load()
const retentionSeconds = retentionSecondsOf(plan)
const workloads = [
  keyWorkload(access, retentionSeconds),
  await topicWorkload(access, retentionSeconds, load),
  redisWorkload(access, retentionSeconds, load, redisClients),
]
const activities = workloads.flatMap((workload) => workload.activities)
const startMs = performance.now()
try {
  await age()
  await checkWrites()
} catch (error) {
  violations.push(`the run has failed: ${messageOf(error)}`)
}
process.exit(conclude())

async function age(): Promise<void> {
  const lasting = nodes.filter(({ name }) => !plan.restarted.includes(name))
  const processes = () => lasting.map((node) => processesOf(node).own)
  const atFirst = processes()
  await Promise.all([runLoad(), observe(), restartInTurn()])
  if (!isDeepStrictEqual(processes(), atFirst)) violations.push('a process has ended by itself: see the logs')
  violations.push(...nodes.flatMap((node) => node.troubles()))
}

async function runLoad(): Promise<void> {
  await load.run(activities, bytesPerSecondOf(plan), plan.durationMs)
  for (const workload of workloads) await workload.keep?.()
}

async function observe(): Promise<void> {
  const roundMs = roundMsOf(plan)
  let nextCollection = collectionEvery / 2
  // A slow round makes the next ones fall out.
  for (
    let round = 0;
    (round + 1) * roundMs <= plan.durationMs;
    round = Math.max(round + 1, Math.floor(elapsedMs() / roundMs))
  ) {
    await until((round + 0.5) * roundMs)
    const collects = round >= nextCollection
    if (collects) nextCollection += collectionEvery
    const steps = load.takeSteps()
    for (const { name } of activities)
      record({ subject: name, measure: 'steps', value: steps.get(name) ?? 0 })
    for (const node of nodes) {
      const { own, backup } = processesOf(node)
      record(readVolume(node, collects))
      record(...(await readProcesses(node.name, own, collects && !plan.restarted.includes(node.name))))
      record(...(await readProcesses('backup', backup, round % backupCollectionEvery === 0)))
      // A node that restarts does not answer.
      if (collects) record(...(await readBackupAge(node).catch(() => [])))
    }
    record(await readStore(seaweed.client))
    if (collects) printProgress()
  }
}

async function restartInTurn(): Promise<void> {
  const everyMs = restartEveryMsOf(plan)
  const restarted = nodes.filter(({ name }) => plan.restarted.includes(name))
  for (let turn = 0; Math.max((turn + 0.25) * everyMs, elapsedMs()) < plan.durationMs; turn++) {
    await until((turn + 0.25) * everyMs)
    const node = restarted[turn % restarted.length]
    if (node === undefined) return
    await installation.asRoot(`members can-stop ${node.name} --wait 5m`)
    await node.stop()
    const stoppedMs = elapsedMs()
    // The work for clients would count as that of the start.
    await load.pauseFor(node.start())
    record(...readStart(node, Math.round(elapsedMs() - stoppedMs)))
  }
}

/** In the cluster, and then in a node that is restored from its backup. */
async function checkWrites(): Promise<void> {
  const deliveries = workloads.flatMap((workload) => Object.entries(workload.deliveries))
  const undelivered = (): string[] =>
    deliveries.flatMap(([name, { missing }]) => missing.map((number) => `number ${number} of ${name}`))
  const delivered = eventually('delivery', () => undelivered().length === 0 || undefined, deliveryMsMax)
  await delivered.catch(() => noteLosses('no consumer got', undelivered()))
  await Promise.all(workloads.map((workload) => workload.close()))
  await checkCluster('in the cluster', access)
  await Promise.all(nodes.map((node) => node.stop()))

  const [first] = nodes as [AgeingNode]
  console.log((await first.restore()).trim())
  await first.start()
  await checkCluster('after the restore', { ...access, hosts: [first.host] })
}

async function checkCluster(where: string, at: Access): Promise<void> {
  const losses = (await Promise.all(workloads.map((workload) => workload.losses(at)))).flat()
  noteLosses(`${where},`, losses)
  console.log(`acknowledged writes that are missing ${where}: ${losses.length}`)
}

function noteLosses(introduction: string, losses: readonly string[]): void {
  for (const loss of losses.slice(0, lossesShownMax)) violations.push(`${introduction} ${loss}`)
}

function conclude(): number {
  const { writtenBytes } = load
  const verdict = judge(plan, { samples, writtenBytes, activities })
  for (const [kind, count] of load.errors) console.log(`${count} times ${kind}`)
  console.log(['the second quarter, the last one, and their ratio:', ...verdict.table].join('\n'))
  violations.push(...verdict.violations)
  for (const violation of violations) console.log(`VIOLATION ${violation}`)
  if (violations.length === 0) console.log(`no violation after writing ${turnovers()} times a volume`)
  return violations.length === 0 ? 0 : 1
}

function record(...readings: readonly Reading[]): void {
  const added = readings.map((reading) => ({ atMs: Math.round(elapsedMs()), ...reading }))
  samples.push(...added)
  appendFileSync(
    join(results, 'samples.jsonl'),
    added.map((sample) => `${JSON.stringify(sample)}\n`).join(''),
  )
}

function printProgress(): void {
  const newest = (subject: string, measure: Measure): string => {
    const sample = samples.findLast((each) => each.subject === subject && each.measure === measure)
    return sample === undefined
      ? '-'
      : (sample.value / (measure === 'open files' ? 1 : 1024 * 1024)).toFixed(0)
  }
  const ofNodes = (measure: Measure): string => nodeNames.map((name) => newest(name, measure)).join('/')
  const memory = `resident ${ofNodes('resident memory')}, live ${ofNodes('live memory')}`
  const disks = `disk ${ofNodes('disk')}, backup ${newest('backup', 'store')} MiB`
  const seconds = String(Math.round(elapsedMs() / 1_000)).padStart(5)
  console.log(`${seconds} s  ${turnovers()} volumes; ${memory}, ${disks}; files ${ofNodes('open files')}`)
}

function turnovers(): string {
  return (load.writtenBytes / plan.volumeBytes).toFixed(1)
}

function elapsedMs(): number {
  return performance.now() - startMs
}

function until(atMs: number): Promise<void> {
  return sleep(Math.max(atMs - elapsedMs(), 0))
}
