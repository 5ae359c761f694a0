/** What a node does when it learns that the assumptions of Raft were broken: its disk is an old copy, or a majority is gone. */
import { assert, type NodeId, noNode } from '../../base/util/index.ts'
import { encodeConfiguration, nextConfiguration } from './configuration.ts'
import { entryKind, type LostEnd } from './contract.ts'
import type { Core } from './core.ts'
import { becomeFollower } from './election.ts'
import { createEntry } from './log.ts'

/** The lost end of an old copy, which does not even know the term of what it has lost. */
const unknownEnd: LostEnd = { term: Number.MAX_SAFE_INTEGER, index: Number.MAX_SAFE_INTEGER }

export function forget(core: Core): void {
  core.lostEnd = unknownEnd
  if (core.role !== 'follower')
    becomeFollower(core, { term: core.term, leader: noNode }, 'has an old copy of its disk')
}

export function boundLoss(core: Core, end: LostEnd): void {
  if (core.lostEnd?.term === unknownEnd.term) core.lostEnd = end
}

/** Implements `RaftNode.force`. The new entry makes this log the most complete one, so this node wins the next election. */
export function force(core: Core, voters: readonly NodeId[], term: number): void {
  assert(term > core.term && voters.includes(core.id), 'a node forces a later term, in which it votes')
  becomeFollower(core, { term, leader: noNode }, 'has lost the majority of its group for good')
  const { context } = core.configurations.current
  const none = { voters: [], outgoing: [], learners: [], context }
  const configuration = nextConfiguration(none, { voters, learners: [], context })
  const { index, chain: previousChain } = core.log.end()
  const content = { kind: entryKind.configuration, payload: encodeConfiguration(configuration) }
  core.log.append(
    createEntry({ ...content, group: core.options.group, index: index + 1, term, previousChain }),
  )
  core.configurations.append(index + 1, configuration, core.commitIndex)
  core.lostEnd = undefined
}
