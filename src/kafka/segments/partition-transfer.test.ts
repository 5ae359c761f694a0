import assert from 'node:assert/strict'
import test from 'node:test'
import {
  CompactedPartition,
  partitionName,
  recordFrom,
  recordsOf,
} from '../../../test/support/broker/compacted-partition.ts'
import { silentLogger } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, SeededRandom, utf8Decode } from '../../base/util/index.ts'
import { createSimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { PartitionFiles } from './partition-files.ts'
import {
  FetchedSegments,
  fetchPartitions,
  type PartSource,
  replicaOf,
  servePart,
} from './partition-transfer.ts'

const directory = '/events'

/** A member of a partition group with its own files. */
class Member {
  readonly machine = createSimulatedDisk({ random: new SeededRandom(1) })
  readonly disk = this.machine.mount()
  files = new PartitionFiles({ disk: this.disk, logger: silentLogger, directory })
  readonly partition: CompactedPartition
  isWanted = (): boolean => true
  /** Members that can be asked besides the leader. */
  others: readonly Member[] = []
  /** Until then, this member does not respond to others. The clock is theirs. */
  absentUntilMs = 0
  nowMs = 0
  readonly damagedPaths: string[] = []
  readonly #fetched = new FetchedSegments()

  constructor(partition: CompactedPartition) {
    this.partition = partition
  }

  static async create(partition: CompactedPartition): Promise<Member> {
    const member = new Member(partition)
    await partition.commit(member.files)
    return member
  }

  async compact(): Promise<void> {
    // Without a time for tombstones, the second compaction removes them.
    const settings = { dirtyRatioMin: 0, deleteRetentionMs: 0 }
    while ((await this.partition.compact(this.files, settings)) !== undefined);
  }

  respond(request: Uint8Array, files: PartSource['files'] = this.files): Promise<Uint8Array> {
    const { log } = this.partition
    return servePart(request, {
      appliedIndex: () => log.appliedIndex,
      segments: (name) => log.partition(name)?.segments ?? [],
      files,
    })
  }

  /** Fetches the files for the state of `leader` and takes that state. */
  async catchUp(leader: Member, askLeader: (request: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    await this.install(leader.partition, askLeader)
  }

  async install(
    snapshot: CompactedPartition,
    askLeader: (request: Uint8Array) => Promise<Uint8Array>,
  ): Promise<void> {
    const own = this.partition.state.segments
    await fetchPartitions(
      {
        snapshotIndex: snapshot.log.appliedIndex,
        disk: this.disk,
        directory,
        present: (name, { baseOffset }) => {
          const segment = own.find((one) => one.baseOffset === baseOffset)
          return segment === undefined ? { bytes: 0, cleanEnd: 0 } : this.files.present(name, segment)
        },
        fetched: this.#fetched,
        askLeader,
        replicas: (name, baseOffset) =>
          this.others.map((other) => replicaOf((request) => this.#ask(other, request), name, baseOffset)),
        isWanted: () => this.isWanted(),
        pause: async () => {
          this.nowMs += 1_000
        },
        monotonicMs: () => this.nowMs,
        damaged: (path) => void this.damagedPaths.push(path),
      },
      new Map([[partitionName, snapshot.state.segments]]),
    )
    this.partition.install(snapshot)
    await this.partition.commit(this.files)
  }

  async #ask(other: Member, request: Uint8Array): Promise<Uint8Array> {
    if (this.nowMs < other.absentUntilMs) throw new QuorateError('no-leader', 'the member cannot be reached')
    return await other.respond(request)
  }

  async restart(): Promise<void> {
    this.partition.takeSnapshot()
    await this.files.close()
    this.files = new PartitionFiles({ disk: this.disk, logger: silentLogger, directory })
    await this.partition.restart(this.files, new SeededRandom(1))
  }

  async records(): Promise<string> {
    const batches = await this.partition.read(this.files, this.partition.state.startOffset)
    return recordsOf(batches)
      .map(
        ({ key, value }) =>
          `${utf8Decode(key ?? new Uint8Array())}=${value === undefined ? '' : utf8Decode(value)}`,
      )
      .join(' ')
  }
}

/** Three members: the first has compacted everything, the second nothing, and the third lacks the end. */
async function createMembers(): Promise<{ compacted: Member; original: Member; behind: Member }> {
  const partition = new CompactedPartition()
  const append = (text: string): number =>
    partition.append(text.split(' ').map(recordFrom), { newSegment: true })
  append('a=1 b=1')
  append('c=1')
  const behind = await Member.create(partition.follower())
  append('a c=2')
  append('d=1')
  append('e=1')
  const original = await Member.create(partition.follower())
  const compacted = await Member.create(partition)
  await compacted.compact()
  assert.equal(await compacted.records(), 'b=1 c=2 d=1 e=1')
  return { compacted, original, behind }
}

test('a member that lacks compacted segments replaces earlier ones too, so that no deleted value returns', async () => {
  const { compacted, behind } = await createMembers()
  await behind.catchUp(compacted, (request) => compacted.respond(request))
  assert.equal(await behind.records(), 'b=1 c=2 d=1 e=1')
})

test('after any change of the leader, the files of a member fit together', async () => {
  for (let requests = 0; requests < 12; requests++) {
    for (const isCompactedFirst of [true, false]) {
      const { compacted, original, behind } = await createMembers()
      const [first, second] = isCompactedFirst ? [compacted, original] : [original, compacted]
      let left = requests
      await behind.catchUp(first, (request) => (left-- > 0 ? first : second).respond(request))
      const records = await behind.records()
      const isConsistent = !records.startsWith('a=1') || records.includes('a= ')
      assert.ok(isConsistent, `a leader change after ${requests} requests: ${records}`)
      assert.match(records, /b=1.* c=2 d=1 e=1$/)
    }
  }
})

test('files from a transfer that was given up do not bring a deleted value back', async () => {
  for (let requests = 0; requests < 12; requests++) {
    const { compacted, original, behind } = await createMembers()
    let left = requests
    const fetching = behind.catchUp(compacted, (request) =>
      left-- > 0 ? compacted.respond(request) : Promise.reject(new QuorateError('timeout', 'no answer')),
    )
    await fetching.catch((error: unknown) => assert.ok(isQuorateError(error, 'timeout')))
    // Then the log has everything that the member lacks.
    behind.partition.follow(original.partition)
    await behind.partition.commit(behind.files)
    await behind.restart()
    const records = await behind.records()
    assert.ok(!records.startsWith('a=1') || records.includes('a= '), `${requests} requests: ${records}`)
  }
})

test('a leader that does not know a segment yet responds "later", and not that it was deleted', async () => {
  const { original, behind } = await createMembers()
  // The new leader has applied as little as this member, and learns the rest after some RPCs.
  const leader = await Member.create(behind.partition.follower())
  let requests = 0
  await behind.catchUp(original, async (request) => {
    if (++requests === 5) {
      leader.partition.install(original.partition)
      await leader.catchUp(original, (asked) => original.respond(asked))
    }
    return await leader.respond(request)
  })
  assert.ok(requests > 5)
  assert.equal(await behind.records(), 'a=1 b=1 c=1 a= c=2 d=1 e=1')
})

test('a leader that restores its own files responds "later", and not that a segment was deleted', async () => {
  const { original, behind } = await createMembers()
  let requests = 0
  // A read that runs when the files are restored may not find its file.
  const readPart: PartSource['files']['readPart'] = (...part) =>
    ++requests < 4
      ? Promise.reject(new QuorateError('offset-out-of-range', 'its segment was removed'))
      : original.files.readPart(...part)
  await behind.catchUp(original, (request) => original.respond(request, { readPart }))
  assert.equal(await behind.records(), 'a=1 b=1 c=1 a= c=2 d=1 e=1')
})

test('a member stops asking when it needs another snapshot', async () => {
  const { original, behind } = await createMembers()
  let requests = 0
  behind.isWanted = () => requests < 2
  const fetching = behind.catchUp(original, () => {
    requests++
    return Promise.resolve(Uint8Array.of(2))
  })
  await assert.rejects(fetching, (error) => isQuorateError(error, 'leader-changed'))
})

test('records may be deleted at any moment while a member fetches their files', async () => {
  for (let requests = 0; requests < 12; requests++) {
    for (const [isCompacted, isBehindCompacted, startOffset] of [
      [true, false, 5],
      [true, true, 5],
      [false, false, 5],
      [true, false, 2],
      [true, true, 2],
    ] as const) {
      const partition = new CompactedPartition()
      const append = (text: string, newSegment = true): number =>
        partition.append(text.split(' ').map(recordFrom), { newSegment })
      append('a=1 b=1')
      append('c=1')
      append('d=1')
      const behind = await Member.create(partition.follower())
      if (isBehindCompacted) await behind.compact()
      // The member has only the beginning of this segment.
      append('f=1', false)
      append('a c=2 d=2')
      append('e=1')
      const snapshot = partition.follower()
      const leader = await Member.create(partition)
      if (isCompacted) await leader.compact()
      let left = requests
      await behind.install(snapshot, async (request) => {
        if (left-- === 0) {
          partition.apply({ kind: 'trim', trims: [{ partition: partitionName, startOffset }] })
          await partition.commit(leader.files)
        }
        return await leader.respond(request)
      })
      behind.partition.follow(partition)
      await behind.partition.commit(behind.files)
      await behind.restart()
      assert.match(await behind.records(), /(^|f=1 )(a= )?c=2 d=2 e=1$/)
    }
  }
})

test('a member that fetches files does not take over the damage of the leader', async () => {
  const segment = `${directory}/${partitionName}/00000000000000000003.log`
  for (const others of ['healthy', 'none'] as const) {
    const { original: leader, behind } = await createMembers()
    const healthy = await Member.create(leader.partition.follower())
    if (others === 'healthy') behind.others = [leader, healthy]
    leader.machine.rot(segment, { first: 70, end: 71 })
    await behind.catchUp(leader, (request) => leader.respond(request))
    if (others === 'healthy') {
      assert.equal(await behind.records(), 'a=1 b=1 c=1 a= c=2 d=1 e=1')
      assert.deepEqual(behind.machine.cachedBytes(segment), healthy.machine.cachedBytes(segment))
    } else {
      // It has all other records, and knows that these are damaged.
      await assert.rejects(behind.records(), (error) => isQuorateError(error, 'data-damaged'))
      const { segments } = behind.partition.state
      assert.equal((await behind.files.read(partitionName, segments, 5, 1)).length, 1)
    }
  }
})

test('a member waits a minute for an absent replica before it takes the damage of the leader, and then reports it', async () => {
  const segments = [3, 5].map(
    (offset) => `${directory}/${partitionName}/${`${offset}`.padStart(20, '0')}.log`,
  )
  for (const absentMs of [30_000, Number.POSITIVE_INFINITY]) {
    const { original: leader, behind } = await createMembers()
    const healthy = await Member.create(leader.partition.follower())
    healthy.absentUntilMs = absentMs
    behind.others = [leader, healthy]
    for (const segment of segments) leader.machine.rot(segment, { first: 8, end: 9 })
    await behind.catchUp(leader, (request) => leader.respond(request))
    assert.equal(behind.nowMs, Math.min(absentMs, 60_000))
    if (absentMs > 60_000) assert.deepEqual(behind.damagedPaths.toSorted(), segments)
    else assert.deepEqual([await behind.records(), behind.damagedPaths], ['a=1 b=1 c=1 a= c=2 d=1 e=1', []])
  }
})

test('a transfer that was given up continues after the last complete segment', async () => {
  const { original, behind } = await createMembers()
  let requests = 0
  const attempt = (requestsMax: number): Promise<void> =>
    behind.catchUp(original, (request) =>
      requests++ < requestsMax
        ? original.respond(request)
        : Promise.reject(new QuorateError('leader-changed', 'the leader changed before it answered')),
    )
  await assert.rejects(attempt(2))
  requests = 0
  await attempt(1)
  assert.equal(await behind.records(), 'a=1 b=1 c=1 a= c=2 d=1 e=1')
})
