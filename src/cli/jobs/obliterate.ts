/**
 * Deletes a queue. Its statuses go first, which cancels their jobs, and the keys that name its topics go last. So after an
 * interruption no status tells of a job that is gone, and another run finds the rest.
 */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { deleteGroup, deleteTopic, describeShareGroup, type KafkaClient } from '../../kafka/client/index.ts'
import {
  prioritiesIn,
  QueueKeys,
  queueNames,
  topicsOfQueue,
  type UsedPriorities,
} from '../../kafka/jobs/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printResult } from '../shared/output.ts'
import { openKafkaClient } from '../topics/kafka-client.ts'

/** A larger deletion would delay the writes of other clients. */
const keysPerStep = 5_000

export async function runObliterate(client: Client, args: KeyArguments): Promise<void> {
  const name = args.name('the queue')
  const kafka = await openKafkaClient(args)
  await obliterate(client, kafka, name).finally(() => kafka.close())
  printResult(args, `deleted queue ${name}`, { name, isDeleted: true })
}

async function obliterate(client: Client, kafka: KafkaClient, name: string): Promise<void> {
  const topics = topicsOfQueue(name)
  const keys = new QueueKeys({ runTransaction: (work) => client.runTransaction(work) }, topics)
  if ((await client.count(keys.prefix)) === 0 && !(await queueNames(kafka)).includes(name))
    throw new QuorateError('topic-not-found', `there is no queue ${name}`)

  const ready = prioritiesIn(await keys.get<UsedPriorities>(keys.priorities)).map((each) => topics[each])
  const described = await Promise.all(
    [...ready, topics.delayed].map((each) => describeShareGroup(kafka, each)),
  )
  const groups = described.flatMap((group) => group ?? [])
  if (groups.some(({ members }) => members.length > 0))
    throw new QuorateError('invalid-argument', `queue ${name} has workers; stop them first`)

  await deleteKeys(client, keys.ids)
  for (const topic of [...ready, topics.dead]) await deleteIfThere(kafka, topic)
  // A group without its position would deliver the finished jobs of a topic again.
  for (const group of groups) await deleteGroup(kafka, group.name)
  await deleteIfThere(kafka, topics.delayed)
  await deleteKeys(client, keys.prefix)
}

async function deleteKeys(client: Client, prefix: string): Promise<void> {
  for (let after: Uint8Array | undefined; ; ) {
    const page = await client.list(prefix, { after, limit: keysPerStep, keysOnly: true })
    const [first, last] = [page[0]?.key, page.at(-1)?.key]
    if (first === undefined || last === undefined) return
    await client.delete(first, { rangeEnd: Uint8Array.of(...last, 0) })
    after = last
  }
}

async function deleteIfThere(kafka: KafkaClient, topic: string): Promise<void> {
  try {
    await deleteTopic(kafka, topic)
  } catch (error) {
    if (!isQuorateError(error, 'topic-not-found')) throw error
  }
}
