import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import type { Family } from './metric-text.ts'
import { ProcessReports } from './process-reports.ts'

/** What the main process serves if this role process has a sample of each metric. */
function mergedWith(process: string, names: readonly string[]): Promise<readonly Family[]> {
  const families = names.map((name) => ({
    name,
    help: '',
    type: 'gauge',
    samples: [{ labels: {}, value: '1' }],
  }))
  const reports = new ProcessReports({
    rpc: { call: async () => utf8Encode(JSON.stringify({ families })), handle: () => undefined },
    processes: () => [{ name: process, id: 1n }],
    ownFamilies: async () => [],
    ownStatus: () => undefined,
  })
  return reports.withProcesses([], true)
}

test('a role process reports its own certificate, which can lack a host that only it advertises', async () => {
  const merged = await mergedWith('redis-1', ['quorate_tls_files_unusable', 'quorate_access_control_enabled'])
  assert.deepEqual(
    merged.map(({ name }) => name),
    ['quorate_tls_files_unusable', 'quorate_process_up'],
  )
  assert.deepEqual(merged[0]?.samples, [{ labels: { process: 'redis-1' }, value: 1 }])
})

for (const [process, title] of [
  ['kafka-1', 'Topics and Kafka clients'],
  ['redis-1', 'Redis data and clients'],
] as const) {
  test(`the process ${process} reports all metrics that the manual lists under "${title}"`, async () => {
    const sections = readFileSync('docs/reference/metrics.md', 'utf8').split('### ')
    const section = sections.find((text) => text.startsWith(title)) ?? assert.fail()
    const listed = section.match(/(?<=^\| `)\w+/gm) ?? assert.fail()
    // The main process serves the schema registry.
    const names = [
      ...listed.filter((name) => !name.startsWith('quorate_schema')),
      'quorate_abandoned_clients_total',
    ]
    assert.deepEqual(
      (await mergedWith(process, names)).map(({ name }) => name),
      [...names, 'quorate_process_up'],
    )
  })
}
