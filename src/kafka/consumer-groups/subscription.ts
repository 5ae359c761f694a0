/**
 * Reads the metadata of a consumer, for the log only. Other kinds of groups have other metadata, and a consumer may send
 * what it likes, so nothing may depend on it.
 */
import { isQuorateError } from '../../base/util/index.ts'
import { KafkaReader } from '../codec/index.ts'
import type { GroupProtocol } from './contract.ts'
import { shorten } from './rebalance.ts'

const topicsMax = 5
const lengthMax = 300

/** Describes the change in a member's metadata. Only the protocol that it prefers is compared. */
export function describeChange(before: readonly GroupProtocol[], after: readonly GroupProtocol[]): string {
  const old = topicsOf(before[0]?.metadata)
  const current = topicsOf(after[0]?.metadata)
  if (old === undefined || current === undefined) return 'changed its metadata'
  // In cooperative rebalancing, a member changes its metadata after it has revoked partitions.
  if (old.join() === current.join()) return 'changed its metadata, but not its topics'
  return `changed its topics from ${listOf(old)} to ${listOf(current)}`
}

/**
 * Returns the sorted topics in the metadata of a consumer, or undefined if it does not have this shape: i16 version | i32 count |
 * topic names | fields that depend on the version.
 */
function topicsOf(metadata: Uint8Array | undefined): readonly string[] | undefined {
  if (metadata === undefined) return undefined
  const reader = new KafkaReader(metadata)
  try {
    reader.begin('subscription', false)
    reader.int16('version')
    return reader.array('topics', () => reader.string('topics')).sort()
  } catch (error) {
    if (isQuorateError(error, 'frame-malformed')) return undefined
    throw error
  }
}

function listOf(topics: readonly string[]): string {
  if (topics.length === 0) return 'none'
  const shown = shorten(topics.slice(0, topicsMax).join(', '), lengthMax)
  return topics.length <= topicsMax ? shown : `${shown} and ${topics.length - topicsMax} more`
}
