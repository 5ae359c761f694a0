// Jobs under random faults of workers, nodes and the network that outlast locks, in virtual time. SIMULATION_SEED selects runs.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkJobs } from '../../../test/support/jobs/check-jobs.ts'
import { describeJobs, type JobHistory, newJobHistory } from '../../../test/support/jobs/job-history.ts'
import { JobLoad, type LoadProgram } from '../../../test/support/jobs/job-load.ts'
import { JobProgram } from '../../../test/support/jobs/job-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import type { JobWorker } from './index.ts'

const chaosMs = 240_000
const faults = [
  'kill',
  'power',
  'stop',
  'stop',
  'pause',
  'stall',
  'cut',
  'absence',
  'node',
  'isolate',
  'majority',
] as const
/** A lock outlasts only the first of these. */
const outagesMs = [8_000, 40_000]

class Program extends JobProgram<never> implements LoadProgram {
  readonly name: string
  readonly random: SeededRandom
  readonly onKilled = new Set<() => void>()
  isStale = false
  workers: Promise<JobWorker[] | undefined> | undefined

  constructor(cluster: WiredBrokers, name: string, random: SeededRandom) {
    super(cluster, name, random.between(0, 2 ** 30))
    this.name = name
    this.random = random
    this.line.faults = {
      delayMs: () => (random.chance(0.01) ? random.pick([200, 3_000]) : random.pick([1, 1, 20])),
      losesResponse: () => random.chance(0.05),
    }
  }

  giveUpRuns(): void {
    for (const release of this.onKilled) release()
  }
}

async function run(seed: number): Promise<JobHistory> {
  const random = new SeededRandom(seed)
  const cluster = await WiredBrokers.start(3, 0, () => [
    '--heartbeat-interval=300',
    '--election-timeout=1500',
    '--snapshot-count=200',
  ])
  const { scheduler, network, nodes } = cluster
  const history = newJobHistory()
  const load = new JobLoad({ history, now: () => scheduler.now, isAlone: true })
  const adder = new Program(cluster, 'adder', random.fork())
  await scheduler.complete(load.prepare(adder))
  let workerCount = 0
  const startWorker = (isImpatient = random.chance(0.2)): Program => {
    const program = new Program(cluster, `w${workerCount++}`, random.fork())
    program.workers = load.work(program, isImpatient).catch(expected)
    return program
  }
  const workers = [startWorker(), startWorker(), startWorker()]
  const adds: Promise<void>[] = []
  const addFor = async (ms: number): Promise<void> => {
    for (
      const endMs = scheduler.now + ms;
      scheduler.now < endMs;
      await scheduler.run(random.between(0, 2_000))
    )
      for (let count = random.between(1, 2); count > 0; count--) adds.push(load.add(adder))
  }

  for (const endMs = scheduler.now + chaosMs; scheduler.now < endMs; await addFor(3_000)) {
    const at = random.between(0, workers.length - 1)
    const [program = assert.fail(), node, fault] = [workers[at], random.pick(nodes), random.pick(faults)]
    const others = nodes.filter((other) => other !== node)
    // The fault strikes in the middle of what the programs do.
    for (let left = random.between(0, 60); left > 0; left--) await scheduler.step()
    if (fault === 'kill') program.machine.kill()
    if (fault === 'power') program.machine.crash()
    if (fault === 'stop')
      void program.workers?.then((all) =>
        all?.map((worker) => worker.stop({ timeoutMs: random.pick([0, 500]) })),
      )
    if (fault === 'kill' || fault === 'power' || fault === 'stall') program.giveUpRuns()
    if (fault === 'kill' || fault === 'power' || fault === 'stop') workers[at] = startWorker()
    if (fault === 'pause' || fault === 'stall') program.machine.pause()
    if (fault === 'cut') program.line.cut()
    if (fault === 'absence')
      network.partition(
        [program.name],
        nodes.map(({ name }) => name),
        'both',
      )
    if (fault === 'node') cluster.crash(node)
    if (fault === 'isolate')
      network.partition(
        [node.name],
        others.map(({ name }) => name),
        'both',
      )
    if (fault === 'majority') for (const other of others) cluster.crash(other)
    program.isStale = fault === 'stall'
    await addFor(
      fault === 'stall'
        ? 35_000
        : fault === 'absence' || fault === 'majority'
          ? random.pick(outagesMs)
          : random.between(0, 6_000),
    )
    if (fault === 'pause' || fault === 'stall') program.machine.resume()
    await scheduler.run(10)
    program.isStale = false
    network.heal()
    await cluster.startAll()
  }

  // A worker may have failed to start during a fault.
  startWorker(false)
  await scheduler.complete(Promise.all(adds), 180_000)
  let left: string | undefined = 'nothing is known'
  for (
    const endMs = scheduler.now + 300_000;
    left !== undefined && scheduler.now < endMs;
    await scheduler.run(2_000)
  )
    left = await scheduler.complete(
      load.settle(adder).catch((error: unknown) => expected(error) ?? `${error}`),
    )
  assert.equal(left, undefined)
  const digests = () => new Set(nodes.map(({ wired }) => `${wired?.core.appliedIndex} ${wired?.core.digest}`))
  await cluster.until(() => digests().size === 1, 'all replicas have the same state')
  return history
}

function expected(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
}

for (const seed of process.env.SIMULATION_SEED?.split(',').map(Number) ?? [2]) {
  test(`jobs keep their promises through stalls, lost majorities, and workers that die or give up: seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const history = await run(seed)
    t.diagnostic(describeJobs(history))
    assert.deepEqual(checkJobs(history), [])
    assert.ok(history.added.length > 100 && (history.end?.receipts.length ?? 0) > 100)
  })
}
