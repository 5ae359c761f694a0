import assert from 'node:assert/strict'
import test from 'node:test'
import {
  CompactedPartition,
  partitionName,
  recordFrom,
  recordsOf,
} from '../../../test/support/broker/compacted-partition.ts'
import { isQuorateError, SeededRandom, utf8Decode } from '../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { PartitionFiles } from './partition-files.ts'
import { replicaOf, servePart } from './partition-transfer.ts'
import type { FindReplicas } from './segment-repair.ts'

interface Member {
  readonly disk: SimulatedDisk
  readonly files: PartitionFiles
  readonly replicas: FindReplicas
}

/** A member with files of its own, which are compacted `times` times. A second time also removes tombstones. */
async function createMember(
  partition: CompactedPartition,
  replicas: FindReplicas,
  times: number,
): Promise<Member> {
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  const logger = { log: () => undefined }
  const files = new PartitionFiles({ disk: disk.mount(), logger, directory: '/events', replicas })
  await partition.commit(files)
  for (let i = 0; i < times; i++) await partition.compact(files, { dirtyRatioMin: 0, deleteRetentionMs: 0 })
  const { log } = partition
  const source = {
    appliedIndex: () => log.appliedIndex,
    segments: () => log.partition(partitionName)?.segments ?? [],
    files,
  }
  const find: FindReplicas = (name, offset) => [
    replicaOf((request) => servePart(request, source), name, offset),
  ]
  return { disk, files, replicas: find }
}

function createPartition(): CompactedPartition {
  const partition = new CompactedPartition()
  for (const text of ['a=1 b=1', 'c=1', 'a c=2', 'd=1', 'e=1'])
    partition.append(text.split(' ').map(recordFrom), { newSegment: true })
  return partition
}

async function readAll(partition: CompactedPartition, files: PartitionFiles): Promise<string> {
  const records = recordsOf(await partition.read(files, 0))
  return records
    .map(({ key, value }) => `${key && utf8Decode(key)}=${(value && utf8Decode(value)) ?? ''}`)
    .join(' ')
}

/** The files of compacted segments, oldest first. */
function compactedPaths({ disk }: Member): string[] {
  return disk.paths('cached').filter((path) => /-\d{10}\.log$/.test(path))
}

test('a damaged segment that was compacted is replaced by that of another member', async () => {
  const other = await createMember(createPartition(), () => [], 1)
  const count = compactedPaths(other).length
  assert.ok(count > 2)
  for (let i = 0; i < count; i++) {
    const partition = createPartition()
    const member = await createMember(partition, other.replicas, 1)
    const whole = await readAll(partition, member.files)
    member.disk.rot(compactedPaths(member)[i] ?? '', { first: 30, end: 31 })
    assert.equal(await readAll(partition, member.files), whole)
    assert.equal(member.files.damagedSegments, 1)
    assert.equal(await readAll(partition, member.files), whole)
    await member.files.close()
    assert.equal(member.disk.openFiles, 0)
  }
})

test('a compacted segment is not taken from a member that is not as far, because a deleted value would return', async () => {
  const other = await createMember(createPartition(), () => [], 0)
  const partition = createPartition()
  const member = await createMember(partition, other.replicas, 2)
  const [first = ''] = compactedPaths(member)
  member.disk.rot(first, { first: 30, end: 31 })
  await assert.rejects(
    readAll(partition, member.files),
    (error) => isQuorateError(error, 'data-damaged') && error.message.includes('remove this member'),
  )
})
