// Tests the real node with a corrupted state store, both while it runs and while it is stopped.
import assert from 'node:assert/strict'
import test from 'node:test'
import { electionMs, Story } from '../../../test/support/simulator/story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'

/** Enough writes to pass an index at which the replicas compare their digests. */
const putsToComparison = 1_100

for (const [seed, whose] of [
  [9, 'follower'],
  [10, 'leader'],
] as const) {
  test(`a ${whose} with a corrupted store finds itself in the minority and installs the state of the others`, async (t) => {
    if (whose === 'leader' && isLeftOut(t)) return
    const story = new Story(seed)
    const leader = await story.leader()
    const rotten = whose === 'leader' ? leader : present(story.others(leader)[0], 'there are others')
    await story.putUntilAnswered([leader], 'before!')
    await story.scheduler.run(1_000)
    story.rot(rotten)
    await story.touchUntilAnswered([leader])
    const answered = await story.putMany('w', 900)
    // Writes continue during the repair, so the log grows behind the snapshot that replaces the state.
    for (let round = 0; story.mark('state-repaired') === 0; round++) {
      assert.ok(round < 100, 'it is repaired')
      for (const [key, value] of await story.putMany('w', 64)) answered.set(key, value)
    }
    const later = await story.putMany('later', 100)
    await story.untilEqual()
    story.forgiveDifference()
    assert.deepEqual([rotten.lives, story.mark('state-wrong'), story.mark('state-repaired')], [1, 1, 1])
    if (whose === 'leader') assert.notEqual(story.cluster.leader, rotten)
    for (const [name, wanted] of [
      ['w', answered],
      ['later', later],
    ] as const) {
      const found = await story.has(rotten, name)
      for (const [key, value] of wanted) assert.equal(found.get(key), value, `${key} was acknowledged`)
    }
    // The repaired node passes the next comparison, and can lead when the others are paused.
    await story.putMany('more', putsToComparison)
    for (const other of story.others(rotten)) other.machine.pause()
    await story.scheduler.run(4 * electionMs)
    for (const other of story.others(rotten)) other.machine.resume()
    await story.putUntilAnswered([rotten], 'after')
    await story.untilEqual()
    assert.equal(story.mark('state-wrong'), 1)
    story.assertSound()
  })
}

test('a power cut during a repair neither brings the wrong state back nor loses a vote or an entry', async (t) => {
  if (isLeftOut(t)) return
  const phases = new Set<string>()
  // In the second series, the digests from the others are lost while the node starts.
  const runs = [11, 111].flatMap((seed) => [0, 12, 24, 36, 48].map((delayMs) => ({ seed, delayMs })))
  for (const { seed, delayMs } of runs) {
    const story = new Story(seed + delayMs)
    const leader = await story.leader()
    const [rotten] = story.others(leader)
    assert.ok(rotten)
    await story.putUntilAnswered([leader], 'before!')
    await story.scheduler.run(1_000)
    story.rot(rotten)
    await story.touchUntilAnswered([leader])
    const answered = await story.putMany('w', 900)
    for (let round = 0; story.mark('state-wrong') === 0; round++) {
      assert.ok(round < 100, 'it is noticed')
      for (const [key, value] of await story.putMany('w', 1)) answered.set(key, value)
    }
    await story.scheduler.run(delayMs)
    const wasRepaired = story.mark('state-repaired') > 0
    story.cluster.crash(rotten)
    await story.putUntilAnswered(story.others(rotten), 'meanwhile')
    story.cluster.start(rotten)
    await story.until(() => rotten.life?.server !== undefined)
    const isMarked = wasRepaired || story.mark('state-missing') > 0
    // If the damage was not recorded before the power cut, the next comparison finds it again, even in a snapshot.
    if (!isMarked) await story.putMany('more', putsToComparison)
    else await story.until(() => story.mark('state-repaired') > 0)
    await story.untilEqual()
    phases.add(wasRepaired ? 'after' : isMarked ? 'amid' : 'before the mark')
    story.forgiveDifference()
    assert.equal(await story.get(rotten), 'meanwhile')
    const found = await story.has(rotten, 'w')
    for (const [key, value] of answered) assert.equal(found.get(key), value, `${key} was acknowledged`)
    story.assertSound()
  }
  assert.ok(phases.has('amid'))
})

test('a store that is corrupted while its program is stopped is noticed at the start and rebuilt', async () => {
  const story = new Story(12)
  const leader = await story.leader()
  const [rotten] = story.others(leader)
  assert.ok(rotten)
  const answered = await story.putMany('w', 100)
  await story.putUntilAnswered([leader], 'right!')
  await story.scheduler.run(1_000)
  story.cluster.kill(rotten)
  story.rot(rotten)
  story.cluster.start(rotten)
  await story.until(() => rotten.life?.server !== undefined)
  assert.equal(story.mark('store-damaged'), 1)
  await story.untilEqual()
  assert.equal(await story.get(rotten, true), 'right!')
  const found = await story.has(rotten, 'w')
  for (const [key, value] of answered) assert.equal(found.get(key), value)
  story.assertSound()
})

test('a node whose repaired state differs again stops with a clear error', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(14)
  const leader = await story.leader()
  const [rotten] = story.others(leader)
  assert.ok(rotten)
  for (const times of [1, 2]) {
    await story.putUntilAnswered([leader], 'right!')
    await story.scheduler.run(1_000)
    story.rot(rotten)
    await story.touchUntilAnswered([leader])
    for (let round = 0; story.mark('state-repaired') + story.cluster.violations.length < times; round++) {
      assert.ok(round < 100, 'it is noticed')
      await story.putMany('w', 64)
    }
  }
  assert.deepEqual([story.mark('state-wrong'), story.cluster.violations.length], [1, 1])
  assert.match(
    story.cluster.violations[0]?.facts ?? '',
    /differs again .* although it was replaced by a snapshot/,
  )
})

test('three nodes with three different states all stop with a clear error', async () => {
  const story = new Story(13)
  const leader = await story.leader()
  const [one, other] = story.others(leader)
  assert.ok(one && other)
  await story.putUntilAnswered([leader], 'before!')
  await story.scheduler.run(1_000)
  story.rot(one, 0x40)
  story.rot(other, 0x20)
  await story.touchUntilAnswered([leader])
  await story.putMany('w', 900)
  for (let round = 0; story.mark('states-differ') === 0; round++) {
    assert.ok(round < 10, 'it is noticed')
    await story.putMany('w', 64)
  }
  await story.until(() => story.cluster.violations.length === 3)
  for (const { facts } of story.cluster.violations.slice(0, 3))
    assert.match(facts, /no majority has the same/)
  assert.equal(story.mark('state-wrong'), 0)
})
