// Kafka's own tools move replicas and leaders, and kcat reads from the nearest replica.
// They need at least four brokers in two zones.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { withAdmin } from '../../../bench/kafka-topics.ts'
import type { Claim } from '../report.ts'
import { javaTool } from './java-claims.ts'
import { kcat, parseRecord, produceWithKcat, readWithKcat, runKcat } from './kcat.ts'
import { assertSameRecords, newName, numberedRecords } from './records.ts'

interface Layout {
  readonly brokers: readonly number[]
  /** By partition. */
  readonly replicas: readonly (readonly number[])[]
}

const reassignCommand = 'reassign.ReassignPartitionsCommand'
const verificationsMax = 10

export function placementClaims(brokers: readonly string[]): Claim[] {
  const run = javaTool(brokers)
  const create = async (partitions: number): Promise<string> => {
    const topic = newName('placed')
    await run('TopicCommand', [
      '--create',
      '--topic',
      topic,
      '--partitions',
      `${partitions}`,
      '--replication-factor',
      '3',
    ])
    return topic
  }
  /** Runs the tool with a file that has this JSON. */
  const reassign = async (
    json: string,
    args: readonly string[],
    option = '--reassignment-json-file',
  ): Promise<string> => {
    const directory = mkdtempSync(join(tmpdir(), 'reassignment-'))
    try {
      writeFileSync(join(directory, 'plan.json'), json)
      return await run(reassignCommand, [...args, option, join(directory, 'plan.json')])
    } finally {
      rmSync(directory, { recursive: true })
    }
  }
  const untilVerified = async (json: string): Promise<string> => {
    for (let attempt = 1; ; attempt++) {
      const output = await reassign(json, ['--verify'])
      if (!output.includes('still in progress')) return output
      assert.ok(attempt < verificationsMax, output)
    }
  }
  const claims: Record<string, () => Promise<void>> = {
    'kafka-reassign-partitions.sh carries out its own plan with a throttle, and the plan back': async () => {
      const topic = await create(3)
      await produceWithKcat(brokers, topic, numberedRecords(0, 100), ['-p', '0'])
      const before = await layoutOf(brokers, topic)
      const list = before.brokers.filter((id) => id !== before.replicas[0]?.[0]).join()
      const topics = JSON.stringify({ version: 1, topics: [{ topic }] })
      const generate = ['--generate', '--disable-rack-aware', '--broker-list', list]
      const output = await reassign(topics, generate, '--topics-to-move-json-file')
      const [back = '', plan = ''] = output.split('\n').filter((line) => line.startsWith('{'))
      await reassign(plan, ['--execute', '--throttle', '1000000'])
      assert.match(await untilVerified(plan), /(is completed[\s\S]*){3}Clearing broker-level throttles/)
      const planned = JSON.parse(plan) as { partitions: { replicas: number[] }[] }
      assert.deepEqual(
        (await layoutOf(brokers, topic)).replicas,
        planned.partitions.map(({ replicas }) => replicas),
      )
      await reassign(back, ['--execute'])
      await untilVerified(back)
      assert.deepEqual(await layoutOf(brokers, topic), before)
      assertSameRecords(
        await readWithKcat(brokers, topic, ['-o', 'beginning', '-e']),
        numberedRecords(0, 100),
      )
    },

    'kafka-reassign-partitions.sh lists and cancels a slow reassignment': async () => {
      const topic = await create(1)
      await produceWithKcat(brokers, topic, numberedRecords(0, 20_000))
      const before = await layoutOf(brokers, topic)
      const [old = []] = before.replicas
      const added = before.brokers.find((id) => !old.includes(id))
      const plan = JSON.stringify({
        version: 1,
        partitions: [{ topic, partition: 0, replicas: [added, ...old.slice(1)] }],
      })
      await reassign(plan, ['--execute', '--throttle', '1000'])
      assert.match(
        await run(reassignCommand, ['--list']),
        new RegExp(`${topic}-0: .* adding: ${added}. removing: ${old[0]}`),
      )
      assert.match(await reassign(plan, ['--cancel']), /Successfully cancelled/)
      assert.deepEqual(await layoutOf(brokers, topic), before)
    },

    'kafka-leader-election.sh finds the preferred leaders in place': async () => {
      const topic = await create(1)
      const args = ['--election-type', 'preferred', '--topic', topic, '--partition', '0']
      assert.match(await run('LeaderElectionCommand', args), /already elected|Successfully completed/)
    },

    'kcat reads from the follower in its rack': async () => {
      const topic = await create(1)
      await produceWithKcat(brokers, topic, numberedRecords(0, 100))
      const [[leader, follower] = []] = (await layoutOf(brokers, topic)).replicas
      const racks = await withAdmin(
        brokers.join(),
        async (admin) => (await admin.metadata({ topics: [] })).brokers,
      )
      const rackOf = (id = -1) => racks.get(id)?.rack
      assert.notEqual(rackOf(follower), rackOf(leader))
      const options = ['-J', '-o', 'beginning', '-e', '-q', '-X', `client.rack=${rackOf(follower)}`]
      const lines = (await runKcat(brokers, ['-C', '-t', topic, ...options])).stdout.trim().split('\n')
      assertSameRecords(lines.map(parseRecord), numberedRecords(0, 100))
      assert.deepEqual(new Set(lines.map((line) => JSON.parse(line).broker)), new Set([follower]))
    },
  }
  return Object.entries(claims).map(([name, prove]) => ({ name, prove }))
}

async function layoutOf(brokers: readonly string[], topic: string): Promise<Layout> {
  type Listed = { readonly id: number }[]
  const metadata = JSON.parse(await kcat(brokers, ['-L', '-J', '-t', topic])) as {
    brokers: Listed
    topics: { partitions: { replicas: Listed }[] }[]
  }
  const ids = (listed: Listed): number[] => listed.map(({ id }) => id)
  return {
    brokers: ids(metadata.brokers),
    replicas: metadata.topics[0]?.partitions.map(({ replicas }) => ids(replicas)) ?? [],
  }
}
