/**
 * Deletes a queue. Its statuses go before its topics, which cancels their jobs, and the keys that name its topics go last. So
 * after an interruption no status tells of a job that is gone, and another run finds the rest.
 */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  checkDeletion,
  deleteGroup,
  deleteTopic,
  describeShareGroup,
  type KafkaClient,
} from '../../kafka/client/index.ts'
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
    [topics.delayed, ...ready].map((each) => describeShareGroup(kafka, each)),
  )
  const groups = described.flatMap((group) => group ?? [])
  if (groups.some(({ members }) => members.length > 0))
    throw new QuorateError(
      'invalid-argument',
      `queue ${name} has workers; stop them first. One that was killed counts for 45 seconds`,
    )

  // These steps try each permission, and remove no job: no key has the prefix itself as its name, and without its group a job
  // at most runs again.
  const names = [...ready, topics.dead, topics.delayed]
  for (const topic of names) await unlessMissing(checkDeletion(kafka, [topic]))
  await client.delete(keys.prefix)
  for (const group of groups) await deleteGroup(kafka, group.name)

  await deleteKeys(client, keys.ids)
  for (const topic of names) await unlessMissing(deleteTopic(kafka, topic))
  await deleteKeys(client, keys.prefix)
}

async function deleteKeys(client: Client, prefix: string): Promise<void> {
  for (let after: Uint8Array | undefined; ;) {
    const page = await client.list(prefix, { after, limit: keysPerStep, keysOnly: true })
    const [first, last] = [page[0]?.key, page.at(-1)?.key]
    if (first === undefined || last === undefined) return
    await client.delete(first, { rangeEnd: Uint8Array.of(...last, 0) })
    after = last
  }
}

async function unlessMissing(callOnTopic: Promise<void>): Promise<void> {
  try {
    await callOnTopic
  } catch (error) {
    if (!isQuorateError(error, 'topic-not-found')) throw error
  }
}
