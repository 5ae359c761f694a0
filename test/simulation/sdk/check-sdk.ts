/** The promises of the SDK's topics and job queues to a program (docs/use/topics.md, docs/use/jobs.md). */
import { utf8Encode } from '../../../src/base/util/index.ts'
import { partitionOfKey } from '../../../src/kafka/codec/index.ts'
import type { Violation } from '../../../src/testing/simulator/checkers/history.ts'
import { checkJobs } from '../../support/jobs/check-jobs.ts'
import type { ConsumedValue, PublishedRecord, SdkHistory } from './sdk-history.ts'

export const sdkPromises = {
  stored: 'a published record is where its acknowledgement says',
  once: 'a published record is stored at most once, and a refused one is not',
  order: 'the records of a program keep their order in a partition',
  atomic: 'a transaction of a program has all its records or none',
  forward: 'a program does not return to fewer partitions',
  consumed: 'a consumer gets each committed record, in order, and no other',
  survives: 'a consumer or worker outlasts all faults',
} as const

interface Place {
  readonly partition: number
  readonly offset: number
}

type Final = NonNullable<SdkHistory['final']>

export function checkSdk(history: SdkHistory): Violation[] {
  const { published, consumed, final } = history
  const topic =
    final === undefined ? [] : [...checkPublished(published, final), ...checkConsumed(consumed, final)]
  return [...topic, ...checkJobs(history.jobs)]
}

function* checkPublished(published: readonly PublishedRecord[], final: Final): Generator<Violation> {
  const places = new Map<string, Place>()
  for (const [partition, values] of final.entries()) {
    for (const [offset, value] of values) {
      if (places.has(value)) yield { promise: sdkPromises.once, facts: `${value} is stored twice` }
      places.set(value, { partition, offset })
    }
  }
  const lastOffsets = new Map<string, number>()
  for (const record of published) {
    const { program, value, outcome } = record
    const place = places.get(value)
    if (outcome.kind === 'stored' && final[outcome.partition]?.get(outcome.offset) !== value) {
      const facts = `${value} was acknowledged at ${textOf(outcome)}, and is at ${textOf(place)}`
      yield { promise: sdkPromises.stored, facts }
    }
    if (outcome.kind === 'committed' && place === undefined)
      yield { promise: sdkPromises.stored, facts: `${value} was committed, and is not stored` }
    if (outcome.kind === 'refused' && place !== undefined)
      yield { promise: sdkPromises.once, facts: `${value} is at ${textOf(place)} after "${outcome.message}"` }
    if (hasGoneBack(record, place, final.length)) {
      const facts = `${value} is at ${textOf(place)}, although ${program} had seen ${record.partitionsSeen} partitions`
      yield { promise: sdkPromises.forward, facts }
    }
    if (place === undefined) continue
    const line = `${program} ${place.partition}`
    if (place.offset < (lastOffsets.get(line) ?? 0))
      yield {
        promise: sdkPromises.order,
        facts: `${value} at ${textOf(place)} has overtaken an earlier record`,
      }
    lastOffsets.set(line, place.offset)
  }
  for (const [transaction, records] of Map.groupBy(published, (record) => record.transaction)) {
    const count = records.filter(({ value }) => places.has(value)).length
    if (transaction !== undefined && count > 0 && count < records.length)
      yield { promise: sdkPromises.atomic, facts: `${transaction} has ${count} of ${records.length} records` }
  }
}

/** Whether only a count below the one that the program had seen explains what became of the record. */
function hasGoneBack(
  { key, partition, partitionsSeen, outcome }: PublishedRecord,
  place: Place | undefined,
  partitionCount: number,
): boolean {
  if (outcome.kind === 'refused')
    return (partition ?? Infinity) < partitionsSeen && outcome.message.includes('has no partition')
  if (key === undefined || place === undefined) return false
  for (let count = Math.max(1, partitionsSeen); count <= partitionCount; count++)
    if (partitionOfKey(utf8Encode(key), count) === place.partition) return false
  return true
}

/** A group may get a record again. None begins a record before it has finished all earlier ones of the partition. */
function* checkConsumed(consumed: readonly ConsumedValue[], final: Final): Generator<Violation> {
  const violation = (facts: string): Violation => ({ promise: sdkPromises.consumed, facts })
  for (const [reader, theirs] of Map.groupBy(consumed, (each) => each.reader)) {
    const finishedAt = new Map<string, number>()
    for (const each of theirs) {
      const { partition, offset, value, beganAt } = each
      const values = final[partition] ?? new Map<number, string>()
      if (values.get(offset) !== value) yield violation(`${reader} got ${value} at ${textOf(each)}`)
      if (each.isAlone && finishedAt.has(value)) yield violation(`${reader} got ${value} twice`)
      const before = [...values].findLast(([earlier]) => earlier < offset)?.[1]
      if (before !== undefined && (finishedAt.get(before) ?? Infinity) > beganAt)
        yield violation(`${reader} got ${value} at ${textOf(each)} before it had finished ${before}`)
      finishedAt.set(value, Math.min(finishedAt.get(value) ?? Infinity, each.finishedAt ?? Infinity))
    }
  }
}

function textOf(place: Place | undefined): string {
  return place === undefined ? 'no place' : `${place.partition}:${place.offset}`
}
