/**
 * Removes the jobs that wait. Deleting their records would also delete those of running jobs, which are before them, and lose
 * these if their worker dies. So it takes the jobs like a worker, and finishes them at once.
 */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { checkDeletion, deleteRecords, type HeldRecord, type KafkaClient } from '../../kafka/client/index.ts'
import { extentsOf, moveOf, postponed, type StoredJob, stateOf } from '../../kafka/jobs/index.ts'
import { Member } from './member.ts'
import { type JobStore, redeliveryMs } from './store.ts'

const recordsPerStep = 500

interface DrainRules {
  readonly delayed: boolean
  readonly signal: AbortSignal | undefined
}

/** Resolves with the number of jobs. It ends early when the signal is aborted. */
export async function drainQueue(
  store: JobStore,
  client: KafkaClient,
  { delayed, signal }: DrainRules,
): Promise<number> {
  const { queue } = store
  const topics = (await queue.priorities(client)).map((priority) => queue.topics[priority])
  // A later refusal would leave some jobs removed, and count as an interruption of those that it has taken.
  await queue.statuses.checkAccess()
  await checkDeletion(client, delayed ? [...topics, queue.topics.delayed] : topics)
  const members = topics.map((topic) => ({
    topic,
    member: new Member(store.link, client, topic, () => undefined, redeliveryMs),
  }))
  let count = 0
  try {
    for (const { member } of members) await member.consumer.join()
    if (delayed) count += await drainLevels(store, client, signal)
    for (const { topic, member } of members)
      count += await drainTopic(store, client, { topic, member }, { delayed, signal })
  } finally {
    for (const { member } of members) {
      await member.leave()
      member.end()
    }
  }
  for (const topic of topics) await store.trim(client, topic)
  return count
}

/** From the highest level down, which is the way that workers move jobs meanwhile. */
async function drainLevels(
  store: JobStore,
  client: KafkaClient,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { queue } = store
  let count = 0
  for (let below = Number.POSITIVE_INFINITY; ;) {
    const level = (await extentsOf(client, queue.topics.delayed)).findLast(
      ({ partition }) => partition < below,
    )
    if (level === undefined) return count
    const { topic, topicId, partition, end } = level
    try {
      for (let offset = level.start; offset < end;) {
        if (signal?.aborted === true) return count
        const page = await queue.read(client, { topic, partition, offset })
        count += await forget(store, page.records)
        offset = page.end
        await deleteRecords(client, [{ topic, topicId, partition, offset }])
      }
      below = partition
    } catch (error) {
      // A worker has moved the page, so the level begins later now.
      if (!isQuorateError(error, 'offset-out-of-range')) throw error
    }
  }
}

async function drainTopic(
  store: JobStore,
  client: KafkaClient,
  { topic, member }: { readonly topic: string; readonly member: Member },
  { delayed, signal }: DrainRules,
): Promise<number> {
  const ends = new Map((await extentsOf(client, topic)).map(({ partition, end }) => [partition, end]))
  let count = 0
  for (let hasOld = ends.size > 0; hasOld && signal?.aborted !== true;) {
    const records = await client.retry(() => take(member))
    count += await (delayed ? forget : forgetDue)(store, records)
    if ((await Promise.all(records.map((record) => record.acknowledge('accept')))).includes(false))
      throw new QuorateError('outcome-unknown', `drain: some jobs of ${topic} may come back; call it again`)
    hasOld = records.some(({ partition, offset }) => offset < (ends.get(partition) ?? 0))
  }
  return count
}

/** Asks each leader once. */
async function take({ consumer }: Member): Promise<HeldRecord[]> {
  const { responseCount } = consumer
  const records = [...(await consumer.poll(recordsPerStep, 0))]
  try {
    while (consumer.isFetching) records.push(...(await consumer.poll(0)))
  } catch (error) {
    // The next step asks that leader again.
    if (records.length === 0) throw error
  }
  if (consumer.responseCount > responseCount || records.length > 0) return records
  throw new QuorateError('timeout', 'drain: the queue has not responded')
}

/** Deletes the statuses. Returns how many of the records were jobs that could still run. */
async function forget({ queue }: JobStore, records: readonly StoredJob[]): Promise<number> {
  const states = records.map((record) => stateOf(record))
  const live = await Promise.all(states.map((state) => state.token === '' || queue.statuses.forget(state)))
  return live.filter(Boolean).length
}

/** Like `forget`, but a job that was postponed after it became due moves to the delayed ones, as with a worker. */
async function forgetDue({ queue }: JobStore, records: readonly StoredJob[]): Promise<number> {
  const wereDue = records.map(async (record) => {
    const state = stateOf(record)
    const verdict = state.token === '' ? 'due' : await queue.statuses.forgetIfDue(state)
    if (typeof verdict === 'object')
      await queue.forward(moveOf(record, postponed(state, verdict.postponedMs), queue.time.wallMs()))
    return verdict === 'due'
  })
  return (await Promise.all(wereDue)).filter(Boolean).length
}
