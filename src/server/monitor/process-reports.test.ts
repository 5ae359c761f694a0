import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import { ProcessReports } from './process-reports.ts'

test('a role process reports its own certificate, which can lack a host that only it advertises', async () => {
  const families = ['quorate_tls_files_unusable', 'quorate_access_control_enabled'].map((name) => ({
    name,
    help: '',
    type: 'gauge',
    samples: [{ labels: {}, value: '1' }],
  }))
  const reports = new ProcessReports({
    rpc: { call: async () => utf8Encode(JSON.stringify({ families })), handle: () => undefined },
    processes: () => [{ name: 'redis-1', id: 1n }],
    ownFamilies: async () => [],
    ownStatus: () => undefined,
  })
  const merged = await reports.withProcesses([], true)
  assert.deepEqual(
    merged.map(({ name }) => name),
    ['quorate_tls_files_unusable', 'quorate_process_up'],
  )
  assert.deepEqual(merged[0]?.samples, [{ labels: { process: 'redis-1' }, value: 1 }])
})
