// Jobs under random faults of workers, nodes and the network, in virtual time. SIMULATION_SEED selects one run.
import assert from 'node:assert/strict'
import test from 'node:test'
import { JobProgram } from '../../../test/support/kafka/job-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { isQuorateError, SeededRandom, utf8Decode } from '../../base/util/index.ts'
import type { JobWorker, RunningJob } from './index.ts'

interface Plan {
  readonly number: number
  /** It throws in this many attempts. */
  readonly failures: number
  /** On the clock of the scheduler. */
  readonly dueMs: number
}

const attempts = 3
const concurrency = 4
const chaosMs = 30_000
const everyMs = 700
/** The share of transactions whose response is lost. */
const lossRate = 0.1
/** The clocks of the machines drift apart. */
const earlyMsMax = 100

async function run(seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const cluster = await WiredBrokers.start(3, 0, () => [
    '--heartbeat-interval=300',
    '--election-timeout=1500',
  ])
  const { scheduler, network } = cluster
  const adder = new JobProgram<Plan>(cluster, 'adder', seed)
  const recurring = { number: -1, failures: 0, dueMs: 0 }
  const schedule = await scheduler.complete(
    adder.jobs.schedule('tick', recurring, { everyMs, missed: 'all' }),
  )
  adder.keys.lossRate = lossRate
  const programs = [adder]
  const occurrences = new Set<number>()
  const added = new Map<number, Plan & { readonly id: string }>()
  const finished = new Map<number, string>()
  const violations: string[] = []

  let workerCount = 0
  const startWorker = (): { program: JobProgram<Plan>; started: Promise<JobWorker | undefined> } => {
    const program = new JobProgram<Plan>(cluster, `w${workerCount++}`, seed)
    program.keys.lossRate = lossRate
    programs.push(program)
    let running = 0
    const handler = async ({ id, data, attempt, scheduledMs, commit }: RunningJob<Plan>): Promise<void> => {
      if (scheduler.now < data.dueMs - earlyMsMax) violations.push(`${data.number} ran early`)
      if (attempt > attempts) violations.push(`${data.number} had attempt ${attempt}`)
      if (++running > concurrency) violations.push(`${running} jobs ran at once`)
      await program.sleep(random.pick([0, 10, 300, 1_500]))
      running--
      if (attempt <= data.failures) throw new Error('planned')
      if (scheduledMs === undefined) finished.set(data.number, id)
      else occurrences.add(scheduledMs)
      if (!id.startsWith('unique')) return
      // The attempts of a job are planned, so a commit is repeated here until it has happened or is refused.
      for (let isOver = false; !isOver; await program.sleep(100)) {
        try {
          await commit(async (keys) => keys.putJson(id, ((await keys.getJson<number>(id)) ?? 0) + 1))
          isOver = true
        } catch (error) {
          if (isQuorateError(error, 'cancelled')) throw error
          expected(error)
        }
      }
    }
    const started = program.jobs.work(handler, { concurrency, attempts, backoffMs: 300, interruptions: 100 })
    return { program, started: started.catch(expected) }
  }
  const workers = [startWorker(), startWorker(), startWorker()]

  /** A job with an id of the caller is added again until that has succeeded. */
  const addUnique = async (plan: Plan, delayMs: number): Promise<{ readonly id: string }> => {
    for (;;) {
      const options = { delayMs, id: `unique ${plan.number}` }
      const inTransaction = () => adder.keys.runTransaction((keys) => keys.addJob(adder.jobs, plan, options))
      const result = await (plan.number % 2 === 0 ? inTransaction() : adder.jobs.add(plan, options)).catch(
        expected,
      )
      if (result !== undefined) return result
      await adder.sleep(200)
    }
  }
  const adds: Promise<unknown>[] = []
  const endMs = scheduler.now + chaosMs
  for (let number = 0; scheduler.now < endMs;) {
    const at = random.between(0, workers.length - 1)
    const node = random.pick(cluster.nodes)
    const { program, started } = workers[at] ?? assert.fail('there is a worker')
    const fault = random.pick([
      'kill',
      'kill',
      'kill',
      'power',
      'stop',
      'pause',
      'cut',
      'node',
      'isolate',
    ] as const)
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name)
    // In the middle of what it does.
    const stepsLeft = { count: random.between(0, 60) }
    await scheduler.runUntil(() => stepsLeft.count-- <= 0, endMs)
    if (fault === 'kill') program.machine.kill()
    if (fault === 'power') program.machine.crash()
    if (fault === 'stop') void started.then((worker) => worker?.stop({ timeoutMs: 500 }))
    if (['kill', 'power', 'stop'].includes(fault)) workers[at] = startWorker()
    if (fault === 'pause') program.machine.pause()
    if (fault === 'cut') network.cutConnections(program.machine.name, node.name)
    if (fault === 'node') cluster.crash(node)
    if (fault === 'isolate') network.partition([node.name], others, 'both')
    for (let left = fault === 'node' || fault === 'isolate' ? 16 : random.between(1, 6); left > 0; left--) {
      await cluster.pass(random.between(0, 500))
      for (let count = random.between(1, 3); count > 0; count--) {
        const delayMs = random.pick([0, 0, 100, 1_700, 9_000])
        const plan = {
          number: number++,
          failures: random.pick([0, 0, 1, 2, 3]),
          dueMs: scheduler.now + delayMs,
        }
        const adding = random.chance(0.3) ? addUnique(plan, delayMs) : adder.jobs.add(plan, { delayMs })
        adds.push(adding.then(({ id }) => added.set(plan.number, { ...plan, id }), expected))
      }
    }
    if (fault === 'pause') program.machine.resume()
    network.heal()
    await cluster.startAll()
  }

  // A worker may have failed to start during a fault.
  startWorker()
  await scheduler.complete(Promise.all(adds), 120_000)
  adder.keys.lossRate = 0
  const lastMs = adder.link.time.wallMs()
  const hasCaughtUp = async (): Promise<boolean> => {
    await cluster.pass(1_000)
    const [{ nextMs = 0 } = {}] = await scheduler.complete(adder.jobs.schedules())
    return nextMs > lastMs
  }
  await cluster.eventually(hasCaughtUp, 'the schedule has caught up', 60_000)
  await scheduler.complete(adder.jobs.unschedule('tick'))
  const isEmpty = async (): Promise<boolean> => {
    await cluster.pass(1_000)
    const { pending, delayed } = await scheduler.complete(adder.jobs.counts())
    return pending + delayed === 0
  }
  await cluster.eventually(isEmpty, 'the queue is empty', 180_000)
  const dead = new Map<number | undefined, string>()
  const readDead = async (): Promise<void> => {
    for await (const { id, data } of adder.jobs.deadLetters()) dead.set(data?.number, id)
  }
  await scheduler.complete(readDead())
  for (const { number, failures, id } of added.values()) {
    const [wanted, other] = failures >= attempts ? [dead, finished] : [finished, dead]
    if (wanted.get(number) !== id) violations.push(`${number} was lost`)
    if (other.has(number)) violations.push(`${number} has the wrong end`)
    const state = id.startsWith('unique') && (await scheduler.complete(adder.jobs.get(id)))?.state
    if (state !== false && state !== (wanted === dead ? 'dead' : 'finished'))
      violations.push(`${id} is ${state}`)
    const commitCount = state === 'finished' ? await scheduler.complete(adder.keys.getJson(id)) : 1
    if (commitCount !== 1) violations.push(`${id} has committed ${commitCount} times`)
  }
  for (let timeMs = schedule.nextMs ?? 0; timeMs <= lastMs; timeMs += everyMs)
    if (!occurrences.has(timeMs)) violations.push(`the occurrence ${timeMs} has not run`)
  const appended = programs.flatMap(({ keys }) => keys.appended)
  for (const [id, all] of Map.groupBy(appended, ({ headers }) =>
    utf8Decode(headers?.['job.id'] as Uint8Array),
  ))
    if (all.length > 1) violations.push(`${id} was added ${all.length} times`)
  assert.deepEqual(violations, [])
  assert.ok(added.size > 100, `only ${added.size} jobs`)
}

function expected(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
}

for (const seed of process.env.SIMULATION_SEED?.split(',').map(Number) ?? [2]) {
  test(`each added job is finished or dead, and none runs early, is added twice or commits twice: seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    await run(seed)
  })
}
