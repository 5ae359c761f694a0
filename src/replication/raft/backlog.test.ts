// What a follower keeps in memory of its committed entries, also when it receives them faster than it applies them.
import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes } from '../../base/util/index.ts'
import { type Entry, entryKind, type RaftNode } from './contract.ts'
import { createEntry, logStart } from './log.ts'
import { createRaft } from './node.ts'

const [self, leader] = [1n, 2n]
/** With its overhead, an entry takes a tenth of the window. */
const payload = new Uint8Array(904)
const limits = { appendBytesMax: 5_000, inflightMax: 4, windowBytesMax: 10_000, uncommittedBytesMax: 1_000 }

class Follower {
  readonly log: Entry[] = []
  readonly delivered: number[] = []
  readonly raft: RaftNode = createRaft(
    { ...limits, id: self, group: 0, electionTicks: 10, heartbeatTicks: 1, seed: 1 },
    {
      hardState: { term: 1, vote: 0n, commit: 0 },
      base: logStart,
      end: logStart,
      recent: [],
      configurations: [
        {
          index: 0,
          configuration: { voters: [self, leader], outgoing: [], learners: [], context: emptyBytes },
        },
      ],
      applied: 0,
      endBeforeCut: undefined,
    },
  )

  constructor({ count, commit }: { count: number; commit: number }) {
    const { log, raft } = this
    for (let index = 1; index <= count; index++) {
      const previousChain = log.at(-1)?.chain ?? 0
      log.push(createEntry({ group: 0, index, term: 1, kind: entryKind.command, payload, previousChain }))
    }
    raft.step({
      kind: 'appendRequest',
      from: leader,
      to: self,
      term: 1,
      previous: logStart,
      entries: log,
      commit,
    })
    this.carryOut()
  }

  carryOut(): void {
    const { raft, log } = this
    while (raft.hasReady()) {
      const { storage, committed, logReads } = raft.ready()
      for (const { sequence } of storage) raft.storageCompleted(sequence)
      for (const { index } of committed) this.delivered.push(index)
      for (const { to, first, end } of logReads)
        raft.entriesRead({
          to,
          entries: log.slice(first - 1, Math.min(end - 1, first + 4)),
          previous: undefined,
        })
    }
  }

  /** The first entry in memory. Of the one before it, raft still knows the id. */
  get firstInMemory(): number {
    return this.log.findIndex(({ index }) => this.raft.endAt(index) !== undefined) + 2
  }
}

test('at most two batches wait to be applied', () => {
  const follower = new Follower({ count: 100, commit: 100 })
  const after = (applied: number): number => {
    follower.raft.applied(applied)
    follower.carryOut()
    return follower.delivered.length
  }
  assert.deepEqual([after(0), after(9), after(10), after(30)], [20, 20, 30, 50])
})

test('committed entries beyond four windows leave the memory, and are read from disk in order', () => {
  const follower = new Follower({ count: 100, commit: 100 })
  follower.raft.tick()
  assert.equal(follower.firstInMemory, 61)
  for (let i = 0; i < 20; i++) {
    follower.raft.applied(follower.delivered.length)
    follower.carryOut()
    assert.ok(follower.delivered.length - follower.raft.appliedIndex <= 20)
  }
  const all = follower.log.map(({ index }) => index)
  assert.deepEqual(follower.delivered, all)
})

test('entries that are not committed stay in memory', () => {
  const follower = new Follower({ count: 100, commit: 30 })
  follower.raft.tick()
  assert.equal(follower.firstInMemory, 31)
})

test('the lag counts committed entries that have not arrived', () => {
  const { raft } = new Follower({ count: 10, commit: 5_000 })
  raft.applied(10)
  assert.equal(raft.applyLag, 4_990)
})

test('an entry leaves the memory 30 to 60 election timeouts after it was applied, although the window has room', () => {
  const follower = new Follower({ count: 8, commit: 8 })
  const after = (applied: number, elections: number): number => {
    follower.raft.applied(applied)
    for (let i = 0; i < 10 * elections; i++) follower.raft.tick()
    return follower.firstInMemory
  }
  assert.deepEqual([after(4, 59), after(6, 1), after(6, 29), after(6, 1), after(6, 90)], [2, 5, 5, 7, 7])
})
