import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { consistentPromises } from './checkers/check-consistent.ts'
import type { AtomicCommand } from './checkers/consistent-history.ts'
import { ConsistentSession } from './clients/consistent-session.ts'
import { MachineClock } from './environment/index.ts'
import { drawOptions, simulate, startQuorate } from './index.ts'
import { healedPromises } from './loads/consistent-load.ts'

const { read } = ConsistentSession.prototype
type Read = (session: ConsistentSession, command: AtomicCommand) => ReturnType<typeof read>

/** Runs a cluster without faults. `readLog` replaces the reads of the first log with which the replicas are compared. */
async function brokenPromises(t: TestContext, readLog: Read): Promise<string[]> {
  t.mock.method(
    ConsistentSession.prototype,
    'read',
    function (this: ConsistentSession, command: AtomicCommand) {
      return command[1] === 'data1:log' ? readLog(this, command) : read.call(this, command)
    },
  )
  const { violations } = await simulate(1, startQuorate, {
    ...drawOptions(1, 3, true),
    nodes: 3,
    dataMembers: 0,
    faults: [],
    redisExtras: [],
    members: false,
    healsMajority: false,
    chaosMs: 2_000,
    healMs: 8_000,
  })
  return violations.map(({ promise }) => promise)
}

test('a run without faults of clocks sets each wall clock only at its start', async (t) => {
  if (isLeftOut(t)) return
  const setWall = t.mock.method(MachineClock.prototype, 'setWall')
  assert.deepEqual(await brokenPromises(t, (session, command) => read.call(session, command)), [])
  assert.equal(setWall.mock.callCount(), 3)
})

test('a replica that differs is reported, however often the final read is repeated', async (t) => {
  if (isLeftOut(t)) return
  let damaged: string | undefined
  const promises = await brokenPromises(t, async (session, command) => {
    damaged ??= session.host
    return session.host === damaged ? ['damage'] : read.call(session, command)
  })
  assert.deepEqual(promises, [healedPromises.equal])
})

test('a change of all replicas after the final read is reported unless a call explains it', async (t) => {
  if (isLeftOut(t)) return
  let change: Promise<boolean> | undefined
  const promises = await brokenPromises(t, async (session, command) => {
    change ??= session.prepare(['RPUSH', 'data1:log', 'unexplained'])
    await change
    return read.call(session, command)
  })
  assert.deepEqual(promises, [consistentPromises.serializable])
})

test('under crashes and partitions, each query of a search index equals a scan', async (t) => {
  if (isLeftOut(t)) return
  const { violations, marks } = await simulate(1, startQuorate, {
    ...drawOptions(1, 1, true),
    nodes: 3,
    faults: ['crash', 'partition'],
    redisExtras: ['search'],
    chaosMs: 8_000,
  })
  assert.deepEqual(violations, [])
  assert.ok((marks.get('query checked') ?? 0) > 20)
})
