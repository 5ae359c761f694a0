import { print, shownLines, shownValue } from '../../base/terminal/index.ts'
import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import { queueNames, timingText } from '../../kafka/jobs/index.ts'
import type { DeadLetterOptions, Jobs } from '../../sdk/jobs/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printLine, printResult, printTable } from '../shared/output.ts'
import { openKafkaClient } from '../topics/kafka-client.ts'

type Queue = Jobs<Uint8Array>

const timeOf = (timeMs: number | undefined): string | undefined =>
  timeMs === undefined ? undefined : new Date(timeMs).toISOString()

async function namesOfQueues(args: KeyArguments): Promise<string[]> {
  const client = await openKafkaClient(args)
  return await queueNames(client).finally(() => client.close())
}

/** The first call of a queue would create it, also for a mistyped name. */
async function existing(client: Client, args: KeyArguments, name: string): Promise<Queue> {
  if ((await namesOfQueues(args)).includes(name)) return client.jobs(name, { format: 'bytes' })
  throw new QuorateError('topic-not-found', `there is no queue ${name}`)
}

async function summaryOf(queue: Queue) {
  const [counts, oldestMs, settings] = await Promise.all([
    queue.counts(),
    queue.oldestPendingMs(),
    queue.settings(),
  ])
  return { name: queue.name, ...counts, oldestMs, ...settings }
}

function printSummaries(summaries: readonly Awaited<ReturnType<typeof summaryOf>>[]): void {
  printTable(
    ['QUEUE', 'STATE', 'PENDING', 'DELAYED', 'DEAD', 'OLDEST (S)'],
    summaries.map(({ name, isPaused, pending, delayed, dead, oldestMs }) => [
      ...[name, isPaused ? 'paused' : 'running', pending, delayed, dead],
      oldestMs && Math.max(0, Math.round((Date.now() - oldestMs) / 1_000)),
    ]),
  )
}

export async function runList(client: Client, args: KeyArguments): Promise<void> {
  args.exactly()
  const summaries = []
  for (const name of await namesOfQueues(args))
    summaries.push(await summaryOf(client.jobs(name, { format: 'bytes' })))
  if (args.isJson) for (const summary of summaries) printJson(summary)
  else printSummaries(summaries)
}

export async function runDescribe(client: Client, args: KeyArguments): Promise<void> {
  const queue = await existing(client, args, args.name('the queue'))
  const [summary, schedules] = await Promise.all([summaryOf(queue), queue.schedules()])
  if (args.isJson) {
    printJson({
      ...summary,
      schedules: schedules.map(({ data, ...others }) => ({ ...others, data: data && textOf(data) })),
    })
    return
  }
  printSummaries([summary])
  if (summary.rateLimit !== undefined)
    print(`rate limit: ${summary.rateLimit.count} in ${summary.rateLimit.perMs} ms\n`)
  if (schedules.length === 0) return
  printTable(
    ['SCHEDULE', 'WHEN', 'MISSED', 'LAST', 'NEXT'],
    schedules.map((each) => [
      each.name,
      timingText(each),
      each.missed,
      timeOf(each.lastMs),
      timeOf(each.nextMs),
    ]),
  )
}

/** Each letter is printed when it is read, since there may be millions. */
export async function runDead(client: Client, args: KeyArguments): Promise<void> {
  const queue = await existing(client, args, args.name('the queue'))
  for await (const { id, timeMs, attempts, error, stack, bytes } of queue.deadLetters()) {
    if (args.isJson) printJson({ id, timeMs, attempts, error, stack, data: textOf(bytes) })
    else printLine(`${timeOf(timeMs)}  ${id}  ${error}`)
    if (args.isJson || !args.has('stacks')) continue
    print(`${`data: ${shownValue(bytes)}\n${shownLines(stack)}`.trimEnd().replace(/^/gm, '    ')}\n`)
  }
}

export async function runRetry(client: Client, args: KeyArguments): Promise<void> {
  await removeLetters(client, args, 'retried', (queue, options) => queue.retryDeadLetters(options))
}

export async function runDelete(client: Client, args: KeyArguments): Promise<void> {
  await removeLetters(client, args, 'deleted', (queue, options) => queue.deleteDeadLetters(options))
}

async function removeLetters(
  client: Client,
  args: KeyArguments,
  verb: string,
  remove: (queue: Queue, options: DeadLetterOptions<Uint8Array>) => Promise<number>,
): Promise<void> {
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
  const count = await remove(await existing(client, args, name), { where })
  printResult(args, `dead letters ${verb}: ${count}`, { [verb]: count })
  if (missing.size > 0)
    throw new QuorateError('key-not-found', `there is no dead letter ${[...missing].join(', ')}`)
}

export async function runPause(client: Client, args: KeyArguments, isPaused: boolean): Promise<void> {
  const queue = await existing(client, args, args.name('the queue'))
  await (isPaused ? queue.pause() : queue.resume())
  printResult(args, `queue ${queue.name}: ${isPaused ? 'paused' : 'running'}`, { name: queue.name, isPaused })
}

export async function runGet(client: Client, args: KeyArguments): Promise<void> {
  const [name = '', id = ''] = args.exactly('QUEUE', 'ID')
  const status = await (await existing(client, args, name)).get(id)
  if (status === undefined)
    throw new QuorateError('key-not-found', `no job that was added with the id ${id} is known`)
  const { state, timeMs, attempts, dueMs, error } = status
  if (args.isJson) printJson(status)
  else
    printTable(
      ['STATE', 'SINCE', 'FAILED', 'DUE', 'ERROR'],
      [[state, timeOf(timeMs), attempts, timeOf(dueMs), error]],
    )
}

export async function runCancel(client: Client, args: KeyArguments): Promise<void> {
  const [name = '', id = ''] = args.exactly('QUEUE', 'ID')
  if (!(await (await existing(client, args, name)).cancel(id)))
    throw new QuorateError('key-not-found', `no job that was added with the id ${id} waits or runs`)
  printResult(args, `cancelled job ${id}`, { id, isCancelled: true })
}

/** Bytes that are not UTF-8 become hexadecimal. */
function textOf(bytes: Uint8Array): string {
  return utf8Decode(bytes) ?? shownValue(bytes)
}
