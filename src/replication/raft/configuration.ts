/** The members of a group: their log entry, how they change, and which of them are a majority. */
import {
  assert,
  ByteReader,
  ByteWriter,
  compareIds,
  type NodeId,
  noNode,
  present,
  QuorateError,
} from '../../base/util/index.ts'
import type { Configuration, ConfigurationChange, IndexedConfiguration } from './contract.ts'

/** Format version that this program writes. */
const configurationVersion = 1

/**
 * Encodes the payload of a configuration entry.
 * Shape:  u8 version = 1 | ids voters | ids outgoing | ids learners | varint length | context
 *         ids = varint count | u64 each, ascending. See docs/internals/formats/directory.md.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  assert(configuration.voters.length > 0, 'a configuration has at least one voter')
  const writer = new ByteWriter(64 + configuration.context.length)
  writer.u8(configurationVersion)
  writeIds(writer, configuration.voters)
  writeIds(writer, configuration.outgoing)
  writeIds(writer, configuration.learners)
  writer.sized(configuration.context)
  return writer.copy()
}

/**
 * Decodes the payload of a configuration entry.
 * Errors: `format-unsupported` for a newer version, `frame-malformed` for any other invalid payload.
 */
export function decodeConfiguration(payload: Uint8Array): Configuration {
  const reader = new ByteReader(payload)
  const version = reader.u8()
  if (version !== configurationVersion) {
    throw new QuorateError('format-unsupported', `a configuration entry has version ${version}`)
  }
  const voters = readIds(reader)
  const outgoing = readIds(reader)
  const learners = readIds(reader)
  const context = reader.sized().slice()
  reader.finish('a configuration entry')
  if (voters.length === 0) throw new QuorateError('frame-malformed', 'a configuration has no voter')
  return { voters, outgoing, learners, context }
}

/** The first configuration of `change`. It is joint exactly when the voters change. */
export function nextConfiguration(current: Configuration, change: ConfigurationChange): Configuration {
  assert(!isJoint(current), 'a change starts after the previous one is complete')
  const voters = ascending(change.voters)
  const learners = ascending(change.learners)
  assert(voters.length > 0, 'a configuration has at least one voter')
  assert(!voters.includes(noNode) && !learners.includes(noNode), 'no node has id 0')
  assert(!learners.some((id) => voters.includes(id)), 'a node is a voter or a learner, not both')
  const outgoing = sameIds(voters, current.voters) ? [] : current.voters
  return { voters, outgoing, learners, context: change.context }
}

/** The configuration that completes a joint change: only the new voters count. */
export function completeJoint(configuration: Configuration): Configuration {
  assert(isJoint(configuration), 'only a joint change can be completed')
  return { ...configuration, outgoing: [] }
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0
}

export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.outgoing.includes(id)
}

/** Whether `id` alone is a majority. */
export function isOnlyVoter(configuration: Configuration, id: NodeId): boolean {
  return !isJoint(configuration) && configuration.voters.length === 1 && configuration.voters[0] === id
}

/** All members, without duplicates, in ascending order. */
export function membersOf(configuration: Configuration): NodeId[] {
  const { voters, outgoing, learners } = configuration
  return [...new Set([...voters, ...outgoing, ...learners])].sort(compareIds)
}

/** All voters, without duplicates, in ascending order. */
export function votersOf(configuration: Configuration): NodeId[] {
  return [...new Set([...configuration.voters, ...configuration.outgoing])].sort(compareIds)
}

/**
 * The configurations in the log, oldest first. The last one is in effect as soon as its entry is appended. Truncating
 * that entry restores the previous one.
 */
export class ConfigurationHistory {
  #all: IndexedConfiguration[]

  constructor(configurations: readonly IndexedConfiguration[]) {
    assert(configurations.length > 0, 'the base of the log has a configuration')
    assert(
      configurations.every((one, i) => i === 0 || one.index > present(configurations[i - 1], 'before').index),
      'configurations are restored oldest first',
    )
    this.#all = [...configurations]
  }

  get current(): Configuration {
    return this.#last().configuration
  }

  /** Index of the current configuration's entry. */
  get index(): number {
    return this.#last().index
  }

  get all(): readonly IndexedConfiguration[] {
    return this.#all
  }

  #last(): IndexedConfiguration {
    return present(this.#all.at(-1), 'there is always a configuration')
  }

  /**
   * Whether `id` may campaign. It must be a voter of the current configuration or of one that a truncation can restore.
   * A node that is being removed stays eligible until its removal is committed, because it may have the only log that
   * is complete enough to win.
   */
  mayCampaign(id: NodeId, commitIndex: number): boolean {
    for (let i = this.#all.length - 1; i >= 0; i--) {
      const candidate = present(this.#all[i], 'the configuration is there')
      if (isVoter(candidate.configuration, id)) return true
      if (candidate.index <= commitIndex) return false
    }
    return false
  }

  /**
   * Adds a configuration. Of those up to `commitIndex` it keeps only the newest, because a truncation can restore no older one.
   */
  append(index: number, configuration: Configuration, commitIndex: number): void {
    assert(index > this.index, 'a new configuration has a higher index')
    this.#all.push({ index, configuration })
    while ((this.#all[1]?.index ?? Number.POSITIVE_INFINITY) <= commitIndex) this.#all.shift()
  }

  truncateAfter(index: number): void {
    while (this.index > index) {
      assert(this.#all.length > 1, 'a committed configuration is never truncated')
      this.#all.pop()
    }
  }

  reset(index: number, configuration: Configuration): void {
    assert(configuration.voters.length > 0, 'a configuration has at least one voter')
    this.#all = [{ index, configuration }]
  }
}

function ascending(ids: readonly NodeId[]): NodeId[] {
  const sorted = [...new Set(ids)].sort(compareIds)
  assert(sorted.length === ids.length, 'each node is listed once')
  return sorted
}

function sameIds(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id))
}

function writeIds(writer: ByteWriter, ids: readonly NodeId[]): void {
  writer.varint(ids.length)
  for (const id of ids) writer.u64(id)
}

function readIds(reader: ByteReader): NodeId[] {
  const count = reader.varint()
  const ids: NodeId[] = []
  for (let i = 0; i < count; i++) ids.push(reader.u64())
  return ids
}

// ---- majorities -------------------------------------------------------------------------------------------

export type Tally = 'won' | 'lost' | 'pending'

/** The highest index that a majority of `voters` has. An empty set does not limit the index. */
export function majorityIndex(voters: readonly NodeId[], indexOf: (id: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY
  const descending: number[] = []
  for (const id of voters) insertDescending(descending, indexOf(id))
  const index = descending[voters.length >> 1]
  assert(index !== undefined, 'a majority is not larger than the set')
  return index
}

/** The highest index that can be committed. During a joint change both majorities must have it. */
export function quorumIndex(configuration: Configuration, indexOf: (id: NodeId) => number): number {
  assert(configuration.voters.length > 0, 'a configuration has at least one voter')
  return Math.min(
    majorityIndex(configuration.voters, indexOf),
    majorityIndex(configuration.outgoing, indexOf),
  )
}

/** Whether the nodes for which `holds` is true are a majority of each voter set. */
export function hasQuorum(configuration: Configuration, holds: (id: NodeId) => boolean): boolean {
  return quorumIndex(configuration, (id) => (holds(id) ? 1 : 0)) === 1
}

/** The result of an election. A missing vote is undefined. */
export function tally(configuration: Configuration, voteOf: (id: NodeId) => boolean | undefined): Tally {
  if (hasQuorum(configuration, (id) => voteOf(id) === true)) return 'won'
  if (hasQuorum(configuration, (id) => voteOf(id) !== false)) return 'pending'
  return 'lost'
}

/** Insertion is faster than a general sort for small sets, and allocates nothing. */
function insertDescending(values: number[], value: number): void {
  let slot = values.length
  values.push(value)
  for (; slot > 0 && (values[slot - 1] as number) < value; slot--) values[slot] = values[slot - 1] as number
  values[slot] = value
}
