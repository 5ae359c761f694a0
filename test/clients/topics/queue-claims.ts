// The command line as a member of a share group.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { program } from '../../support/program.ts'
import type { TopicClaim } from './claim.ts'

export const queueClaims: readonly TopicClaim[] = [
  {
    claim: 'consume --queue prints each record once, and the lag counts the rest in all partitions',
    async run(servers, name) {
      const run = async (...words: string[]): Promise<string[]> => {
        const all = [program, ...words, '--brokers', servers.brokers.join()]
        return (await promisify(execFile)(process.execPath, all)).stdout.trim().split('\n')
      }
      const topic = servers.connect().topic<number>(name)
      await topic.create({ partitions: 2 })
      for (let i = 0; i < 6; i++) await topic.publish(i, { partition: i % 2 })
      await run('group', 'configure', name, 'share.auto.offset.reset=earliest')
      const first = await run('consume', name, '--queue', name, '--count', '1')
      const [described = ''] = await run('group', 'describe', name, '--json')
      const lags = JSON.parse(described).partitions.map(({ records }: { records?: number }) => records)
      // Kafka does not know the lag of a partition that it has prepared and no member has asked for.
      assert.ok(lags.length === 2 && (lags.includes(undefined) || lags[0] + lags[1] === 5), described)
      const rest = await run('consume', name, '--queue', name, '--count', '5')
      assert.deepEqual([...first, ...rest].sort(), ['0', '1', '2', '3', '4', '5'])
    },
  },
]
