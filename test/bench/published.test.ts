// The performance page, its chart and the README's figures all come from the stored runs.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { chartOfRows, type Result, type Row, showRatio, tableOfRows } from '../../bench/compare/report.ts'
import { markdownOf } from '../../bench/table.ts'
import { assertGenerated } from '../support/generated.ts'

const runs: Result[] = JSON.parse(readFileSync('bench/published.json', 'utf8'))
const allRows = runs.flatMap(({ rows }) => rows)

const headlines = [
  'etcd-read-random',
  'etcd-three',
  'etcd-catch-up',
  'kafka-produce-synced-16',
  'kafka-three',
  'kafka-consume-100-tail',
  'kafka-produce-unsynced-16',
  'kafka-produce-unsynced-256',
  'redis-one-get-alone',
  'redis-one-set-alone',
  'redis-one-set-1kib-pipelined',
  'redis-three-leader-jobs',
  'redis-restart',
  'jobs-results-slow',
]

function rowsOf(id: string): Row[] {
  const rows = allRows.filter((row) => row.id === id)
  return rows.length > 0 ? rows : assert.fail(`no run has the row ${id}`)
}

function describeRun({ commit, date, machine, versions, settings }: Result): string {
  const { cores, processor, node, syncMicroseconds } = machine
  const redis = /v=(\S+)/.exec(versions.redis ?? '')?.[1]
  const { etcd, kafka, redisearch, hnswlib } = versions
  const peers = Object.entries({ etcd, Kafka: kafka, Redis: redis, RediSearch: redisearch, hnswlib })
    .filter(([, version]) => version !== undefined)
    .map((peer) => peer.join(' '))
  return [
    `Commit ${commit} on Node ${node.slice(1)}, beside ${new Intl.ListFormat('en-GB').format(peers)}.`,
    `Measured on ${date} with \`--scale ${settings.scale}\`, on ${cores} cores (${processor}).`,
    `A disk sync took ${syncMicroseconds.p50} µs, and ${syncMicroseconds.p99} µs at p99.`,
  ].join('\n')
}

test('each published run measured an unchanged commit on the usual data, and no row stands in two', () => {
  for (const { dirty, settings } of runs) assert.deepEqual([dirty, settings.data], [false, 1])
  const ids = runs.flatMap(({ rows }) => [...new Set(rows.map(({ id }) => id))])
  assert.equal(new Set(ids).size, ids.length)
})

test('the performance page shows every row of the published runs', () => {
  const parts = runs.flatMap((run) => [describeRun(run), tableOfRows(run.rows)])
  assertGenerated('docs/reference/performance.md', parts.join('\n\n'))
})

test('the chart shows the same rows', () => {
  const path = 'docs/reference/speed.svg'
  const chart = chartOfRows(allRows)
  if (process.env.REWRITE === '1') writeFileSync(path, chart)
  assert.equal(readFileSync(path, 'utf8'), chart)
})

test('the README repeats the headline figures', () => {
  const cells = headlines.flatMap(rowsOf).map((row) => [row.heading, row.work, showRatio(row, 'quorate')])
  assertGenerated('README.md', markdownOf(['beside', 'work', 'ratio'], cells))
})

test('the headline figures have the worst row of each protocol, and a row that Quorate wins if there is one', () => {
  const ratioOf = (row: Row): number => Number(showRatio(row, 'quorate'))
  for (const protocol of ['etcd', 'kafka', 'redis']) {
    const ratios = allRows.filter(({ id }) => id.startsWith(`${protocol}-`)).map(ratioOf)
    const shown = headlines
      .filter((id) => id.startsWith(`${protocol}-`))
      .flatMap(rowsOf)
      .map(ratioOf)
    assert.equal(Math.min(...shown), Math.min(...ratios), protocol)
    assert.equal(Math.max(...shown) > 1, Math.max(...ratios) > 1, protocol)
  }
})
