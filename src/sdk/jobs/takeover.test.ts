// The topic through which Kafka producers add jobs, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { none, quiet, story } from '../../../test/support/jobs/job-story.ts'
import { commitOffsets, deleteGroup } from '../../kafka/client/index.ts'
import type { Job } from './index.ts'

story('only `create` makes a topic, and it does not take over a compacted one', async (s) => {
  const { adder } = s
  await s.add(['job'])
  await s.worker('w', String)
  assert.deepEqual(await s.cluster.partitions('mail.jobs'), [])
  await s.complete(adder.topic('mail.jobs').create({ settings: { 'cleanup.policy': 'compact' } }))
  await assert.rejects(s.complete(adder.jobs.create()), {
    code: 'invalid-argument',
    message: /mail.jobs is compacted/,
  })
})

story(
  'a queue refuses a topic with records unless it adopts them, and always one that consumers read',
  async (s) => {
    const { adder } = s
    const topic = adder.topic<string>('mail.jobs')
    await s.complete(topic.create().then(() => topic.publish('somebody’s')))
    await assert.rejects(s.complete(adder.jobs.create()), /the topic mail.jobs is not empty/)
    const client = await s.complete(adder.link.client())
    await s.complete(commitOffsets(client, 'audit', [{ topic: topic.name, partition: 0, offset: 1 }]))
    const adopt = () => adder.jobs.create({ adopt: true })
    await assert.rejects(s.complete(adopt()), /the consumer group audit reads the topic mail.jobs/)
    await s.complete(deleteGroup(client, 'audit').then(adopt))
    await s.untilCounts({ ...none, pending: 1 })
  },
)

story('a record has an id that no other queue has, in each attempt and as a dead letter', async (s) => {
  const { adder } = s
  const runs: string[][] = []
  for (const jobs of [adder.jobs, adder.queue('refunds')]) {
    const ids: string[] = []
    runs.push(ids)
    const fail = ({ id }: Job<string>): never => assert.fail(`attempt ${ids.push(id)}`)
    await s.complete(jobs.create().then(() => jobs.work(fail, { ...quiet, attempts: 2, backoffMs: 0 })))
    await s.complete(adder.topic(jobs.topic).publish(1))
  }
  await s.cluster.until(() => runs.flat().length === 4, 'both jobs have failed twice')
  await s.untilCounts({ ...none, dead: 1 })
  const [[id] = [], [other] = []] = runs
  assert.notEqual(id, other)
  assert.deepEqual([...runs.flat(), (await s.deadLetters())[0]?.id], [id, id, other, other, id])
})
