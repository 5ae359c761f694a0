// The commands that follow and change single jobs.
import { QuorateError } from '../../base/util/index.ts'
import type { JobStatus } from '../../sdk/jobs/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printLine, printResult, printTable } from '../shared/output.ts'
import { type QueueCalls, timeOf } from './queue-calls.ts'

export async function runRemoval(calls: QueueCalls, verb: 'retried' | 'deleted'): Promise<void> {
  const { args } = calls
  const [name, ...ids] = args.names
  if (name === undefined || args.has('all') === ids.length > 0)
    throw new QuorateError(
      'flag-invalid',
      'give the name of a queue, and either the ids of dead letters or --all',
    )
  const [wanted, missing] = [new Set(ids), new Set(ids)]
  const where = ({ id }: { readonly id: string }): boolean => {
    missing.delete(id)
    return wanted.size === 0 || wanted.has(id)
  }
  const queue = await calls.open(name)
  const count = await queue[verb === 'retried' ? 'retryDeadLetters' : 'deleteDeadLetters']({ where })
  printResult(args, `dead letters ${verb}: ${count}`, { [verb]: count })
  if (missing.size > 0)
    throw new QuorateError('key-not-found', `there is no dead letter ${[...missing].join(', ')}`)
}

export async function runGet(calls: QueueCalls): Promise<void> {
  const [name = '', id = ''] = calls.args.exactly('QUEUE', 'ID')
  const status = await (await calls.open(name)).get(id)
  if (status === undefined) throw new QuorateError('key-not-found', `no job with the id ${id} is known`)
  printStatus(calls.args, status)
}

export async function runWait(calls: QueueCalls): Promise<void> {
  const [name = '', id = ''] = calls.args.exactly('QUEUE', 'ID')
  let last: JobStatus | undefined
  for await (last of (await calls.open(name)).watch(id)) printStatus(calls.args, last)
  if (last?.state !== 'finished') throw new QuorateError('job-failed', `job ${id} is ${last?.state}`)
}

function printStatus(args: KeyArguments, status: JobStatus): void {
  if (args.isJson) printJson(status)
  else printStatusLines(status)
}

function printStatusLines(status: JobStatus): void {
  const { state, timeMs, attempts, dueMs, error, priority, key, progress, result } = status
  printTable(
    ['STATE', 'SINCE', 'FAILED', 'DUE', 'ERROR'],
    [[state, timeOf(timeMs), attempts, timeOf(dueMs), error]],
  )
  if (priority !== undefined) printLine(`priority: ${priority}`)
  if (key !== undefined) printLine(`key: ${key}`)
  if (progress !== undefined) printLine(`progress: ${JSON.stringify(progress)}`)
  if (result !== undefined) printLine(`result: ${JSON.stringify(result)}`)
}

export async function runPostpone(calls: QueueCalls): Promise<void> {
  const { args } = calls
  const [name = '', id = ''] = args.exactly('QUEUE', 'ID')
  const delayMs = args.durationMs('for', 0)
  if (delayMs === undefined)
    throw new QuorateError('flag-invalid', 'say how long with --for, such as --for 10m')
  if (!(await (await calls.open(name)).postpone(id, delayMs)))
    throw new QuorateError('key-not-found', `no job with the id ${id} is waiting or delayed`)
  printResult(args, `postponed job ${id}`, { id, isPostponed: true })
}

export async function runCancel(calls: QueueCalls): Promise<void> {
  const [name = '', id = ''] = calls.args.exactly('QUEUE', 'ID')
  if (!(await (await calls.open(name)).cancel(id)))
    throw new QuorateError('key-not-found', `no job with the id ${id} is known, or it is over`)
  printResult(calls.args, `cancelled job ${id}`, { id, isCancelled: true })
}
