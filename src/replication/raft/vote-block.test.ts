import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, type NodeId } from '../../base/util/index.ts'
import { createRaft, type RaftNode, type RaftRestore } from './index.ts'

const start = { index: 0, term: 0, chain: 0 }

/** Node 4 of a group with these voters. It lost the end of its log, and nothing is left of the log. */
function createNode(voters: readonly NodeId[], other: Partial<RaftRestore> = {}): RaftNode {
  const configuration = { voters, outgoing: [], learners: [], context: emptyBytes }
  return createRaft(
    {
      id: 4n,
      group: 0,
      electionTicks: 10,
      heartbeatTicks: 1,
      seed: 1,
      appendBytesMax: 1_000,
      inflightMax: 4,
      windowBytesMax: 1_000,
      uncommittedBytesMax: 1_000,
    },
    {
      hardState: { term: 1, vote: 0n, commit: 0 },
      base: start,
      end: start,
      recent: [],
      configurations: [{ index: 0, configuration }],
      applied: 0,
      endBeforeCut: 2,
      ...other,
    },
  )
}

test('a new node that lost its first entries, including the member list, waits for its leader', () => {
  // The node was joining the group, and a crash tore the first entries of its log. They contained the member list.
  const node = createNode([])
  for (let tick = 0; tick < 40; tick++) node.tick()
  const end = { index: 2, term: 1, chain: 1 }
  node.step({ kind: 'voteRequest', from: 1n, to: 4n, term: 2, pre: false, transfer: false, end })
  const { storage, messages } = node.ready()
  const sent = [...messages, ...storage.flatMap(({ sequence }) => node.storageCompleted(sequence))]
  assert.deepEqual(
    sent.map((message) => (message.kind === 'voteResponse' ? message.granted : message.kind)),
    [false],
  )
  node.step({ kind: 'heartbeat', from: 1n, to: 4n, term: 2, commit: 0, round: 1 })
  assert.equal(node.leader, 1n)
})

test('a node with a cut tail ends its campaign when it learns of a more complete log', () => {
  const node = createNode([1n, 2n, 4n])
  const receivePreVoteRequest = (from: NodeId, index: number): void => {
    const end = { index, term: index === 0 ? 0 : 1, chain: index }
    node.step({ kind: 'voteRequest', from, to: 4n, term: 2, pre: true, transfer: false, end })
  }
  receivePreVoteRequest(1n, 0)
  receivePreVoteRequest(2n, 0)
  for (let tick = 0; tick < 20 && node.role === 'follower'; tick++) node.tick()
  assert.equal(node.role, 'pre-candidate', 'it has seen all log ends, and none is more complete than its own')
  receivePreVoteRequest(1n, 1)
  node.step({ kind: 'voteResponse', from: 2n, to: 4n, term: 2, pre: true, granted: true })
  assert.equal(node.role, 'follower')
  assert.equal(node.term, 1, 'it has not started a term')
})

test('a node that dropped its log votes for no less complete one, not even for its own', () => {
  const droppedEnd = { index: 9, term: 1, chain: 9 }
  const node = createNode([1n, 2n, 4n], { endBeforeCut: undefined, droppedEnd })
  for (let tick = 0; tick < 400; tick++) node.tick()
  assert.equal(node.role, 'follower')
  const ask = (term: number, index: number): NodeId => {
    const end = { index, term: 1, chain: index }
    node.step({ kind: 'voteRequest', from: 1n, to: 4n, term, pre: false, transfer: false, end })
    return node.vote
  }
  assert.equal(ask(2, 8), 0n)
  assert.equal(ask(3, 9), 1n)
})
