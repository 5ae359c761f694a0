// Calls that may wait as long as their client, and disarming alarms.
import assert from 'node:assert/strict'
import test from 'node:test'
import { openEtcdApi, plainCall } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { decodeToText, encodeText } from '../../../test/support/etcd-text.ts'
import { GrpcError, wholeResponse } from '../../net/grpc/index.ts'
import { createEtcdServices, type MaintenanceHooks } from './index.ts'

const alarmPath = '/etcdserverpb.Maintenance/Alarm'
const compactPath = '/etcdserverpb.KV/Compact'
const addPath = '/etcdserverpb.Cluster/MemberAdd'

/** The services of a one-member group, with some maintenance hooks replaced. */
function open(hooks: Partial<MaintenanceHooks>) {
  const api = openEtcdApi(openTestCore())
  const services = createEtcdServices({ ...api.node, maintenance: { ...api.node.maintenance, ...hooks } })
  const call = async (path: string, request: Uint8Array, timeoutMs?: number): Promise<Uint8Array> => {
    const method = services.get(path)
    assert.ok(method?.kind === 'unary')
    return wholeResponse(await method.handle(request, { ...plainCall(), path, timeoutMs }))
  }
  return { api, call }
}

test('a physical compaction waits until the deadline of the client, or up to an hour without one', async () => {
  const waits: number[] = []
  const { call } = open({ compacted: async (timeoutMs) => void waits.push(timeoutMs) })
  const compact = (revision: number, timeoutMs?: number): Promise<Uint8Array> =>
    call(compactPath, encodeText('CompactionRequest', `{revision: ${revision}, physical: true}`), timeoutMs)
  await compact(1, 60_000)
  await call('/etcdserverpb.KV/Put', encodeText('PutRequest', '{key: a}'))
  await compact(2)
  assert.deepEqual(waits, [60_000, 60 * 60 * 1000])
})

test('a membership change waits until the deadline of the client', async () => {
  const { api, call } = open({})
  const waits: unknown[] = []
  const addMember = api.group.addMember.bind(api.group)
  api.group.addMember = (...given) => {
    waits.push(((given as unknown[])[2] as { timeoutMs: number }).timeoutMs)
    return addMember(...given)
  }
  await call(addPath, encodeText('MemberAddRequest', "{peerUrls: ['http://127.0.0.1:5']}"), 60_000)
  assert.deepEqual(waits, [60_000])
})

test('disarming returns the alarms whose cause is gone, and fails while the cause remains', async () => {
  let isFull = true
  let isFreedSoon = false
  const { call } = open({
    alarms: () => (isFull ? [{ memberId: 0xa1n, kind: 'noSpace' }] : []),
    settleAlarms: async () => {
      isFull = !isFreedSoon
    },
  })
  const disarm = (): Promise<Uint8Array> =>
    call(alarmPath, encodeText('AlarmRequest', '{action: 2, memberId: 161, alarm: 1}'))
  await assert.rejects(
    disarm,
    (error) => error instanceof GrpcError && /free space on its disk/.test(error.message),
  )
  isFreedSoon = true
  assert.match(decodeToText('AlarmResponse', await disarm()), /alarms: \[\{memberId: 161, alarm: 1\}\]/)
  assert.doesNotMatch(decodeToText('AlarmResponse', await disarm()), /alarms/)
})

test('an alarm request reaches the hook of the leader, and fails without that hook', async () => {
  const request = Uint8Array.from([1, 3, 2, 0, 0, 0, 0, 0, 0, 0, 0])
  const { api } = open({ serveAlarms: () => [] })
  assert.deepEqual(await api.group.answerAsLeader(request), Uint8Array.of(0))
  await assert.rejects(open({}).api.group.answerAsLeader(request), { code: 'unimplemented' })
})
