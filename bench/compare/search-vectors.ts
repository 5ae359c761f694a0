// The ten nearest embeddings: FT.SEARCH through the server, beside hnswlib within its own process.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Sample } from '../rounds.ts'
import { dimensions, embeddingsFile, pythonArguments, vectorBytes } from '../search-inputs.ts'
import type { Side } from './report.ts'
import { type Built, buildWork, measureBuild, pauseOf, sendAll, startSearchNode } from './search-parts.ts'
import { orStop } from './servers.ts'
import type { Plan, Suite, Work } from './suite.ts'

interface Graph extends Built {
  /** Asks all queries. `ef` is the width of the search. */
  ask(ef: number): Promise<{ readonly ids: readonly (readonly number[])[]; readonly seconds: number }>
}

/** The first embeddings of the file are the queries, and are not in the index. */
const queryCount = 1_000
const recallMin = 0.95
const efMax = 1_000
const schema = `v VECTOR HNSW 10 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE M 16 EF_CONSTRUCTION 200`

export function vectorSuite(plan: Plan): Suite<Graph> {
  const count = plan.data(100_000)
  return {
    heading: `hnswlib with ${count.toLocaleString('en')} embeddings of ${dimensions} dimensions`,
    start: async (side) => (side === 'peer' ? startHnswlib(count) : await startQuorate(plan, count)),
    works: [
      nearestWork(plan, count),
      buildWork('search-pause-graph', [pauseOf('the build of the graph')], true),
    ],
  }
}

/** The warm-up finds the least `ef` with which each side reaches the recall. */
function nearestWork(plan: Plan, count: number): Work<Graph> {
  const efs = new Map<Side, number>()
  let exact: number[][] | undefined
  const askAll = async (graph: Graph, ef: number): Promise<{ recall: number; seconds: number }> => {
    exact ??= JSON.parse(
      execFileSync('env', neighboursArguments('exact', count), { encoding: 'utf8' }),
    ) as number[][]
    const { ids, seconds } = await graph.ask(ef)
    const found = exact.flatMap((wanted, query) => wanted.filter((id) => ids[query]?.includes(id)))
    return { recall: found.length / exact.flat().length, seconds }
  }
  return {
    id: 'search-vectors',
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [{ work: `ten neighbours at a recall of ${recallMin}`, metric: 'queriesPerSecond', unit: '/s' }],
    warmUp: async (graph, side) => {
      let ef = 10
      for (; (await askAll(graph, ef)).recall < recallMin; ef += Math.ceil(ef / 32))
        assert.ok(ef < efMax, `no ef gives a recall of ${recallMin}`)
      efs.set(side, ef)
    },
    measure: async (graph, side): Promise<Sample> => {
      const ef = efs.get(side) as number
      const passes = []
      for (let left = plan.load(8); left > 0; left--) passes.push(await askAll(graph, ef))
      const recall = Math.min(...passes.map((pass) => pass.recall))
      assert.ok(recall >= recallMin, `the recall is ${recall}`)
      const seconds = passes.reduce((sum, pass) => sum + pass.seconds, 0)
      return { queriesPerSecond: (queryCount * passes.length) / seconds, recall, ef }
    },
  }
}

function neighboursArguments(mode: string, count: number): string[] {
  return pythonArguments('neighbours.py', mode, embeddingsFile(queryCount + count), queryCount, count)
}

function startHnswlib(count: number): Graph {
  const child = spawn('env', neighboursArguments('hnswlib', count), { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    build: {},
    ask: async (ef) => {
      child.stdin.write(`${ef}\n`)
      const line = await lines.next()
      assert.ok(line.done !== true, 'hnswlib has ended')
      return JSON.parse(line.value)
    },
    settle: async () => undefined,
    stop: async () => {
      child.kill()
    },
  }
}

async function startQuorate(plan: Plan, count: number): Promise<Graph> {
  const bytes = readFileSync(embeddingsFile(queryCount + count))
  const blobAt = (index: number): string =>
    bytes.toString('latin1', index * vectorBytes, (index + 1) * vectorBytes)
  const node = await startSearchNode(plan)
  const build = await orStop(node, async () => {
    await sendAll(node.place, count, (number) => ['HSET', `${number}`, 'v', blobAt(queryCount + number)])
    await node.settle()
    return await measureBuild(node, schema)
  })
  const ask: Graph['ask'] = async (ef) => {
    const head = [
      'FT.SEARCH',
      'i',
      `*=>[KNN 10 @v $v EF_RUNTIME ${ef}]`,
      ...'NOCONTENT DIALECT 2 PARAMS 2 v'.split(' '),
    ]
    const ids: number[][] = []
    const startMs = performance.now()
    await sendAll(
      node.place,
      queryCount,
      (query) => [...head, blobAt(query)],
      (query, reply) => {
        ids[query] = (reply as unknown[]).slice(1).map(Number)
      },
    )
    return { ids, seconds: (performance.now() - startMs) / 1_000 }
  }
  return { ...node, build, ask }
}
