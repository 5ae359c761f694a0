import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes } from '../../base/util/index.ts'
import { createEntry, createRaft, type Entry, entryKind, type Message, type RaftNode } from './index.ts'

const start = { index: 0, term: 0, chain: 0 }
const fromLeader = { from: 1n, to: 3n, term: 1 }
const entries: Entry[] = []
for (const index of [1, 2]) {
  const previousChain = entries.at(-1)?.chain ?? 0
  entries.push(
    createEntry({ group: 0, index, term: 1, kind: entryKind.noop, payload: emptyBytes, previousChain }),
  )
}

/** Node 3 of three. Its log is empty, and ended at `index` of term 1 at most. */
function createNode(index: number): RaftNode {
  const configuration = { voters: [1n, 2n, 3n], outgoing: [], learners: [], context: emptyBytes }
  const sizes = { appendBytesMax: 1_000, inflightMax: 4, windowBytesMax: 1_000, uncommittedBytesMax: 1_000 }
  return createRaft(
    { id: 3n, group: 0, electionTicks: 10, heartbeatTicks: 1, seed: 1, ...sizes },
    {
      hardState: { term: 1, vote: 1n, commit: 0 },
      base: start,
      end: start,
      recent: [],
      configurations: [{ index: 0, configuration }],
      applied: 0,
      endBeforeCut: undefined,
      lostEnd: { term: 1, index },
    },
  )
}

/** Completes the writes of the node, and returns its messages. */
function drain(node: RaftNode): Message[] {
  const { storage, messages } = node.ready()
  return [...messages, ...storage.flatMap(({ sequence }) => node.storageCompleted(sequence))]
}

test('a node that lost entries never campaigns, and votes only for a log that has them', () => {
  const node = createNode(2)
  for (let tick = 0; tick < 1_000; tick++) node.tick()
  assert.deepEqual([node.role, drain(node)], ['follower', []])
  const voteFor = (term: number, index: number): bigint => {
    const end = { index, term: 1, chain: index }
    node.step({ kind: 'voteRequest', from: 2n, to: 3n, term, pre: false, transfer: false, end })
    return node.vote
  }
  assert.deepEqual([voteFor(2, 1), voteFor(3, 2)], [0n, 2n])
})

test('the restriction ends when the entries are durable again', () => {
  const node = createNode(2)
  node.step({ kind: 'appendRequest', ...fromLeader, previous: start, entries, commit: 2 })
  assert.equal(node.hasLostEntries, true)
  drain(node)
  assert.equal(node.hasLostEntries, false)
})

test('a node that knows only the term of its old end asks a quiet leader for the end of its log', () => {
  const node = createNode(Number.MAX_SAFE_INTEGER)
  node.step({ kind: 'appendRequest', ...fromLeader, previous: start, entries, commit: 2 })
  drain(node)
  const asks = (round: number): boolean => {
    node.step({ kind: 'heartbeat', ...fromLeader, commit: 2, round })
    return drain(node).some((message) => message.kind === 'appendResponse' && message.forget)
  }
  assert.deepEqual([asks(1), asks(2), node.hasLostEntries], [false, true, true])
  const previous = node.endAt(2) ?? start
  node.step({ kind: 'appendRequest', ...fromLeader, previous, entries: [], commit: 2 })
  assert.deepEqual([node.hasLostEntries, asks(3)], [false, false])
})
