import assert from 'node:assert/strict'
import test from 'node:test'
import { type Client, LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { isError } from '../../redis/server/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import { ClockFence } from './index.ts'

/** Three nodes whose clocks have these offsets. */
async function start(clockErrorMs: number, offsets: readonly number[], kept: 'all' | 2 = 'all') {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3, { kept })
  cluster.clockErrorMs = clockErrorMs
  const member = (node: number) => present(cluster.members[node], 'a member')
  for (const [node, offsetMs] of offsets.entries()) member(node).clock.setWall(1_700_000_000_000 + offsetMs)
  await cluster.startAll()
  await scheduler.run(2_000)
  const clients: Client[] = []
  for (const one of cluster.members) clients.push(await cluster.connect(one))
  const call = (node: number, line: string): Promise<Reply> =>
    present(clients[node], 'a client').call(...line.split(' '))
  const at = (node: number, line: string): Promise<Reply> => scheduler.complete(call(node, line))
  const timeOf = async (run: () => Promise<unknown>): Promise<number> => {
    const beganMs = scheduler.now
    await scheduler.complete(run())
    return scheduler.now - beganMs
  }
  /** Each key is written at two nodes in turn, while no message passes. Returns how many end without their last value. */
  const lostWrites = async (): Promise<number> => {
    for (const node of [0, 1]) cluster.cut([member(node)], cluster.members.slice(node + 1))
    const acknowledged = new Map<string, string>()
    for (const first of [0, 1, 2]) {
      for (const second of [0, 1, 2]) {
        const key = `${first}-${second}`
        for (const [value, node] of [first, second].entries())
          if (!isError(await at(node, `SET ${key} ${value}`))) acknowledged.set(key, `${value}`)
      }
    }
    cluster.heal()
    await cluster.until(() => cluster.isEqual, 'the nodes converge')
    let lost = 0
    for (const [key, value] of acknowledged) if ((await at(1, `GET ${key}`)) !== value) lost++
    return lost
  }
  return { scheduler, member, call, at, timeOf, lostWrites }
}

test('with clocks that differ up to the bound, a write that begins after another was acknowledged wins', async () => {
  assert.equal(await (await start(200, [100, 0, -100])).lostWrites(), 0)
})

test('without the wait, a write loses against an earlier one from a node whose clock is ahead', async () => {
  assert.equal(await (await start(0, [100, 0, -100])).lostWrites(), 3)
})

test('a write takes as long as the declared error, not longer for its disk or its pipeline', async () => {
  for (const errorMs of [0, 5, 200]) {
    const { call, timeOf } = await start(errorMs, [0, 0, 0])
    const readMs = await timeOf(() => call(0, 'GET a'))
    const writeMs = await timeOf(() => call(0, 'SET a 1'))
    assert(
      readMs < 5 && writeMs > errorMs && writeMs <= Math.max(errorMs + 2, 7) + readMs,
      `${readMs}, ${writeMs} ms`,
    )
    const manyMs = await timeOf(() => Promise.all(Array.from({ length: 20 }, () => call(0, 'INCR b'))))
    assert(manyMs < errorMs + 20, `${manyMs} ms`)
  }
})

test('a forwarded write and one that a majority decides wait too', async () => {
  const { call, timeOf } = await start(200, [0, 0, 0], 2)
  for (const node of [0, 1, 2])
    for (const line of ['SET a 1', 'INCRBYFLOAT b 1'])
      assert((await timeOf(() => call(node, line))) > 200, line)
})

test('a node whose clock leaves the bound refuses writes at once, and the others go on', async () => {
  for (const jumpMs of [300, -300]) {
    const { scheduler, member, at, lostWrites } = await start(50, [0, 0, 0])
    member(0).clock.jumpWall(jumpMs)
    for (const line of ['SET a 1', 'SET a 1 NX'])
      assert.match(JSON.stringify(await at(0, line)), /--clock-error/)
    assert.equal(await at(0, 'GET a'), null)
    await scheduler.run(1_000)
    assert.match(`${member(0).running?.problems()}`, /clock differs from that of member/)
    assert.deepEqual(await at(1, 'SET a 2'), { status: 'OK' })
    assert.equal(await lostWrites(), 0)
    member(0).clock.jumpWall(-jumpMs)
    assert.deepEqual(await at(0, 'SET a 3'), { status: 'OK' })
  }
})

test('two nodes that differ from each other both stop, although each agrees with the third', async () => {
  const { at } = await start(100, [80, 0, -80])
  const refused = [await at(0, 'SET a 1'), await at(1, 'SET a 1'), await at(2, 'SET a 1')].map(isError)
  assert.deepEqual(refused, [true, false, true])
})

test('a clock that is far ahead does not lengthen the wait of the others', async () => {
  const { call, timeOf } = await start(50, [20_000, 0, 0])
  assert((await timeOf(() => call(1, 'SET a 1'))) < 100)
})

test('without the fence, a clock beyond the bound makes a later write lose', async (t) => {
  t.mock.method(ClockFence.prototype, 'refusal', () => undefined)
  const { member, lostWrites } = await start(50, [0, 0, 0])
  member(0).clock.jumpWall(300)
  assert((await lostWrites()) > 0)
})
