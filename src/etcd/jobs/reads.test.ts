import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryJobTable } from '../../../test/support/job-machine/rows.ts'
import { finish } from '../../base/util/index.ts'
import { type JobOperation, jobState } from '../codec/index.ts'
import { blankJob, JobMachine } from './index.ts'

const queue = 'mail'
const nowMs = 1_000_000

test('the pages of a long list have each job once, and the last reads no more rows than the first', (t) => {
  const table = new MemoryJobTable()
  const machine = new JobMachine({ table, hashSeed: 1, hasLease: () => false })
  const apply = (operations: JobOperation[]): unknown =>
    finish(machine.apply({ operations, refusals: [], task: undefined, bytesMax: 1e9 }, nowMs))
  const ids = Array.from({ length: 1_000 }, (_, at) => `job${at}`)
  const checkPages = (state: number, expected: readonly string[]): void => {
    const [get, scan] = [t.mock.method(table, 'get'), t.mock.method(table, 'scan')]
    const listed: (string | undefined)[] = []
    let after = ''
    do {
      get.mock.resetCalls()
      const page = machine.reads.list({ queue, state, limit: 10, after, dataBytesMax: undefined }, nowMs)
      assert.deepEqual([page.position, page.total], [listed.length, ids.length])
      // The queue, and each job with its data.
      assert.ok(get.mock.callCount() <= 21, `${get.mock.callCount()} rows at ${page.position}`)
      listed.push(...page.jobs.map(({ status }) => status?.id))
      after = page.next
    } while (after !== '')
    assert.deepEqual([listed, scan.mock.callCount()], [expected, 0])
    t.mock.restoreAll()
  }
  apply(
    ids.map((id) => ({ kind: 'add', add: { queue, job: { ...blankJob, id, keepMs: 1 }, replace: false } })),
  )
  checkPages(jobState.waiting, ids)
  apply(ids.map((id) => ({ kind: 'cancel', cancel: { queue, id } })))
  checkPages(jobState.cancelled, ids.toReversed())
})
