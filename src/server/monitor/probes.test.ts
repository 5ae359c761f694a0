import assert from 'node:assert/strict'
import test from 'node:test'
import type { Condition, ProbedMember } from '../wiring/index.ts'
import { chosenChecks, ProbeCounts, type ProbeType, runChecks, unhealthyReason } from './probes.ts'

const healthy: Condition = { hasLeader: true, isLearner: false, alarms: [], diskProblem: undefined }
const timedOut = 'etcdserver: request timed out'

/** A healthy member, except for the given condition and read failures. */
function member(
  condition: Partial<Condition> = {},
  failures: { serializable?: string; linearizable?: string } = {},
): ProbedMember {
  return {
    condition: () => ({ ...healthy, ...condition }),
    checkSerializableRead: () => failures.serializable,
    checkLinearizableRead: async () => failures.linearizable,
  }
}

const health = (probed: ProbedMember, query = ''): Promise<string> =>
  unhealthyReason(probed, new URLSearchParams(query))

async function probe(probed: ProbedMember, type: ProbeType, query = ''): Promise<string> {
  const names = chosenChecks(type, new URLSearchParams(query))
  if (typeof names === 'string') return names
  const { isOk, text } = await runChecks(probed, type, names, new ProbeCounts())
  return `${isOk ? 'ok' : 'failed'}: ${text.trimEnd().replaceAll('\n', ', ')}`
}

test('/health reports an alarm before a missing leader, and that before a failed read', async () => {
  assert.equal(await health(member()), '')
  const unhealthy = member({ alarms: ['noSpace', 'corrupt'], hasLeader: false }, { linearizable: timedOut })
  assert.equal(await health(unhealthy), 'ALARM NOSPACE')
  assert.equal(await health(unhealthy, 'exclude=NOSPACE'), 'ALARM CORRUPT')
  assert.equal(await health(unhealthy, 'exclude=NOSPACE&exclude=CORRUPT'), 'RAFT NO LEADER')
  assert.equal(await health(member({}, { linearizable: timedOut })), `RANGE ERROR:${timedOut}`)
})

test('/health?serializable=true needs no quorum', async () => {
  const alone = member({ hasLeader: false }, { serializable: 'gone', linearizable: timedOut })
  assert.equal(await health(alone, 'serializable=true'), '')
  assert.equal(await health(member({ alarms: ['noSpace'] }), 'serializable=true'), 'ALARM NOSPACE')
})

test('/readyz has a check for each reason to reject requests of clients', async () => {
  const allOk =
    '[+]data_corruption ok, [+]serializable_read ok, [+]linearizable_read ok, [+]non_learner ok, [+]disk ok, [+]redis_data ok'
  assert.equal(await probe(member(), 'readyz'), `ok: ${allOk}`)
  const failed = async (probed: ProbedMember): Promise<string> => {
    const lines = (await probe(probed, 'readyz')).replace(/^failed: |^ok: /, '').split(', ')
    return lines.filter((line) => line.startsWith('[-]')).join(', ')
  }
  assert.equal(
    await failed({ ...member(), checkRedisData: () => 'this new member is copying the Redis data' }),
    '[-]redis_data failed: this new member is copying the Redis data',
  )
  assert.equal(await failed(member({ isLearner: true })), '[-]non_learner failed: not supported for learner')
  assert.equal(
    await failed(member({ alarms: ['corrupt'] })),
    '[-]data_corruption failed: alarm activated: CORRUPT',
  )
  assert.equal(
    await failed(member({}, { linearizable: timedOut })),
    `[-]linearizable_read failed: ${timedOut}`,
  )
  assert.equal(await failed(member({ diskProblem: 'it is full' })), '[-]disk failed: it is full')
  // The alarm does not matter here: reads still work, and writes would fail on every other member, too.
  assert.equal(await failed(member({ alarms: ['noSpace'] })), '')
})

test('/livez succeeds while the state is being replaced, so that nobody restarts the member', async () => {
  const failures = { serializable: 'gone', linearizable: 'gone' }
  const replaced = member({ alarms: ['corrupt'], hasLeader: false }, failures)
  assert.equal(await probe(replaced, 'livez'), 'ok: [+]serializable_read ok')
})

test('a query selects checks by name', async () => {
  const learner = member({ isLearner: true })
  assert.match(await probe(learner, 'readyz', 'exclude=non_learner&exclude=of_a_later_version'), /^ok: /)
  assert.equal(
    await probe(learner, 'readyz', 'allowlist=disk&allowlist=serializable_read'),
    'ok: [+]serializable_read ok, [+]disk ok',
  )
  assert.match(
    await probe(learner, 'readyz', 'allowlist=dsik'),
    /^no such check: dsik; the checks are data_corruption, /,
  )
  assert.match(await probe(learner, 'readyz', 'allowlist=disk&exclude=disk'), /cannot be combined/)
})

test('each result is counted', async () => {
  const counts = new ProbeCounts()
  await runChecks(member(), 'readyz', ['non_learner'], counts)
  await runChecks(member({ isLearner: true }), 'readyz', ['non_learner'], counts)
  assert.deepEqual(
    [...counts.checks.values()],
    [{ type: 'readyz', name: 'non_learner', success: 1, error: 1, isOk: false }],
  )
})
