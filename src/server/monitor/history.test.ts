import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { ClusterNode } from '../../cluster/nodes/node-table.ts'
import { Registry } from '../../cluster/rpc/index.ts'
import {
  hitPercent,
  lineOf,
  type NodeSamples,
  perSecond,
  type Summary,
  withReport,
} from '../console/page/series.ts'
import { History, type Reading } from './history.ts'
import { HistoryReports } from './history-reports.ts'

/** A page whose node asks the node `far`, which serves two commands a second. */
function story() {
  let [nowMs, commands, hits] = [0, 0, 0]
  let tick = (): void => undefined
  const startTimer = (_: number, callback: () => void) => {
    tick = callback
    return { cancel: () => undefined }
  }
  const time = { monotonicMs: () => nowMs, startTimer } as Partial<Time> as Time
  const read = (): Reading =>
    ({ counters: { redisCommands: commands, redisHits: hits }, gauges: {} }) as Reading
  let far: Registry | undefined
  const rpc = {
    call: async (_: bigint, request: Uint8Array) => {
      if (far === undefined) throw new QuorateError('timeout', 'it is down')
      return await far.dispatch(request)
    },
    handle: () => undefined,
  }
  const nodes = { all: () => [{ id: 2n, name: 'far' } as ClusterNode] }
  const idle = { read: () => ({ measures: [], samples: [] }) }
  const reports = new HistoryReports({ self: 1n, nodes, rpc, history: idle, time })
  const start = (): void => {
    ;[commands, hits] = [0, 0]
    far = new Registry()
    const handle = far.handle.bind(far)
    void new HistoryReports({
      self: 2n,
      nodes,
      rpc: { ...rpc, handle },
      history: new History(time, read),
      time,
    })
  }
  let shown: readonly NodeSamples[] = []
  start()
  return {
    start,
    crash() {
      far = undefined
    },
    pass(count: number, { ms = 5_000, hitCount = 0 } = {}) {
      for (let left = count; left > 0; left--) {
        ;[nowMs, commands, hits] = [nowMs + ms, commands + ms / 500, hits + hitCount]
        tick()
      }
    },
    /** Each run as "first second-last second: its values". The clock of the page is another one. */
    async look(minutes: 1 | 60, summary: Summary = perSecond('redisCommands')): Promise<string[]> {
      shown = withReport(shown, await reports.read(minutes), nowMs + 9_000_000)
      return lineOf(shown[0] as NodeSamples, 15_000, summary).runs.map((run) => {
        const seconds = [run[0], run.at(-1)].map((point) => (point?.atMs ?? 0) / 1_000 - 9_000)
        return `${seconds.join('-')}: ${[...new Set(run.map(({ value }) => value))]}`
      })
    },
    shown: () => shown[0],
  }
}

test('a console that opens gets the last hour, and then only adds the last minute', async () => {
  const { pass, look, shown } = story()
  pass(1_000)
  assert.deepEqual([await look(60), shown()?.samples.length], [['1405-5000: 2'], 720])
  pass(2)
  assert.deepEqual([await look(1), shown()?.samples.length], [['1420-5010: 2'], 720])
})

test('the time in which a node was down or stood still stays a gap, and its restart is no drop', async () => {
  const { start, crash, pass, look, shown } = story()
  pass(12)
  await look(60)
  crash()
  pass(4)
  assert.deepEqual([await look(1), shown()?.isSilent], [['10-60: 2'], true])
  start()
  pass(6)
  pass(1, { ms: 40_000 })
  pass(6)
  assert.deepEqual(await look(60), ['10-60: 2', '85-110: 2', '160-180: 2'])
})

test('a time without reads has no hit rate', async () => {
  const { pass, look } = story()
  pass(5, { hitCount: 1 })
  pass(6)
  pass(6, { hitCount: 1 })
  assert.deepEqual(await look(60, hitPercent), ['10-25: 100', '70-85: 100'])
})
