// The child of a shard serves before it has a snapshot. The power fails at the operations on the disk until it has one.
import assert from 'node:assert/strict'
import test from 'node:test'
import { replyMsMax, ShardCluster, show } from '../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import { isQuorateError, present } from '../../base/util/index.ts'
import { slotOf } from '../../redis/structures/index.ts'

/** `SPLIT_STRIDE=1` tries every operation. */
const stride = Number(process.env.SPLIT_STRIDE ?? 13)
/** Two keys of the first shard. The second goes to the child. */
const [lower = '', upper = ''] = Array.from({ length: 200 }, (_, at) => `${at}`).sort(
  (one, other) => slotOf(one) - slotOf(other),
)

class Story {
  readonly cluster: ShardCluster
  readonly leader: StoryNode
  readonly parent: number
  /** The last value of each counter that a client has seen. */
  readonly acknowledged = new Map<string, number>()
  longestWaitMs = 0
  readonly #events: string[] = []
  #isCounting = true

  private constructor(cluster: ShardCluster) {
    this.cluster = cluster
    this.leader = cluster.leaderOf(upper)
    this.parent = cluster.shardOf(upper).group
    cluster.logged = ({ name }, event, fields) => this.#events.push(`${name} ${event} ${fields?.group}`)
  }

  /** The shard has data in a snapshot and in the log after it. Resolves when its leader has applied the split entry. */
  static async begin(count: number, failedSaves = 3): Promise<Story> {
    const story = new Story(await ShardCluster.started(count))
    const { cluster } = story
    for (const key of [lower, upper]) await cluster.call('RPUSH', `{${key}}list`, 'saved')
    for (const { wired } of cluster.nodes) wired?.node.shortenLog()
    await cluster.until(
      () => story.count(`snapshot-saved ${story.parent}`) >= 2 * count,
      'the log is released',
    )
    for (const key of [lower, upper]) await cluster.call('RPUSH', `{${key}}list`, 'logged')
    story.#events.length = 0
    // A large shard takes seconds to save. Here the first attempts fail instead.
    for (const { machine } of cluster.nodes)
      for (let i = 0; i < failedSaves; i++)
        machine.disk.failNext({ operation: 'open', path: '.saving', code: 'disk-full' })
    await cluster.splitOff(upper)
    for (const key of [lower, upper])
      story.#increment(key).catch((error: unknown) => assert.ok(isQuorateError(error), String(error)))
    await cluster.until(() => story.count(`${story.leader.name} group-handed-over`) > 0, 'the shard splits')
    return story
  }

  count(event: string): number {
    return this.#events.filter((logged) => logged.includes(event)).length
  }

  /** The parent saves a snapshot when the child has one. */
  isSavedOn({ name }: StoryNode): boolean {
    return this.count(`${name} snapshot-saved ${this.parent}`) > 0
  }

  async untilChildWrites(): Promise<void> {
    const wanted = (this.acknowledged.get(upper) ?? 0) + 2
    await this.cluster.until(() => (this.acknowledged.get(upper) ?? 0) >= wanted, 'the child takes writes')
    assert.equal(this.count('snapshot-saved'), 0, 'the child has no snapshot yet')
  }

  /** Every replica has all data from its own disk, and an older build could open that again. */
  async check(): Promise<void> {
    const { cluster } = this
    this.#isCounting = false
    for (const { machine } of cluster.nodes) machine.disk.clearFaults()
    await cluster.startAll()
    await cluster.settled()
    await cluster.scheduler.run(1_000)
    assert.notEqual(cluster.shardOf(upper).group, this.parent)
    for (const key of [lower, upper]) {
      const counter = await cluster.call('GET', key)
      assert.ok([0, 1].includes(Number(counter) - (this.acknowledged.get(key) ?? 0)), `${key} is ${counter}`)
      for (const node of cluster.nodes)
        assert.equal(
          await cluster.at(node, 'READONLY', `GET ${key}`, `LRANGE {${key}}list 0 -1`),
          `+OK ${show(counter)} *2 $5 saved $6 logged`,
        )
    }
    assert.deepEqual([this.count('state-damaged'), this.count('state-wrong')], [0, 0])
    for (const node of cluster.nodes) assert.equal(identityVersionOf(node), 1)
  }

  async #increment(key: string): Promise<void> {
    const { scheduler } = this.cluster
    const connection = await this.cluster.connect(this.leader)
    for (; this.#isCounting; await scheduler.wait(10)) {
      const sentMs = scheduler.now
      const reply = await connection.call(['INCR', key], replyMsMax)
      if (!Number.isInteger(Number(reply))) return
      this.acknowledged.set(key, Number(reply))
      this.longestWaitMs = Math.max(this.longestWaitMs, scheduler.now - sentMs)
    }
  }
}

function identityVersionOf({ machine }: StoryNode): number | undefined {
  return present(machine.disk.durableBytes('/data/identity'), 'the node has an identity')[8]
}

test('both halves of a shard serve within 100 ms of its split, and need no snapshot for that', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.untilChildWrites()
  t.diagnostic(`${story.longestWaitMs.toFixed(1)} ms`)
  assert.ok(story.longestWaitMs < 100)
  await story.check()
})

for (const count of [1, 3])
  test(`a child without a snapshot regains its data from its parent after a power cut, with ${count} copies`, async (t) => {
    if (isLeftOut(t)) return
    const story = await Story.begin(count)
    await story.untilChildWrites()
    for (const node of story.cluster.nodes) story.cluster.crash(node)
    assert.equal(identityVersionOf(story.leader), 2, 'an older build refuses the directory')
    await story.check()
    assert.equal(story.count('group-reseeded'), count)
  })

for (const [count, who] of [
  [1, 'all'],
  [3, 'all'],
  [3, 'leader'],
  [3, 'follower'],
] as const)
  test(`a split of a shard loses nothing, whenever the power fails: ${who} of ${count}`, async (t) => {
    if (isLeftOut(t)) return
    // A single node has no second copy to hide a loss, so it tries each operation of the child's start.
    const next = (step: number): number => step + (count === 1 && step < 20 ? 1 : stride)
    for (let step = 0, isOver = false; !isOver; step = next(step)) {
      const story = await Story.begin(count)
      const { cluster, leader } = story
      const first = cluster.nodes.find((node) => (node === leader) !== (who === 'follower')) ?? leader
      const { disk } = first.machine
      const end = disk.operationCount + step
      t.diagnostic(`operation ${step}`)
      await cluster.until(() => disk.operationCount >= end || story.isSavedOn(first), `operation ${step}`)
      isOver = story.isSavedOn(first)
      for (const node of who === 'all' ? cluster.nodes : [first]) cluster.crash(node)
      await story.check()
    }
  })

test('a child starts and saves its snapshot after a full disk', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(1)
  const { cluster, leader } = story
  leader.machine.disk.failNext({ operation: 'write', path: 'identity.new', code: 'disk-full' })
  await cluster.until(() => story.count('redis-group-not-started') > 0, 'the start fails')
  await story.check()
})

test('a parent that has moved away stays on the disk until its child has a snapshot', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(1, 10_000)
  const { cluster, leader, parent } = story
  await cluster.scheduler.complete(cluster.wired.controller.configure({ isPaused: true }))
  const voters = (await cluster.addDataNodes(['d1'])).map((node) => cluster.idOf(node))
  await cluster.settled()
  const move = cluster.order(parent, ({ voters: former, epoch }) => ({
    voters,
    former,
    epoch: epoch + 1,
    leader: voters[0],
  }))
  await cluster.scheduler.complete(move)
  await cluster.until(() => story.count(`move-ended ${parent}`) > 0, 'the parent moves')
  await cluster.scheduler.run(1_000)
  cluster.crash(leader)
  leader.machine.disk.clearFaults()
  await cluster.startAll()
  await cluster.until(() => story.count(`n1 replica-dropped ${parent}`) > 0, 'the parent is dropped')
  assert.equal(show(await cluster.call('LRANGE', `{${upper}}list`, '0', '-1')), '*2 $5 saved $6 logged')
  assert.equal(story.count('group-reseeded'), 1)
})
