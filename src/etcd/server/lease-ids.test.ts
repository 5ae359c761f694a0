// A client that uses one lease id again and again, on three members in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { noMetadata } from '../../net/grpc/index.ts'
import { etcdServicesOf } from '../../server/wiring/index.ts'
import { callUnary } from '../../testing/simulator/quorate/in-process-grpc.ts'
import { encodeLeaseGrantRequest, encodeLeaseIdRequest } from '../codec/index.ts'

test('a leader that applies late does not end a new lease in place of the old one with its id', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  await cluster.startAll()
  const { scheduler } = cluster
  const members = cluster.nodes.map(({ wired }) => present(wired, 'it runs'))
  const downloads = { openSnapshot: () => assert.fail(), createSha256: () => assert.fail() }
  const services = members.map((wired) => etcdServicesOf(wired, downloads))
  const leaderAt = members.findIndex(({ node }) => node.group.isSettledLeader)
  const follower = present(services[(leaderAt + 1) % 3], 'there are three')
  const terms = { timeoutMs: 5_000, onCancel: () => undefined }
  const call = (method: string, request: Uint8Array): Promise<Uint8Array> =>
    callUnary(follower, `/etcdserverpb.Lease/${method}`, request, noMetadata, terms)

  await scheduler.complete(call('LeaseGrant', encodeLeaseGrantRequest({ id: 7n, ttl: 2 })))
  await scheduler.run(1_900)
  const { disk } = cluster.node(leaderAt).machine
  disk.hang()
  scheduler.after(400, () => disk.clearFaults())
  await scheduler.complete(call('LeaseRevoke', encodeLeaseIdRequest({ id: 7n })))
  await scheduler.complete(call('LeaseGrant', encodeLeaseGrantRequest({ id: 7n, ttl: 60 })))
  await scheduler.run(2_000)
  assert.deepEqual(
    members.map(({ core }) => core.leaseIds()),
    [[7n], [7n], [7n]],
  )
})
