import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../base/util/index.ts'
import { Registry } from '../../cluster/rpc/index.ts'
import type { ServerStatus } from './index.ts'
import { MemberReports } from './member-reports.ts'

const status = {
  group: {
    role: 'follower',
    term: 3,
    leader: 2n,
    lastIndex: 9,
    durableIndex: 9,
    commitIndex: 9,
    appliedIndex: 9,
    problems: [],
  },
  core: { revision: 5, leases: 1, watchers: 0 },
  store: { total: 2, used: 1, quota: 0 },
  log: { durableWrites: 4, writeTimes: { counts: [], sumMs: 6 } },
  alarms: [
    { memberId: 1n, kind: 'noSpace' },
    { memberId: 2n, kind: 'corrupt' },
  ],
  loopLagMs: { max: 7 },
  memory: { residentBytes: 8 },
  uptimeSeconds: 10,
} as unknown as ServerStatus

test('members report about themselves, and one that is silent or old is named as such', async () => {
  let nowMs = 0
  const asked: string[] = []
  const member = { name: '', peerUrls: [], clientUrls: [], isLearner: false, promoteWhenReady: false }
  const registry = new Registry()
  const reports = new MemberReports({
    group: {
      nodeId: 1n,
      clusterId: 9n,
      members: () => [1n, 2n, 3n, 4n].map((id) => ({ ...member, id })),
    },
    rpc: {
      call: async (id, request) => {
        asked.push(`${id} ${Buffer.from(request).toString('hex')}`)
        if (id === 3n) throw new QuorateError('timeout', 'late')
        if (id === 4n) throw new QuorateError('frame-malformed', 'an unknown question')
        return await registry.dispatch(request)
      },
      handle: (key, handler) => registry.handle(key, handler),
    },
    monitor: { status: () => status, keyCount: () => undefined },
    time: { monotonicMs: () => nowMs },
    volume: { read: async () => undefined },
  })
  const { memberId, members } = await reports.read()
  assert.equal(memberId, '0000000000000001')
  assert.deepEqual(
    members.map(({ report, silence }) => silence ?? [report?.leader, report?.alarms, report?.disk]),
    [
      ['0000000000000002', ['noSpace'], undefined],
      ['0000000000000002', ['noSpace'], undefined],
      'unreachable',
      'starting',
    ],
  )
  assert.deepEqual(asked, ['2 0104', '3 0104', '4 0104'])
  // Further consoles share the report for a moment.
  await reports.read()
  assert.equal(asked.length, 3)
  nowMs = 1_000
  await reports.read()
  assert.equal(asked.length, 6)
})
