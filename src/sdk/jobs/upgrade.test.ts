// A worker that is deployed before its nodes are upgraded, in virtual time. test/released has it with real nodes of a release.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type Story, story } from '../../../test/support/jobs/job-story.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { notMigratedText } from '../../etcd/job-service/index.ts'
import type { JobPort } from './index.ts'

/** What an old node, an upgraded one beside an old one, and one that migrates the queue respond. */
const refusals = [
  new QuorateError('unimplemented', 'unknown service quorate.Jobs'),
  new QuorateError('cluster-version-too-low', 'the version is 6'),
  new QuorateError('leader-wait-timeout', `the queue mail ${notMigratedText}`),
  new QuorateError('connection-lost', `the queue mail ${notMigratedText} (n1)`),
]

async function startEarly(s: Story<string>, first: QuorateError) {
  const program = s.program(`early at ${first.code}`)
  const nodes = { refusal: first }
  const refuse: JobPort['work'] = (_, { onEnd }) => {
    queueMicrotask(() => onEnd(nodes.refusal))
    return { close: () => undefined }
  }
  const { port } = program.client
  const mocks = [
    test.mock.method(port, 'work', refuse),
    test.mock.method(port, 'write', () => Promise.reject(nodes.refusal)),
  ]
  const [runs, reported]: [string[], unknown[]] = [[], []]
  const onError = (error: unknown): void => void reported.push(error)
  const worker = await s.complete(program.jobs.work(({ data }) => runs.push(data), { onError }))
  const upgrade = (): void => {
    for (const { mock } of mocks) mock.restore()
  }
  return { nodes, worker, runs, reported, upgrade }
}

story('a worker waits through the upgrade and the migration, says so once, and then begins', async (s) => {
  for (const [at, first] of refusals.entries()) {
    const { nodes, worker, runs, reported, upgrade } = await startEarly(s, first)
    for (const refusal of refusals.slice(at)) {
      nodes.refusal = refusal
      await s.cluster.pass(70_000)
    }
    upgrade()
    await s.add(['hello'])
    await s.cluster.until(() => runs.length > 0, 'the job runs')
    await s.complete(worker.stop())
    assert.ok(isQuorateError(reported[0], 'cluster-version-too-low'))
    assert.equal(reported.length, 1)
    assert.match(String(reported[0]), /the worker waits until all nodes have this release/)
  }
})

story('a worker that waits for the upgrade stops at once', async (s) => {
  for (const refusal of refusals) {
    const { worker } = await startEarly(s, refusal)
    const beganMs = s.nowMs
    await s.complete(worker.stop())
    assert.ok(s.nowMs - beganMs < 1_000, refusal.code)
  }
})
