// One field of a JSON document beside one field of a hash with the same data. Both sides are Quorate.
import assert from 'node:assert/strict'
import { withRedis } from '../../test/support/redis-client.ts'
import { randomNumber } from '../redis-requests.ts'
import { measureLoad } from './redis.ts'
import type { Side } from './report.ts'
import { type SearchNode, sendAll, startSearchNode } from './search-parts.ts'
import { orStop } from './servers.ts'
import { type Plan, rateOf, type Suite, type Work } from './suite.ts'

/** As JSON, they have 10 KiB. */
const fields = Array.from({ length: 100 }, (_, at) => [`field${at}`, 'v'.repeat(90)] as const)
const key = `doc:${randomNumber}`
const value = `${'w'.repeat(78)}${randomNumber}`
const load = { clients: 64, pipeline: 16 } as const

export function jsonSuite(plan: Plan): Suite<SearchNode> {
  const keys = plan.data(10_000)
  const workOf = (name: string, ofHash: readonly string[], ofJson: readonly string[]): Work<SearchNode> => {
    const count = Math.max(load.clients * load.pipeline, plan.load(200_000))
    const measure: Work<SearchNode>['measure'] = (node, side) =>
      measureLoad(node, node.place, { ...load, command: side === 'peer' ? ofHash : ofJson, keys, count })
    return {
      id: `search-json-${name}`,
      rounds: plan.rounds.quick,
      hasLimit: false,
      shown: [rateOf(`${ofJson[0]} beside ${ofHash[0]}, in pipelines of ${load.pipeline}`)],
      warmUp: measure,
      measure,
    }
  }
  return {
    heading: "One field in 10 KiB of JSON; the peer is Quorate's own hash",
    start: (side) => startFilled(plan, side, keys),
    works: [
      workOf('get', ['HGET', key, 'field50'], ['JSON.GET', key, '$.field50']),
      workOf('set', ['HSET', key, 'field50', value], ['JSON.SET', key, '$.field50', `"${value}"`]),
    ],
  }
}

async function startFilled(plan: Plan, side: Side, count: number): Promise<SearchNode> {
  const node = await startSearchNode(plan)
  const [name, ...rest] =
    side === 'peer'
      ? ['HSET', ...fields.flat()]
      : ['JSON.SET', '$', JSON.stringify(Object.fromEntries(fields))]
  await orStop(node, async () => {
    // redis-benchmark writes its random numbers with twelve digits.
    await sendAll(node.place, count, (number) => [
      name as string,
      `doc:${`${number}`.padStart(12, '0')}`,
      ...rest,
    ])
    assert.equal(await withRedis(node.place, (redis) => redis.must('DBSIZE')), count)
  })
  return node
}
