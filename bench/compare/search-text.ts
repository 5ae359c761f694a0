// Text and tag queries beside Debian's RediSearch, the memory of both, and the pauses of other clients.
import assert from 'node:assert/strict'
import { withRedis } from '../../test/support/redis-client.ts'
import { runRedisBenchmark } from '../redis-parts.ts'
import { dictionaryPassages, rediSearchModule } from '../search-inputs.ts'
import { measureLoad } from './redis.ts'
import type { Side } from './report.ts'
import {
  type Built,
  buildWork,
  measureBuild,
  measurePause,
  pauseOf,
  type SearchNode,
  searchNodeOf,
  sendAll,
  startSearchNode,
} from './search-parts.ts'
import { orStop, redisPlaceOf, startRedis } from './servers.ts'
import { type Plan, rateOf, type Suite, type Work } from './suite.ts'

type TextNode = SearchNode & Built

const schema = 'text TEXT tags TAG number NUMERIC'
/** The id, the words and the text of each query. */
const queries = [
  ['rare', 'a rare word', 'volcano'],
  ['common', 'a common word', 'water'],
  ['absent', 'a word that no document has', 'qwertyuiop'],
  ['and', 'two words', 'water plant'],
  ['or', 'one of three words', 'water|fire|earth'],
  ['phrase', 'a phrase', '"small quantity"'],
  ['prefix', 'a prefix', 'anthro*'],
  ['tag-rare', 'a tag of one document in 5,000', '@tags:{shelf77}'],
  ['tag-common', 'a tag of one document in 20', '@tags:{kind3}'],
  ['mixed', 'a tag and a word', '@tags:{kind3} water'],
  ['range', 'a narrow range of numbers', '@number:[100 120]'],
] as const
/** It matches all documents, loads each, and makes a group of each. */
const longQuery =
  'FT.AGGREGATE i * LOAD 1 @text GROUPBY 1 @text REDUCE COUNT 0 AS n SORTBY 2 @n DESC MAX 10 DIALECT 2'
const longQueryMsMax = 600_000
const clients = 16

export function textSuite(plan: Plan): Suite<TextNode> {
  const count = plan.data(500_000)
  return {
    heading: `RediSearch with ${count.toLocaleString('en')} documents, the top ten`,
    start: (side) => startIndexed(plan, side, count),
    works: [
      ...queries.map((query) => queryWork(plan, query)),
      buildWork(
        'search-text-memory',
        [
          { work: 'resident memory with the documents and their index', metric: 'residentMiB', unit: ' MiB' },
          { work: 'what the index adds', metric: 'addedMiB', unit: ' MiB' },
        ],
        false,
      ),
      buildWork('search-pause-build', [pauseOf('the build')], true),
      {
        id: 'search-pause-query',
        rounds: plan.rounds.large,
        hasLimit: false,
        lacksPeer: true,
        shown: [pauseOf('a query that groups all documents')],
        measure: ({ place }) =>
          measurePause(place, async () => {
            const reply = await withRedis(place, (redis) => redis.call(longQuery.split(' '), longQueryMsMax))
            assert.ok(Array.isArray(reply) && reply[0] > count / 2, JSON.stringify(reply))
          }),
      },
    ],
  }
}

/** The rates differ by a factor of a hundred, so the warm-up finds out how many requests fill a sample. */
function queryWork(plan: Plan, [id, words, text]: (typeof queries)[number]): Work<TextNode> {
  const load = { command: ['FT.SEARCH', 'i', text], clients, pipeline: 1, keys: 1 }
  const counts = new Map<Side, number>()
  let firstTotal: number | undefined
  return {
    id: `search-text-${id}`,
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [rateOf(words)],
    warmUp: async ({ place }, side) => {
      const [total] = (await withRedis(place, (redis) => redis.must(load.command))) as [number]
      firstTotal ??= total
      // The two have different versions of the stemmer.
      assert.ok(
        Math.abs(total - firstTotal) <= 0.05 * total,
        `${text} has ${firstTotal} and ${total} matches`,
      )
      let count = 4 * clients
      // V8 needs some seconds to compile the path of a query.
      for (let round = 0; round < 5; round++) {
        const { requestsPerSecond } = await runRedisBenchmark(place.redisPort, { ...load, count })
        count = Math.max(4 * clients, Math.ceil((requestsPerSecond * plan.load(1_000)) / 1_000))
      }
      counts.set(side, count)
    },
    measure: async (node, side) => ({
      ...(await measureLoad(node, node.place, { ...load, count: counts.get(side) ?? clients })),
      matches: firstTotal ?? 0,
    }),
  }
}

async function startIndexed(plan: Plan, side: Side, count: number): Promise<TextNode> {
  const passageOf = dictionaryPassages(count)
  const node = side === 'peer' ? await startPeer() : await startSearchNode(plan)
  return await orStop(node, async () => {
    await sendAll(node.place, count, (number) => [
      ...`HSET doc:${number} tags kind${number % 20},shelf${number % 5_000} number ${(number * 7_919) % 100_003}`.split(
        ' ',
      ),
      'text',
      passageOf(number),
    ])
    await node.settle()
    const beforeMiB = node.residentMiB()
    const build = side === 'peer' ? await indexAtPeer(node, count) : await measureBuild(node, schema)
    await node.settle()
    const residentMiB = node.residentMiB()
    return { ...node, build: { ...build, residentMiB, addedMiB: residentMiB - beforeMiB } }
  })
}

/** SAFEMODE keeps the queries on one core, and without a TIMEOUT none returns a part. */
async function startPeer(): Promise<SearchNode> {
  const cluster = await startRedis(1, ['--loadmodule', rediSearchModule().path, 'SAFEMODE', 'TIMEOUT', '0'])
  return searchNodeOf(cluster, redisPlaceOf(cluster))
}

/** This version of RediSearch indexes a hash only when it is told to. */
async function indexAtPeer({ place }: SearchNode, count: number): Promise<{ seconds: number }> {
  const startMs = performance.now()
  await withRedis(place, (redis) => redis.must(`FT.CREATE i SCHEMA ${schema}`))
  await sendAll(place, count, (number) => ['FT.ADDHASH', 'i', `doc:${number}`, '1'])
  return { seconds: (performance.now() - startMs) / 1_000 }
}
