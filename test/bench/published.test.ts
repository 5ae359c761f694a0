// The performance page, its chart and the README's figures all come from one stored run.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { chartOfRows, type Result, showRatio, tableOfRows } from '../../bench/compare/report.ts'
import { markdownOf } from '../../bench/table.ts'
import { assertGenerated } from '../support/generated.ts'

const run: Result = JSON.parse(readFileSync('bench/published.json', 'utf8'))

const headlines = [
  'etcd-read-random',
  'etcd-three',
  'kafka-produce-synced-16',
  'kafka-three',
  'redis-one-set-alone',
  'redis-three-leader-set-alone',
  'redis-three-follower-set-alone',
  'redis-three-leader-jobs',
]

function describeRun({ commit, date, machine, versions, settings }: Result): string {
  const { cores, processor, node, syncMicroseconds } = machine
  const redis = /v=(\S+)/.exec(versions.redis ?? '')?.[1]
  return [
    `Commit ${commit} on Node ${node.slice(1)}, beside etcd ${versions.etcd}, Kafka ${versions.kafka} and Redis ${redis}.`,
    `Measured on ${date} with \`--scale ${settings.scale}\`, on ${cores} cores (${processor}).`,
    `A disk sync took ${syncMicroseconds.p50} µs, and ${syncMicroseconds.p99} µs at p99.`,
  ].join('\n')
}

test('the published run measured an unchanged commit on the usual data', () => {
  assert.equal(run.dirty, false)
  assert.equal(run.settings.data, 1)
})

test('the performance page shows every row of the published run', () => {
  assertGenerated('docs/reference/performance.md', `${describeRun(run)}\n\n${tableOfRows(run.rows)}`)
})

test('the chart shows the same rows', () => {
  const path = 'docs/reference/speed.svg'
  const chart = chartOfRows(run.rows)
  if (process.env.REWRITE === '1') writeFileSync(path, chart)
  assert.equal(readFileSync(path, 'utf8'), chart)
})

test('the README repeats the headline figures', () => {
  const cells = headlines.map((id) => {
    const row = run.rows.find((one) => one.id === id) ?? assert.fail(`the run has no row ${id}`)
    return [row.heading, row.work, showRatio(row, 'quorate')]
  })
  assertGenerated('README.md', markdownOf(['beside', 'work', 'times as fast'], cells))
})
