/**
 * Deletes a queue. Its topic for producers and what an earlier release has left go first, and its jobs last. So a missing
 * permission removes no job, and after an interruption another run finds the rest.
 */
import { keyAfter, QuorateError } from '../../base/util/index.ts'
import { orThrow, topicOfQueue } from '../../etcd/job-service/index.ts'
import { deleteGroup, deleteTopic, type KafkaClient, listGroups } from '../../kafka/client/index.ts'
import { jobPortOf } from '../../sdk/client/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { printResult } from '../shared/output.ts'
import { openKafkaClient } from '../topics/kafka-client.ts'
import { noQueueError, type QueueCalls } from './queue-calls.ts'

/** A larger deletion would delay the writes of other clients. */
const keysPerStep = 5_000
/** The topics of a queue, and their share groups, end with these. The topic for producers is the last. */
const suffixes = ['.high', '.low', '.delayed', '.dead', '']
/** The operation needs no session, because repeating it does no harm. */
const noSession = { id: 0n, request: 0 }

export async function runObliterate(calls: QueueCalls): Promise<void> {
  const { client, args } = calls
  const name = args.name('the queue')
  const topic = topicOfQueue(name)
  const [queue] = (await calls.read('describe', { queue: name, withSettings: false, keysMax: 0 })).queues
  if (queue === undefined && (await client.count(`${topic}/`)) === 0) throw noQueueError(name)
  if (queue !== undefined && queue.workers > 0)
    throw new QuorateError(
      'invalid-argument',
      `queue ${name} has workers; stop them first. One that was killed counts for 30 seconds`,
    )
  if (queue?.hasTopics) {
    // This checks the permission for the keys before any topic is deleted. It deletes nothing, because no key has the prefix
    // itself as its name.
    await client.delete(`${topic}/`)
    const kafka = await openKafkaClient(args)
    await deleteTopics(kafka, topic).finally(() => kafka.close())
  }
  await deleteKeys(client, `${topic}/`)
  const wait = { signal: undefined, timeoutMs: args.timeoutMs }
  const operation = { kind: 'obliterate', obliterate: { queue: name } } as const
  orThrow((await jobPortOf(client).write([operation], noSession, wait))[0])
  printResult(args, `deleted queue ${name}`, { name, isDeleted: true })
}

async function deleteTopics(kafka: KafkaClient, topic: string): Promise<void> {
  const names = suffixes.map((suffix) => topic + suffix)
  const among = (all: readonly { readonly name: string }[]): string[] =>
    names.filter((name) => all.some((each) => each.name === name))
  for (const group of among(await listGroups(kafka))) await deleteGroup(kafka, group)
  for (const name of among(await kafka.topics())) await deleteTopic(kafka, name)
}

async function deleteKeys(client: Client, prefix: string): Promise<void> {
  for (let after: Uint8Array | undefined; ;) {
    const page = await client.list(prefix, { after, limit: keysPerStep, keysOnly: true })
    const [first, last] = [page[0]?.key, page.at(-1)?.key]
    if (first === undefined || last === undefined) return
    await client.delete(first, { rangeEnd: keyAfter(last) })
    after = last
  }
}
