import assert from 'node:assert/strict'
import test from 'node:test'
import { offsetsOf, PartitionWriter } from '../../../test/support/broker/batches.ts'
import { concatBytes, isQuorateError, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { PartitionFiles } from './partition-files.ts'
import { replicaOf, servePart } from './partition-transfer.ts'
import type { SegmentReplica } from './segment-repair.ts'
import { segmentParts } from './segment-scrub.ts'

const directory = '/events'
const path = `${directory}/a-0/00000000000000000000.log`

interface Member {
  readonly disk: SimulatedDisk
  readonly files: PartitionFiles
  /** The log events of this member. */
  readonly events: string[]
  /** How other members read its segments. */
  readonly copy: SegmentReplica
}

/** A member with the files of `writer`. It repairs them from the replicas `others`. */
async function createMember(
  writer: PartitionWriter,
  others: readonly SegmentReplica[] = [],
): Promise<Member> {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  const events: string[] = []
  const logger = { log: (_: string, event: string) => void events.push(event) }
  const files = new PartitionFiles({ disk: disk.mount(), logger, directory, replicas: () => others })
  const appends = writer.segments.map(({ baseOffset: segment }) => ({
    partition: 'a-0',
    segment,
    position: 0,
    batches: writer.batches.get(segment) ?? [],
  }))
  await files.commit({ restored: new Map(), removed: [], appends })
  const source = { appliedIndex: () => 1, segments: () => writer.segments, files }
  return { disk, files, events, copy: replicaOf((request) => servePart(request, source), 'a-0', 0) }
}

const isDown = (): Promise<never> => Promise.reject(new QuorateError('no-leader', 'it is down'))
const unreachable: SegmentReplica = { read: isDown, openCompacted: isDown }

test('readers do not notice a damaged byte, wherever it is: the batch comes from another member', async () => {
  const writer = new PartitionWriter('a-0')
  writer.append([{ recordCount: 3 }, {}, {}])
  const healthy = await createMember(writer)
  const whole = concatBytes(await healthy.files.read('a-0', writer.segments, 0, 1_000))
  // Only a damaged leader epoch is not noticed.
  const protectedBytes = Array.from(whole.keys()).filter((at) => ![12, 13, 14, 15].includes(at % 100))
  for (const at of protectedBytes) {
    const member = await createMember(writer, [unreachable, healthy.copy])
    member.disk.rot(path, { first: at, end: at + 1 })
    for (let offset = 0; offset < 5;) {
      const batches = await member.files.read('a-0', writer.segments, offset, 1)
      assert.equal(batches.length, 1)
      offset = offsetsOf(batches)[0] === 0 ? 3 : offset + 1
    }
    assert.deepEqual(member.disk.cachedBytes(path), whole, `byte ${at}`)
    assert.deepEqual(member.events, ['segment-damaged', 'segment-repaired'])
    assert.equal(member.files.damagedSegments, 1)
  }
})

test('a segment that lost its end, and one that is missing, are whole again after a read', async () => {
  const writer = new PartitionWriter('a-0')
  writer.append([{ size: 1_000_000 }, { size: 200_000 }, { size: 200_000 }])
  writer.append([{}], true)
  const healthy = await createMember(writer)
  for (const size of [1_100_000, 0]) {
    const { disk, files } = await createMember(writer, [healthy.copy])
    if (size === 0) await disk.remove(path)
    else await (await disk.open(path, { create: false })).truncate(size)
    await files.close()
    const logger = { log: () => undefined }
    const later = new PartitionFiles({
      disk: disk.mount(),
      logger,
      directory,
      replicas: () => [healthy.copy],
    })
    const restored = new Map([['a-0', writer.segments]])
    await later.commit({ restored, removed: [], appends: [] })
    assert.deepEqual(offsetsOf(await later.read('a-0', writer.segments, 1, 1)), [1])
    assert.deepEqual(disk.cachedBytes(path), healthy.disk.cachedBytes(path))
    await later.close()
  }
})

test('the scrub reports a missing segment only if no committed entry removes it', async () => {
  const writer = new PartitionWriter('a-0')
  writer.append([{}])
  writer.append([{}], true)
  const { disk, files: first } = await createMember(writer)
  await first.commit({ restored: undefined, removed: [{ partition: 'a-0', segments: [0, 1] }], appends: [] })
  await first.close()
  /** The first start puts zeros in the place of the last segment, and later starts find them. */
  const startAndScrub = async (isKept: () => Promise<boolean>): Promise<readonly string[]> => {
    const told: string[] = []
    const logger = { log: (level: string, event: string) => void (level === 'error' && told.push(event)) }
    const files = new PartitionFiles({ disk: disk.mount(), logger, directory, isKept })
    await files.commit({ restored: new Map([['a-0', writer.segments]]), removed: [], appends: [] })
    const source = { directory, files, partitions: () => ['a-0'], segments: () => writer.segments }
    for (const { check } of segmentParts(source)) told.push(await check(async () => undefined))
    await files.close()
    return told
  }
  assert.deepEqual(await startAndScrub(async () => false), ['intact', 'intact'])
  assert.deepEqual(await startAndScrub(isDown), ['intact', 'intact'])
  const alarm = ['segment-damaged', 'segment-not-repaired', 'damaged']
  assert.deepEqual(await startAndScrub(async () => true), [...alarm, ...alarm])
})

test('without a good copy, readers of a damaged batch learn what to do, and all others get theirs', async () => {
  const writer = new PartitionWriter('a-0')
  writer.append([{}, {}, {}])
  const other = await createMember(writer)
  other.disk.rot(path, { first: 170, end: 171 })
  const { disk, files, events } = await createMember(writer, [other.copy, unreachable])
  disk.rot(path, { first: 180, end: 181 })
  for (let times = 0; times < 2; times++) {
    await assert.rejects(
      files.read('a-0', writer.segments, 1, 1_000),
      (error) => isQuorateError(error, 'data-damaged') && /byte 100: .*restore a backup/.test(error.message),
    )
  }
  assert.deepEqual(offsetsOf(await files.read('a-0', writer.segments, 0, 1_000)), [0])
  assert.deepEqual(offsetsOf(await files.read('a-0', writer.segments, 2, 1_000)), [2])
  assert.deepEqual(events, ['segment-damaged', 'segment-not-repaired'], 'each is logged once')
})

test('two members repair each other if they lack different batches', async () => {
  const writer = new PartitionWriter('a-0')
  writer.append([{}, {}, {}])
  const replicas: SegmentReplica[] = []
  const one = await createMember(writer, replicas)
  const other = await createMember(writer, [one.copy])
  replicas.push(other.copy)
  one.disk.rot(path, { first: 90, end: 91 })
  other.disk.rot(path, { first: 290, end: 291 })
  for (const { files } of [one, other])
    for (const offset of [0, 1, 2])
      assert.equal(offsetsOf(await files.read('a-0', writer.segments, offset, 1))[0], offset)
  assert.deepEqual(one.disk.cachedBytes(path), other.disk.cachedBytes(path))
})
