// A watcher with a full socket on a real node must not slow down writers, and must get all events later.
import assert from 'node:assert/strict'
import test from 'node:test'
import { TestStream } from '../../../test/support/etcd-api.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { LoneNode } from '../../../test/support/lone-node.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { noMetadata } from '../../net/grpc/index.ts'
import { decodeWatchResponse } from '../codec/index.ts'
import { encodeCommand } from '../mvcc/index.ts'
import { createEtcdServices, defaultEtcdOptions, type MaintenanceHooks } from './index.ts'

const writers = 8
const putsOfWriter = 150
const total = writers * putsOfWriter
/** Messages that fit into the client's socket buffer. */
const socketRoom = 4
/** So small that the watcher falls behind the events in memory and must read the store. */
const watchLimits = { tailBytesMax: 8_192, pendingRevisionsMax: 16, watchersPerStreamMax: 10 }

const notCalled = (): never => assert.fail('this test needs no maintenance')
const maintenance: MaintenanceHooks = {
  sizes: notCalled,
  alarms: notCalled,
  defragment: notCalled,
  compacted: notCalled,
  openSnapshot: notCalled,
  createSha256: notCalled,
}

function openWatch({ node: { group }, core, world }: LoneNode): TestStream {
  const { time, entropy } = world
  const options = defaultEtcdOptions
  const node = { group, core, time, entropy, maintenance, options }
  const path = '/etcdserverpb.Watch/Watch'
  const method = present(createEtcdServices(node).get(path), 'watches are served')
  const stream = new TestStream(method, path, noMetadata)
  stream.capacity = socketRoom
  stream.write(encodeText('WatchRequest', "{createRequest: {key: 'k', startRevision: 2}}"))
  return stream
}

/** Returns the duration of each put in milliseconds, sorted. */
async function write(
  { scheduler, node, world }: LoneNode,
  stream: TestStream | undefined,
): Promise<number[]> {
  const flags = { lease: 0n, previous: false, ignoreValue: false, ignoreLease: false }
  const put = { kind: 'put', key: utf8Encode('k'), value: new Uint8Array(500), ...flags } as const
  const tookMs: number[] = []
  const writer = async (): Promise<void> => {
    for (let i = 0; i < putsOfWriter; i++) {
      const startedAt = scheduler.now
      await node.group.propose(encodeCommand({ session: undefined, write: put }), { timeoutMs: 4_000 })
      tookMs.push(scheduler.now - startedAt)
      assert.ok((stream?.bufferedBytes ?? 0) <= socketRoom, `${stream?.bufferedBytes} buffered messages`)
      await world.time.yieldTurn()
    }
  }
  await scheduler.complete(Promise.all(Array.from({ length: writers }, writer)))
  return tookMs.sort((left, right) => left - right)
}

test('a watcher that stops reading does not slow down writers, and catches up later', async () => {
  const alone = await LoneNode.open(1, { watchLimits })
  const without = await write(alone, undefined)
  const lone = await LoneNode.open(1, { watchLimits })
  const stream = openWatch(lone)
  await lone.scheduler.run(10)
  const beside = await write(lone, stream)
  const p99 = (tookMs: readonly number[]): number => tookMs[Math.floor(0.99 * total)] ?? Number.NaN
  assert.ok(
    p99(beside) <= 1.1 * p99(without),
    `p99 ${p99(beside)} ms, ${p99(without)} ms without the watcher`,
  )
  assert.equal(stream.bufferedBytes, socketRoom)
  assert.equal(stream.isReading, false, 'the stream stops reading requests too')
  const received: number[] = []
  while (stream.bufferedBytes > 0) {
    for (const message of stream.read())
      received.push(...decodeWatchResponse(message).events.map(({ kv }) => kv?.modRevision ?? 0))
    await lone.scheduler.run(10)
  }
  assert.deepEqual(
    received,
    Array.from({ length: total }, (_, i) => i + 2),
  )
  assert.equal(stream.isReading, true)
  assert.equal(stream.ending, 'open')
})
