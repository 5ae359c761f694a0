// The commands that print jobs with their data. Each page is printed when it is read, since there may be millions of jobs.
import { print, shownLines } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { jobState } from '../../etcd/codec/index.ts'
import {
  type ChildReport,
  childReportOf,
  type JobReport,
  jobReportOf,
  type ListedJobReport,
  listedJobReportOf,
  previewLength,
  previewOf,
  type StateName,
  type StepReport,
} from '../../server/job-reports/index.ts'
import { printJson, printLine, printTable } from '../shared/output.ts'
import { type QueueCalls, timeOf } from './queue-calls.ts'

const pageLength = 500
/** `show` prints this many children of each step. */
const shownChildrenMax = 20

export async function runJobs(calls: QueueCalls, state: StateName): Promise<void> {
  const { args } = calls
  const queue = args.name('the queue')
  let leftCount = args.count('limit', 1) ?? Number.POSITIVE_INFINITY
  await calls.describe(queue)
  const hasStacks = args.has('stacks')
  const request = {
    queue,
    state: jobState[state],
    dataBytesMax: args.isJson || hasStacks ? undefined : previewLength,
  }
  let after = ''
  do {
    const page = await calls.read('list', { ...request, after, limit: Math.min(leftCount, pageLength) })
    for (const job of page.jobs.map(listedJobReportOf)) {
      if (args.isJson) printJson(jsonOf(job))
      else printLine(lineOf(job))
      if (hasStacks && !args.isJson) printIndented(`data: ${job.data}\n${job.stack ?? ''}`)
    }
    leftCount -= page.jobs.length
    after = page.next
  } while (after !== '' && leftCount > 0)
}

function lineOf(job: ListedJobReport): string {
  const { id, state, priority, key, data = '-', progress, result, error = '' } = job
  const time = timeOf(job.dueMs ?? job.timeMs)
  if (state === 'dead') return `${time}  ${id}  ${error}`
  return [time, id, priority, data, ...labelled({ key, progress, result: previewOf(result) })].join('  ')
}

export async function runShow(calls: QueueCalls): Promise<void> {
  const [queue = '', id = ''] = calls.args.exactly('QUEUE', 'ID')
  const job = await findJob(calls, queue, id)
  if (calls.args.isJson) {
    const steps = job.steps.map((step) => ({ ...step, value: parsed(step.value) }))
    return printJson({ ...jsonOf(job), steps })
  }
  const { state, priority, key, parent, attempts, interruptions, progress, result, stack, failures } = job
  const facts = {
    id,
    state,
    since: timeOf(job.timeMs),
    added: timeOf(job.addedMs),
    due: timeOf(job.dueMs),
    priority,
    key,
    parent: parent && `${parent.id} in ${parent.queue}`,
    'failed attempts': attempts,
    interruptions,
    progress,
    result,
    data: job.data ?? '(not kept after the end of the job)',
  }
  for (const line of labelled(facts)) printLine(line)
  if (failures.length > 0) {
    print('\n')
    printTable(
      ['FAILED', 'ERROR'],
      failures.map(({ timeMs, error }) => [timeOf(timeMs), error]),
    )
  }
  if (stack !== undefined) printIndented(stack)
  if (job.steps.length === 0) return
  print('\n')
  printTable(
    ['STEP', 'KIND', 'STANDING', 'TIME', 'VALUE'],
    job.steps.map(({ name, kind, standing, timeMs, value }) => [name, kind, standing, timeOf(timeMs), value]),
  )
  for (const step of job.steps.filter(({ childCount }) => childCount > 0)) {
    print('\n')
    printLine(`children of ${step.name}:`)
    for await (const child of childrenOf(calls, { queue, job, step }, shownChildrenMax))
      printLine(childLineOf(child))
    if (step.childCount > shownChildrenMax)
      printLine(`and ${step.childCount - shownChildrenMax} more, which "quorate jobs children" lists`)
  }
}

export async function runChildren(calls: QueueCalls): Promise<void> {
  const { args } = calls
  const [queue = '', id = '', name = ''] = args.exactly('QUEUE', 'ID', 'STEP')
  const limit = args.count('limit', 1) ?? Number.POSITIVE_INFINITY
  const job = await findJob(calls, queue, id)
  const step = job.steps.find((each) => each.name === name && each.kind === 'children')
  if (step === undefined)
    throw new QuorateError('key-not-found', `job ${id} has added no children as ${name}`)
  for await (const child of childrenOf(calls, { queue, job, step }, limit)) {
    if (args.isJson) printJson({ ...child, result: parsed(child.result) })
    else printLine(childLineOf(child))
  }
}

async function findJob(calls: QueueCalls, queue: string, id: string): Promise<JobReport> {
  await calls.describe(queue)
  const job = jobReportOf(await calls.read('inspect', { queue, id, number: 0 }))
  if (job === undefined) throw new QuorateError('key-not-found', `no job with the id ${id} is known`)
  return job
}

async function* childrenOf(
  calls: QueueCalls,
  { queue, job, step }: { readonly queue: string; readonly job: JobReport; readonly step: StepReport },
  limit: number,
): AsyncGenerator<ChildReport, void> {
  const end = Math.min(step.childCount, limit)
  for (let first = 0; first < end;) {
    const page = { first, limit: Math.min(end - first, pageLength) }
    const { children } = await calls.read('children', { queue, number: job.number, step: step.name, ...page })
    if (children.length === 0) return
    yield* children.map(childReportOf)
    first += children.length
  }
}

function childLineOf({ queue, id, state, result, error }: ChildReport): string {
  return [queue, id, state, ...labelled({ result: previewOf(result), error })].join('  ')
}

/** Returns "name: value" for each field that has a value. */
function labelled(fields: Readonly<Record<string, string | number | undefined>>): string[] {
  return Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${value}`))
}

function printIndented(text: string): void {
  print(`${shownLines(text).trimEnd().replace(/^/gm, '    ')}\n`)
}

function jsonOf(job: ListedJobReport): object {
  return { ...job, progress: parsed(job.progress), result: parsed(job.result) }
}

function parsed(json: string | undefined): unknown {
  return json === undefined ? undefined : JSON.parse(json)
}
