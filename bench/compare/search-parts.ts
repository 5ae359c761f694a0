// What the rows for JSON, text and vectors share: a node, its filling, and the pauses that another client sees.
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { ProcessCluster } from '../../test/processes/harness.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import type { Sample } from '../rounds.ts'
import { type MeasuredServers, serversOf, startWholeNode } from './servers.ts'
import type { Plan, Servers, Shown, Work } from './suite.ts'

export interface SearchNode extends MeasuredServers {
  readonly place: RedisPlace
  residentMiB(): number
}

/** Servers whose start has built an index, and has measured that. */
export interface Built extends Servers {
  readonly build: Sample
}

const inFlightCount = 256
/** A node counts as idle if it uses less than `usedMsMax` of CPU time within `windowMs`. The other client needs a part of it. */
const idle = { windowMs: 1_000, usedMsMax: 250 }
const buildMsMax = 1_800_000

export function searchNodeOf(cluster: ProcessCluster, place: RedisPlace): SearchNode {
  const residentMiB = (): number => cluster.node(0).residentBytes() / 2 ** 20
  return { place, residentMiB, ...serversOf(cluster.nodes, () => cluster.stop()) }
}

export async function startSearchNode(plan: Plan): Promise<SearchNode> {
  const { cluster, redis } = await startWholeNode(plan.commands.quorate)
  return searchNodeOf(cluster, redis)
}

/** Sends `count` commands in a pipeline, and gives each reply to `replied`. Rejects if one is an error. */
export async function sendAll(
  place: RedisPlace,
  count: number,
  commandOf: (number: number) => readonly string[],
  replied?: (number: number, reply: unknown) => void,
): Promise<void> {
  let next = 0
  await withRedis(place, (redis) =>
    Promise.all(
      Array.from({ length: inFlightCount }, async () => {
        while (next < count) {
          const number = next++
          const reply = await redis.must(commandOf(number))
          replied?.(number, reply)
        }
      }),
    ),
  )
}

/** Creates the index `i` over the keys that exist. The build includes compaction and the linking of vectors, which follow it. */
export function measureBuild(node: SearchNode, schema: string): Promise<Sample> {
  return measurePause(node.place, () =>
    withRedis(node.place, async (redis) => {
      await redis.must(`FT.CREATE i SCHEMA ${schema}`)
      const untilMs = performance.now() + buildMsMax
      while (performance.now() < untilMs) {
        const beforeMs = node.processorMs()
        await sleep(idle.windowMs)
        const info = (await redis.must('FT.INFO i')) as unknown[]
        const isBuilt =
          Number(info[info.findIndex((name) => isDeepStrictEqual(name, { status: 'indexing' })) + 1]) === 0
        if (isBuilt && node.processorMs() - beforeMs < idle.usedMsMax) return
      }
      throw new Error('the build of the index has not ended')
    }),
  )
}

/** Returns the time of `work`, and the longest wait of another client that sends a GET every 10 ms meanwhile. */
export function measurePause(place: RedisPlace, work: () => Promise<unknown>): Promise<Sample> {
  return withRedis(place, async (redis) => {
    let isDone = false
    let pauseMs = 0
    const probe = async (): Promise<void> => {
      for (; !isDone; await sleep(10)) {
        const sentMs = performance.now()
        await redis.must('GET other')
        pauseMs = Math.max(pauseMs, performance.now() - sentMs)
      }
    }
    const startMs = performance.now()
    await Promise.all([
      probe(),
      work().finally(() => {
        isDone = true
      }),
    ])
    return { pauseMs, seconds: (performance.now() - startMs) / 1_000 }
  })
}

/** Shows figures of the one build that a suite does. */
export function buildWork(id: string, shown: readonly Shown[], lacksPeer: boolean): Work<Built> {
  return { id, rounds: 1, hasLimit: false, lacksPeer, shown, measure: async ({ build }) => build }
}

export function pauseOf(during: string): Shown {
  return { work: `longest pause of another client during ${during}`, metric: 'pauseMs', unit: ' ms' }
}
