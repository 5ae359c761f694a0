import { assert, compareBytes, compareIds, type NodeId, utf8Encode } from '../../base/util/index.ts'
import type { CatalogEntry } from '../../cluster/catalog/index.ts'
import { BoltWriter, type BucketWriter } from '../bbolt/index.ts'
import { type StateItem, StateItemReader } from '../mvcc/index.ts'
import { accessBuckets, isAccessEntry } from './access-buckets.ts'
import {
  bucketNames,
  encodeChange,
  encodeId,
  encodeLeaseMessage,
  encodeNumber,
  encodeRevision,
  type Lease,
  metaNames,
} from './etcd-schema.ts'
import { JobChunkWriter } from './job-rows.ts'

/** The etcd release whose API Quorate announces, as the version of its files. */
export const storageVersion = '3.6.0'

/** The cluster metadata in a database. A restore replaces it. */
export interface ClusterFacts {
  /** The version of etcd whose format the database has, such as `3.6.0`. */
  readonly storageVersion: string
  readonly members: readonly {
    readonly id: NodeId
    readonly name: string
    readonly peerUrls: readonly string[]
    readonly clientUrls: readonly string[]
    readonly isLearner: boolean
  }[]
}

type Head = Extract<StateItem, { kind: 'head' }>['head']
type Pair = readonly [key: Uint8Array, value: Uint8Array]

/** Number of leases that are written between two pauses. */
const leasesPerStep = 512

/**
 * Turns a snapshot of the state into a database of etcd, in one pass. Changes and the rows of jobs go straight to the file; only
 * the leases are in memory until the end. As for `BoltWriter`, the bytes of `take` begin at `headSize`.
 */
export class EtcdWriter {
  static readonly headSize: number = BoltWriter.headSize
  readonly #cluster: ClusterFacts
  readonly #file = new BoltWriter()
  /** The bucket of jobs, created with the first row. Its keys just number the chunks, because changed rows come out of order. */
  #jobs: BucketWriter | undefined
  #jobChunkCount = 0

  constructor(cluster: ClusterFacts) {
    this.#cluster = cluster
  }

  /** Bytes for the next `take`. */
  get waitingBytes(): number {
    return this.#file.waitingBytes
  }

  take(): Uint8Array {
    return this.#file.take()
  }

  /**
   * Writes the database. `nextChunk` returns the chunks of the snapshot. Pauses after each piece of work of about a millisecond.
   * Returns the first `headSize` bytes of the file.
   */
  *write(nextChunk: () => Uint8Array | undefined): Generator<void, Uint8Array, void> {
    const items = new StateItemReader()
    const leases: Lease[] = []
    const access: CatalogEntry[] = []
    let head: Head | undefined
    const jobChunks = new JobChunkWriter()
    const keys = this.#file.beginBucket(utf8Encode(bucketNames.keys))
    for (let chunk = nextChunk(); chunk !== undefined; chunk = nextChunk()) {
      for (const item of items.write(chunk)) {
        if (item.kind === 'change') {
          const { revision, sub, record } = item
          keys.put(encodeRevision(revision, sub, !record.isPut), encodeChange(item))
        } else if (item.kind === 'lease') leases.push(item.lease)
        else if (item.kind === 'job') this.#writeJobs(jobChunks.add(item))
        else if (item.kind === 'head') head = item.head
        else if (item.kind === 'catalog' && isAccessEntry(item.entry)) access.push(item.entry)
      }
      yield
    }
    items.finish()
    assert(head !== undefined, 'a snapshot begins with its head')
    keys.end()
    this.#writeJobs(jobChunks.take())
    this.#jobs?.end()
    yield* this.#writeLeases(leases)
    this.#writeBucket(bucketNames.meta, this.#meta(head))
    const { members } = this.#cluster
    const memberPairs = members.map((member) => pair(member.id.toString(16), utf8Encode(memberText(member))))
    this.#writeBucket(bucketNames.members, memberPairs)
    for (const [name, pairs] of accessBuckets(access)) this.#writeBucket(name, pairs)
    for (const name of [bucketNames.alarm, bucketNames.cluster, bucketNames.removedMembers]) {
      this.#writeBucket(name, [])
    }
    return this.#file.finish()
  }

  #writeJobs(chunk: Uint8Array | undefined): void {
    if (chunk === undefined) return
    this.#jobs ??= this.#file.beginBucket(utf8Encode(bucketNames.jobs))
    this.#jobs.put(encodeNumber(this.#jobChunkCount++), chunk)
  }

  *#writeLeases(leases: Lease[]): Generator<void, void, void> {
    // Only the leases that have changed during the snapshot are out of order, so the sort takes about one pass.
    leases.sort((left, right) => compareIds(left.id, right.id))
    const bucket = this.#file.beginBucket(utf8Encode(bucketNames.leases))
    for (const [count, lease] of leases.entries()) {
      bucket.put(encodeId(lease.id), encodeLeaseMessage(lease))
      if (count % leasesPerStep === 0) yield
    }
    bucket.end()
  }

  #meta({ appliedIndex, appliedTerm, compactRevision }: Head): Pair[] {
    const { storageVersion, members } = this.#cluster
    const ids = (isLearner: boolean): string =>
      members
        .filter((member) => member.isLearner === isLearner)
        .map(({ id }) => id)
        .join()
    const learners = members.some(({ isLearner }) => isLearner) ? `"learners":[${ids(true)}],` : ''
    const pairs = [
      pair(metaNames.configuration, utf8Encode(`{"voters":[${ids(false)}],${learners}"auto_leave":false}`)),
      pair(metaNames.appliedIndex, encodeNumber(appliedIndex)),
      pair(metaNames.appliedTerm, encodeNumber(appliedTerm)),
      pair(metaNames.version, utf8Encode(storageVersion)),
    ]
    if (compactRevision > 0) {
      // The compaction is marked as finished, although old versions may be left. etcd then serves the same revisions, and removes
      // those versions with its next compaction.
      const revision = encodeRevision(compactRevision, 0)
      pairs.push(pair(metaNames.compaction, revision), pair(metaNames.finishedCompaction, revision))
    }
    return pairs
  }

  #writeBucket(name: string, pairs: readonly Pair[]): void {
    const bucket = this.#file.beginBucket(utf8Encode(name))
    for (const [key, value] of pairs.toSorted(([left], [right]) => compareBytes(left, right)))
      bucket.put(key, value)
    bucket.end()
  }
}

function pair(key: string, value: Uint8Array): Pair {
  return [utf8Encode(key), value]
}

/** Returns a member as JSON. The id is added by hand, because JSON.stringify cannot write a 64-bit number. */
function memberText({ id, name, peerUrls, clientUrls, isLearner }: ClusterFacts['members'][number]): string {
  const rest = { peerURLs: peerUrls, ...(isLearner && { isLearner }), name, clientURLs: clientUrls }
  return `{"id":${id},${JSON.stringify(rest).slice(1)}`
}
