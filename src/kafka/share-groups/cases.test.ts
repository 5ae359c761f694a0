// Scripts of consumers that share one partition. Each file tests the statement in its name.
import assert from 'node:assert/strict'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { errorCodes } from '../codec/index.ts'
import { type ShareLimits, SharePartition, type StoredBatch } from './index.ts'

runTestdata('src/kafka/share-groups/testdata', createHandler)

const types = ['gap', 'accept', 'release', 'reject', 'renew']

function createHandler(): CaseHandler {
  let limits: ShareLimits = {
    lockMs: 30_000,
    deliveriesMax: 3,
    openMax: 2_000,
    retryDelayMs: 0,
    hasDeadLetters: false,
  }
  let partition = new SharePartition(0, limits)
  let nowMs = 0
  const batches: StoredBatch[] = []
  const store = (count: number, isHidden: boolean): void => {
    const first = batches.at(-1)?.end ?? 0
    batches.push({ first, end: first + count, isHidden })
  }

  const commands: Record<string, (words: readonly string[], options: Map<string, string>) => string> = {
    // One batch with so many records.
    produce: ([count]) => {
      store(Number(count), false)
      return ''
    },
    // The end of a transaction. It has an offset, but no record for consumers.
    marker: () => {
      store(1, true)
      return ''
    },
    // Compaction removes a batch that has no record left.
    compact: ([first]) => {
      batches.splice(
        batches.findIndex((batch) => batch.first === Number(first)),
        1,
      )
      return ''
    },
    fetch: ([member = ''], options) => {
      partition.tick(nowMs)
      const from = partition.nextOffset(nowMs)
      const found = from === undefined ? [] : batches.filter(({ end }) => end > from)
      const countMax = Number(options.get('max') ?? 500)
      const request = { member, from: from ?? 0, batches: found, countMax, isExact: options.has('max') }
      const delivered = partition.acquire(request, nowMs)
      return (
        delivered.map(({ first, end, count }) => `${rangeText(first, end)} delivery ${count}`).join('\n') ||
        'nothing'
      )
    },
    // `0-4 accept`, or one type for each record.
    ack: ([member = '', range = '', ...words]) => {
      const [firstOffset = 0, lastOffset = firstOffset] = range.split('-').map(Number)
      const acknowledgeTypes = words.map((word) => types.indexOf(word))
      const code = partition.acknowledge(member, [{ firstOffset, lastOffset, acknowledgeTypes }], nowMs)
      return code === errorCodes.none
        ? 'ok'
        : (Object.entries(errorCodes).find(([, value]) => value === code)?.[0] ?? '')
    },
    gone: ([member = '']) => {
      partition.release(member, nowMs)
      return ''
    },
    wait: ([ms]) => {
      nowMs += Number(ms)
      partition.tick(nowMs)
      return ''
    },
    'delete-before': ([offset]) => {
      partition.deletedBefore(Number(offset))
      return ''
    },
    // Another node leads the partition. It only knows what was saved.
    'new-leader': () => {
      partition = SharePartition.restore(partition.encode(), limits, nowMs)
      return ''
    },
    limits: (_, options) => {
      const changed = Array.from(options, ([name, value]) => [name, value === 'yes' ? true : Number(value)])
      limits = { ...limits, ...Object.fromEntries(changed) }
      partition.limits = limits
      return ''
    },
    dead: () =>
      partition
        .deadRecords()
        .map(({ first, end, count, cause }) => `${rangeText(first, end)} ${cause}, delivery ${count}`)
        .join('\n') || 'none',
    copied: ([first, end]) => {
      partition.markCopied(Number(first), Number(end))
      return ''
    },
    // The end of the partition is that of the last batch.
    counts: () => {
      const { delivered, acknowledged, expired } = partition.counts
      const { accept, release, reject, renew } = acknowledged
      return [
        `lag ${partition.lag(batches.at(-1)?.end ?? 0)}, ${partition.heldCount} held`,
        `${delivered} delivered, ${accept} accepted, ${release} released, ${reject} rejected`,
        `${renew} renewed, ${expired} expired`,
      ].join('\n')
    },
    start: () => `${partition.startOffset}, and ${partition.doneCount} records after it are done`,
  }

  return ({ name, args }) => {
    const command = commands[name]
    assert.ok(command, `unknown command ${name}`)
    const options = args
      .filter((word) => word.includes('='))
      .map((word) => word.split('=') as [string, string])
    return command(
      args.filter((word) => !word.includes('=')),
      new Map(options),
    )
  }
}

function rangeText(first: number, end: number): string {
  return end === first + 1 ? `record ${first}` : `records ${first}-${end - 1}`
}
