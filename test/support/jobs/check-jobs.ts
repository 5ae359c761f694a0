/** The promises of job queues to a program (docs/use/jobs.md). */
import type { Violation } from '../../../src/testing/simulator/checkers/history.ts'
import { type AddedJob, type JobHistory, type JobRun, type JobsEnd, jobRules } from './job-history.ts'

export const jobPromises = {
  done: 'an added job is finished, or a dead letter after its attempts',
  id: 'a job has one id, which no other job has',
  time: 'no job runs before its time',
  lock: 'no other run of a job begins while one holds its lock',
  limit: 'the runs that hold their locks keep the limits of their queue and their worker',
  order: 'the jobs of a key run one after the other, in their order',
  once: 'a commit, and a step that commits, happen exactly once',
  step: 'a recorded step does not run again, and keeps its value',
  occurrence: 'each occurrence adds one job',
} as const

/** The clocks of the machines drift apart. */
const earlyMsMax = 100

export function checkJobs(history: JobHistory): Violation[] {
  const { end } = history
  const held = history.runs.filter(({ beganAt, releasedAt }) => releasedAt !== beganAt)
  return [
    ...(end === undefined ? [] : [...checkEnds(history, end), ...checkReceipts(end)]),
    ...checkIds(history),
    ...checkRuns(history.added, held),
    ...checkOrder(history.added, held),
    ...checkSteps(history),
  ]
}

function* checkEnds({ added, runs }: JobHistory, { deadLetters, receipts }: JobsEnd): Generator<Violation> {
  const returned = new Set(runs.filter(({ isFinished }) => isFinished).map(({ name }) => name))
  const committed = new Set(receipts)
  for (const { name, kind, isDoomed, acknowledgedAt } of added) {
    const letter = deadLetters.find((each) => each.name === name)
    const isFinished = kind === 'plain' ? returned.has(name) : committed.has(name)
    const broken = (promise: string, facts: string): Violation => ({ promise, facts: `${name} ${facts}` })
    if (letter === undefined && !isFinished && acknowledgedAt !== undefined)
      yield broken(jobPromises.done, 'is lost')
    // The timeout of an impatient worker is a failure that the job has not planned.
    if (
      letter !== undefined &&
      !isDoomed &&
      !runs.some((run) => run.name === name && run.attempt >= jobRules.attempts)
    )
      yield broken(jobPromises.done, `is a dead letter: ${letter.error}`)
    if (letter !== undefined && committed.has(name))
      yield broken(jobPromises.once, 'has committed, and is a dead letter')
    for (const part of kind === 'flow' && isFinished ? partsOf(name) : [])
      if (!committed.has(part)) yield broken(jobPromises.once, `has finished without ${part}`)
  }
}

function partsOf(name: string): string[] {
  return [`${name} step`, ...Array.from({ length: jobRules.childCount }, (_, at) => `${name} child ${at}`)]
}

function* checkReceipts({ receipts, occurrences, deadLetters, count }: JobsEnd): Generator<Violation> {
  const byName = Map.groupBy(receipts, (name) => name)
  for (const [name, { length }] of byName) {
    const promise = name.startsWith('occurrence') ? jobPromises.occurrence : jobPromises.once
    if (length > 1) yield { promise, facts: `${name} has committed ${length} times` }
  }
  for (const name of occurrences)
    if (!byName.has(name) && !deadLetters.some((letter) => letter.name === name))
      yield { promise: jobPromises.occurrence, facts: `${name} has not run` }
  if (count !== undefined && count !== receipts.length)
    yield { promise: jobPromises.once, facts: `${receipts.length} transactions have counted to ${count}` }
}

function* checkIds({ added, runs, end }: JobHistory): Generator<Violation> {
  const ids = new Map<string, string>()
  const names = new Map<string, string>()
  for (const { name, id } of [...added, ...runs, ...(end?.deadLetters ?? [])]) {
    if (id === undefined) continue
    if ((ids.get(name) ?? id) !== id)
      yield { promise: jobPromises.id, facts: `${name} has the ids ${ids.get(name)} and ${id}` }
    if ((names.get(id) ?? name) !== name)
      yield { promise: jobPromises.id, facts: `${names.get(id)} and ${name} have the id ${id}` }
    ids.set(name, id)
    names.set(id, name)
  }
}

function* checkRuns(added: readonly AddedJob[], runs: readonly JobRun[]): Generator<Violation> {
  const jobs = new Map(added.map((job) => [job.name, job]))
  let open: JobRun[] = []
  for (const run of runs) {
    const { name, worker, beganAt, attempt } = run
    const { dueAt = 0, kind } = jobs.get(name) ?? {}
    const broken = (promise: string, facts: string): Violation => ({
      promise,
      facts: `${textOf(run)} ${facts}`,
    })
    open = open.filter(({ releasedAt = Number.POSITIVE_INFINITY }) => releasedAt > beganAt)
    if (beganAt < dueAt - earlyMsMax) yield broken(jobPromises.time, `and was due at ${dueAt.toFixed()}`)
    // Each step gives a flow all its attempts again.
    if (attempt > jobRules.attempts && kind !== 'flow')
      yield broken(jobPromises.done, `in attempt ${attempt}`)
    for (const other of open)
      if (other.name === name) yield broken(jobPromises.lock, `during ${textOf(other)}`)
    if (
      open.length >= jobRules.concurrency ||
      open.filter((other) => other.worker === worker).length >= jobRules.slots
    )
      yield broken(jobPromises.limit, `beside ${open.map(textOf).join(', ')}`)
    open.push(run)
  }
}

function* checkOrder(added: readonly AddedJob[], runs: readonly JobRun[]): Generator<Violation> {
  const runsOf = Map.groupBy(runs, ({ name }) => name)
  for (const [key, jobs] of Map.groupBy(added, (job) => job.key))
    for (const [at, later] of key === undefined ? [] : jobs.entries()) {
      const first = runsOf.get(later.name)?.[0]
      for (const { name, program, acknowledgedAt } of jobs.slice(0, at)) {
        const isBefore =
          acknowledgedAt !== undefined && (program === later.program || acknowledgedAt <= later.calledAt)
        const last = runsOf.get(name)?.at(-1)
        if (
          isBefore &&
          first !== undefined &&
          last !== undefined &&
          (last.releasedAt ?? Number.POSITIVE_INFINITY) > first.beganAt
        )
          yield { promise: jobPromises.order, facts: `${textOf(first)}, before the end of ${textOf(last)}` }
      }
    }
}

function* checkSteps({ steps }: JobHistory): Generator<Violation> {
  const values = new Map<string, string>()
  for (const { name, at, value } of steps) {
    const known = values.get(name)
    if (known !== undefined && known !== value)
      yield {
        promise: jobPromises.step,
        facts: `${name} had the value ${known}, and at ${at.toFixed()} ${value ?? 'it ran'}`,
      }
    if (value !== undefined) values.set(name, value)
  }
}

function textOf({ name, worker, beganAt, releasedAt }: JobRun): string {
  return `${name} ran at ${worker} from ${beganAt.toFixed()} to ${releasedAt?.toFixed()}`
}
