// Random records, transactions and compactions, while the power fails at any point.
import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import {
  CompactedPartition,
  partitionName,
  recordsOf,
} from '../../../test/support/broker/compacted-partition.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { isQuorateError, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { baseOffsetOf, type NewRecord, readBatchHeader } from '../codec/index.ts'
import { PartitionFiles } from './partition-files.ts'

const seed = Number(process.env.SEED ?? 20261223)
const runs = isThorough ? 60 : 3
const keys = 12

interface Appended {
  readonly key: string
  readonly value: string | undefined
  readonly transaction: number | undefined
}

/** Knows every record that was ever appended, and what may be missing. */
class Life {
  readonly partition = new CompactedPartition()
  readonly #random: SeededRandom
  readonly #records = new Map<number, Appended>()
  readonly #open = new Set<number>()
  readonly #aborted = new Set<number>()
  #transactions = 100
  #count = 0
  compactions = 0

  constructor(random: SeededRandom) {
    this.#random = random
  }

  work(): void {
    const random = this.#random
    for (let count = random.between(1, 8); count > 0; count--) {
      this.partition.timeMs += random.between(0, 300_000)
      const [oldest] = this.#open
      if (random.chance(0.05) && this.partition.log.partition(partitionName) !== undefined) {
        const { startOffset, stableOffset } = this.partition.state
        const trim = { partition: partitionName, startOffset: random.between(startOffset, stableOffset + 1) }
        this.partition.apply({ kind: 'trim', trims: [trim] })
      } else if (oldest !== undefined && random.chance(0.3)) {
        const isCommitted = random.chance(0.5)
        this.partition.end(oldest, isCommitted)
        this.#open.delete(oldest)
        if (!isCommitted) this.#aborted.add(oldest)
      } else this.#append()
    }
  }

  #append(): void {
    const random = this.#random
    let transaction: number | undefined
    if (random.chance(0.2)) {
      transaction = this.#open.size < 2 ? ++this.#transactions : random.pick([...this.#open])
      this.#open.add(transaction)
    }
    const records: NewRecord[] = []
    const appended: Appended[] = []
    for (let count = random.between(1, 5); count > 0; count--) {
      const key = `key${random.between(0, keys)}`
      const value = random.chance(0.2) ? undefined : `value${++this.#count}`
      appended.push({ key, value, transaction })
      records.push({ key: utf8Encode(key), value: value === undefined ? undefined : utf8Encode(value) })
    }
    const offset = this.partition.append(records, { transaction, newSegment: random.chance(0.2) })
    for (const [i, record] of appended.entries()) this.#records.set(offset + i, record)
  }

  async compact(files: PartitionFiles): Promise<void> {
    const random = this.#random
    const settings = {
      dirtyRatioMin: random.pick([0, 0.5]),
      deleteRetentionMs: random.pick([0, 3_600_000]),
      keysMax: random.pick([5, 8, 100]),
    }
    try {
      if ((await this.partition.compact(files, settings)) !== undefined) this.compactions++
    } catch (error) {
      // The disk is full, or a segment was deleted.
      if (!isQuorateError(error, 'disk-full', 'offset-out-of-range')) throw error
    }
  }

  /** Reads everything that the files have and finds what is missing. */
  async check(files: PartitionFiles): Promise<void> {
    const { startOffset, endOffset, stableOffset, segments } = this.partition.state
    const bytesMax = this.#random.between(1, 1_000)
    const batches = startOffset === endOffset ? [] : await this.partition.read(files, startOffset, bytesMax)
    const seen = new Map(recordsOf(batches).map((record) => [record.offset, record]))
    const untouched = Math.min(stableOffset, segments.at(-1)?.baseOffset ?? 0)
    const hasNewer = new Set<string>()
    for (const [offset, { key, value, transaction }] of [...this.#records].reverse()) {
      if (offset < startOffset) continue
      const record = seen.get(offset)
      seen.delete(offset)
      if (record !== undefined) {
        assert.equal(Buffer.from(record.key ?? []).toString(), key)
        assert.equal(record.value === undefined ? undefined : Buffer.from(record.value).toString(), value)
      } else
        assert.ok(offset < untouched, `offset ${offset} is not compacted, because it is after ${untouched}`)
      if (transaction !== undefined && this.#aborted.has(transaction)) continue
      const isReplaced = hasNewer.has(key)
      // If a record is missing, all older ones with its key are.
      if (record === undefined) {
        assert.ok(isReplaced || value === undefined, `${key} has lost its value at offset ${offset}`)
        hasNewer.add(`${key} is gone`)
      } else assert.ok(!hasNewer.has(`${key} is gone`), `${key} returned at offset ${offset}`)
      hasNewer.add(key)
    }
    assert.deepEqual(
      [...seen.keys()].filter((offset) => offset >= startOffset),
      [],
      'no record was invented',
    )
    const markers = new Set(
      batches.filter((batch) => readBatchHeader(batch).isControl).map((batch) => baseOffsetOf(batch)),
    )
    for (const { lastOffset } of this.partition.log.abortedTransactions(
      partitionName,
      startOffset,
      endOffset,
    ))
      assert.ok(markers.has(lastOffset), `the marker at ${lastOffset} ends an aborted transaction`)
  }
}

async function live(
  disk: SimulatedDisk,
  life: Life,
  random: SeededRandom,
  commits: number,
): Promise<'done' | 'halted'> {
  const files = new PartitionFiles({ disk: disk.mount(), logger: silentLogger, directory: '/events' })
  const run = async (): Promise<'done'> => {
    await life.partition.restart(files, random)
    for (let count = 0; count < commits; count++) {
      life.work()
      const compacting = life.compact(files)
      for (let steps = random.between(0, 3); steps > 0; steps--) {
        life.work()
        await life.partition.commit(files)
      }
      await compacting
      await life.partition.commit(files)
      await life.check(files)
      if (random.chance(0.3)) life.partition.takeSnapshot()
    }
    await files.close()
    return 'done'
  }
  const outcome = await Promise.race([run(), disk.halted])
  // The old process continues until it needs the disk. Only then may the next one begin.
  await setImmediate()
  return outcome
}

test(`after compactions and power cuts each key has its newest value (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  let halts = 0
  let compactions = 0
  for (let run = 0; run < runs; run++) {
    const disk = createSimulatedDisk({ random: random.fork() })
    const life = new Life(random.fork())
    const next = random.fork()
    for (let lives = 0; lives < 10; lives++) {
      disk.haltAt(disk.operationCount + next.between(1, lives % 3 === 2 ? 60 : 700))
      const outcome = await live(disk, life, next, 20).catch((error: unknown) => {
        throw new Error(`run ${run}, life ${lives}`, { cause: error })
      })
      if (outcome === 'halted') halts++
      if (next.chance(0.7)) disk.crash()
      else disk.kill()
    }
    assert.equal(await live(disk, life, next, 2), 'done')
    assert.deepEqual(disk.misuse, [])
    compactions += life.compactions
  }
  assert.ok(halts > runs * 4, `only ${halts} ends`)
  assert.ok(compactions > runs * 20, `only ${compactions} compactions`)
})
