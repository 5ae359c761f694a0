// Runs BullMQ on three hosts while the one that leads fails, and counts the jobs that are lost or handed out twice.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { median } from '../../../bench/median.ts'
import { eventually } from '../../processes/harness.ts'
import { Arguments } from '../../support/arguments.ts'
import { Laboratory, linksAround } from '../../support/laboratory.ts'
import { doubledJobs, importJobProgram, type JobLoad, lostJobs } from './job-history.ts'
import { isQuorate, type ServerSet, type System, startServerSet, systems } from './server-sets.ts'

const usage = `npm run redis:failover -- [options]
  --systems quorate              also: quorate-sentinel, whose clients use Sentinel; sentinel and cluster, which run Redis
                                 with appendfsync always and min-replicas-to-write 1
  --faults partition,pause,kill  a network partition between the leader and the other hosts, SIGSTOP, or kill -9
  --rounds 2                     of each fault
  --fault-seconds 6              how long a pause or a partition lasts
Each host has a producer and a worker of BullMQ, and clients can always reach all hosts. Prints the time from each fault to the
next acknowledged job, and a table. Exit code 1: Quorate has lost a job, or handed one to two workers at once.
Needs redis-cli, and root for anything but kills and pauses of Quorate. TEST_PROGRAM names a build of Quorate.`

const faultKinds = ['partition', 'pause', 'kill'] as const
type Fault = (typeof faultKinds)[number]

const lockMs = 4_000
/** Half of the jobs wait so long. A job that a worker takes at once has run before a server can lose it. */
const jobDelayMs = 2_000
const producers = 12
const producerPauseMs = 30
/** So many jobs show that the queue works, before and after a fault. */
const jobsBetween = 100
const progressMsMax = 90_000

const options = new Arguments(usage)
const chosen = options.choices('systems', systems, 'quorate')
const faults = options.choices('faults', faultKinds)
const rounds = options.number('rounds', 2)
const faultMs = 1_000 * options.number('fault-seconds', 6)
options.refuseUnknown()

const directory = mkdtempSync(join(tmpdir(), 'quorate-redis-failover-'))
process.on('exit', () => rmSync(directory, { recursive: true, force: true }))
const needsHosts = faults.includes('partition') || chosen.some((system) => !isQuorate(system))
const laboratory = needsHosts ? new Laboratory(3) : undefined
const { openJobLoad, queueName } = await importJobProgram(directory)
const rows = [
  ['system', 'acknowledged jobs', 'lost', 'handed out twice', ...faults.map((fault) => `ms after ${fault}`)],
]
for (const system of chosen) rows.push(await examine(system))
for (const row of rows.toSpliced(1, 0, rows[0]?.map(() => '---') ?? [])) console.log(`| ${row.join(' | ')} |`)
// A worker that was closed may still wait for a reply.
process.exit()

/** Returns a row of the table. */
async function examine(system: System): Promise<string[]> {
  const servers = await startServerSet(system, laboratory)
  try {
    await servers.leaderOf(queueName)
    const load = openJobLoad(system === 'quorate-sentinel' ? 'sentinel' : system, servers.urls, {
      lockMs,
      concurrency: 8,
      delayMs: jobDelayMs,
    })
    let isOver = false
    const producing = load.produce(producers, producerPauseMs, () => isOver)
    const delaysMs = faults.map((): number[] => [])
    for (let round = 0; round < rounds; round++) {
      for (const [i, fault] of faults.entries()) {
        const delayMs = await strike(fault, system, servers, load)
        console.log(`${system}: the next job was acknowledged ${delayMs} ms after the ${fault}`)
        delaysMs[i]?.push(delayMs)
      }
    }
    await servers.leaderOf(queueName)
    isOver = true
    await producing
    try {
      await eventually('empty queue', async () => (await load.unfinished()) === 0 || undefined, progressMsMax)
    } catch (error) {
      if (isQuorate(system)) throw error
      // For Redis that is a result, like a lost job. A stuck worker may never close.
      load.close().catch(() => undefined)
      const [added = '', ...delays] = shown([load.history.added.length, ...delaysMs.map(median)])
      return [system, added, 'unknown: the queue is stuck', 'unknown', ...delays]
    }
    await load.close()
    const [lost, doubled] = [lostJobs(load.history), doubledJobs(load.history)]
    for (const [error, count] of load.history.errors) console.log(`${system}: ${count} times ${error}`)
    if (isQuorate(system) && lost.length + doubled.length > 0) {
      console.log(
        `lost: ${lost.slice(0, 20)}\nhanded out twice:`,
        load.history.runs.filter(({ id }) => doubled.includes(id)),
      )
      process.exitCode = 1
    }
    const figures = [load.history.added.length, lost.length, doubled.length, ...delaysMs.map(median)]
    return [system, ...shown(figures)]
  } catch (error) {
    for (const node of servers.hosts.flat()) console.log(`--- ${node.name}\n${node.lastLogLines(15)}`)
    throw error
  } finally {
    await servers.stop()
  }
}

function shown(figures: readonly number[]): string[] {
  return figures.map((figure) => Math.round(figure).toLocaleString('en'))
}

/** Lets the leader fail under load, and repairs it. Returns the time until a job that was added afterwards is acknowledged. */
async function strike(fault: Fault, system: System, servers: ServerSet, load: JobLoad): Promise<number> {
  await servers.leaderOf(queueName)
  await progressOf(load)
  const leader = await servers.leaderOf(queueName)
  const processes = servers.hosts[leader] ?? []
  const signal = (name: NodeJS.Signals): void => {
    for (const { program } of processes) program.send(name)
  }
  if (fault !== 'partition') signal(fault === 'kill' ? 'SIGKILL' : 'SIGSTOP')
  else await laboratory?.drop(...linksAround(leader, [(leader + 1) % 3, (leader + 2) % 3]))
  const failedAt = Date.now()
  const nextJob = () =>
    eventually(
      'acknowledged job',
      () => load.history.added.find(({ calledAt }) => calledAt > failedAt),
      progressMsMax,
    )
  if (fault === 'kill') {
    // Redis Cluster cannot go on without a host that has gathered two of its three primaries.
    await (system === 'cluster' ? sleep(faultMs) : nextJob().then(() => progressOf(load)))
    for (const node of processes) await node.end('SIGKILL')
    for (const node of processes) node.start()
  } else {
    await sleep(faultMs)
    if (fault === 'pause') signal('SIGCONT')
    else await laboratory?.healAll()
  }
  return (await nextJob()).returnedAt - failedAt
}

async function progressOf(load: JobLoad): Promise<void> {
  const wanted = load.completed() + jobsBetween
  await eventually('completed jobs', () => load.completed() >= wanted || undefined, progressMsMax)
}
