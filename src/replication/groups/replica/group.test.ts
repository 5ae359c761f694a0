// One group whose turns, clock and two peers are controlled by the test.
import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import {
  bytesFromLatin1,
  emptyBytes,
  isQuorateError,
  type NodeId,
  present,
  SeededRandom,
} from '../../../base/util/index.ts'
import {
  type Applied,
  type ConsistentCore,
  createConsistentCore,
  encodeCommand,
  everyKey,
  plainRange,
  type WriteCommand,
} from '../../../etcd/mvcc/index.ts'
import { createSimulatedDisk } from '../../../testing/simulator/index.ts'
import { createMemoryBackend, createStore } from '../../tables/index.ts'
import { openSnapshotStore, openWriteAheadLog, type SnapshotStore } from '../../wal/index.ts'
import type { CallOptions, Proposed } from '../contract/contract.ts'
import { defaultGroupLimits, type GroupLimits } from '../contract/options.ts'
import { GroupHost } from '../host/group-host.ts'
import { encodeMemberList, type MemberList } from '../membership/members.ts'
import { encodeChangeResponse } from '../membership/membership.ts'
import { recoverGroup } from '../recovery/recovery.ts'
import type { PeerMessage } from '../wire/peer-codec.ts'
import { ReplicatedGroup } from './group.ts'

const self: NodeId = 1n
const peers: readonly NodeId[] = [2n, 3n]
const voters = [self, ...peers]
const memberList: MemberList = {
  members: voters.map((id) => ({
    id,
    directoryId: id,
    name: `n${id}`,
    peerUrls: [`http://n${id}:2380`],
    clientUrls: [],
    isLearner: false,
    promoteWhenReady: false,
    commandVersion: 1,
  })),
  leaving: [],
  removed: [],
  clusterVersion: 1,
}

class ManualTime implements Time {
  nowMs = 1_000
  #turns: (() => void)[] = []
  #timers: { atMs: number; callback: () => void }[] = []

  monotonicMs(): number {
    return this.nowMs
  }

  wallMs(): number {
    return this.nowMs
  }

  yieldTurn(): Promise<void> {
    return new Promise((resolve) => {
      this.#turns.push(resolve)
    })
  }

  yieldBulkTurn(): Promise<void> {
    return this.yieldTurn()
  }

  startTimer(delayMs: number, callback: () => void): { cancel(): void } {
    const timer = { atMs: this.nowMs + delayMs, callback }
    this.#timers.push(timer)
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer)
      },
    }
  }

  /** Calls the timers that are due. Turns wait for `settle`. */
  advance(ms: number): void {
    this.nowMs += ms
    const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs)
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs)
    for (const { callback } of due) callback()
  }

  /** Runs turns until none is requested. */
  async settle(): Promise<void> {
    for (let idle = 0; idle < 3;) {
      const turns = this.#turns.splice(0)
      for (const turn of turns) turn()
      idle = turns.length > 0 ? 0 : idle + 1
      await new Promise<void>((resolve) => {
        setImmediate(resolve)
      })
    }
  }
}

interface Fixture {
  readonly group: ReplicatedGroup<Applied>
  readonly core: ConsistentCore
  readonly time: ManualTime
  readonly failures: unknown[]
  readonly snapshots: SnapshotStore
  /** Messages to the peers that the test has not handled yet. */
  readonly sent: { to: NodeId; message: PeerMessage }[]
  /** Changes of the mark for a lost state. */
  readonly marks: string[]
}

async function openGroup(
  change: Partial<GroupLimits> = {},
  incarnation = { high: 1, low: 2 },
): Promise<Fixture> {
  const time = new ManualTime()
  const disk = createSimulatedDisk({ random: new SeededRandom(1) })
  const common = { disk, time, logger: silentLogger, clusterId: 7n }
  const limits = { ...defaultGroupLimits, ...change }
  const log = await openWriteAheadLog({
    ...common,
    directory: '/wal',
    nodeId: self,
    segmentBytesMax: 65_536,
    entryBytesMax: limits.commandBytesMax + 1_024,
  })
  const snapshots = await openSnapshotStore({ ...common, directory: '/snapshots', group: 0 })
  const backend = createMemoryBackend({
    random: new SeededRandom(1),
    schedule: async (finish) => finish(),
  })
  let core: ConsistentCore | undefined
  const { machine, restore, applied } = await recoverGroup({
    group: 0,
    log,
    snapshots,
    backend,
    isStored: true,
    logger: silentLogger,
    limits,
    isStateLost: false,
    discarded: undefined,
    bootstrap: { voters, outgoing: [], learners: [], context: encodeMemberList(memberList) },
    machine: undefined,
    createMachine: () => {
      core = createConsistentCore({ store: createStore(backend) })
      return core
    },
  })
  assert.ok(core)
  const failures: unknown[] = []
  const sent: Fixture['sent'] = []
  const marks: string[] = []
  const group = new ReplicatedGroup<Applied>({
    group: 0,
    clusterId: 7n,
    nodeId: self,
    incarnation,
    nodes: () => [],
    removed: () => [],
    seed: 1,
    time,
    logger: silentLogger,
    limits,
    host: new GroupHost({ time, logger: silentLogger, ...limits }),
    peers: {
      send: (to, _group, message) => {
        sent.push({ to, message })
        return true
      },
      hasChannel: () => true,
    },
    clusterVersion: () => 1,
    log,
    snapshots,
    backend,
    files: undefined,
    machine,
    restore,
    isForced: false,
    applied,
    placement: () => undefined,
    preferredLeader: () => undefined,
    isStateLost: false,
    markStateLost: async () => {
      marks.push('lost')
    },
    clearStateLost: async () => {
      marks.push('cleared')
    },
    membersChanged: () => undefined,
    ended: (error) => failures.push(error),
  })
  group.start()
  return { group, core, time, failures, snapshots, sent, marks }
}

/** The peers agree to every message, until no new messages are sent. */
async function agree({ group, time, sent }: Fixture, which: readonly NodeId[] = peers): Promise<void> {
  await time.settle()
  for (let messages = sent.splice(0); messages.length > 0; messages = sent.splice(0)) {
    for (const { to, message } of messages) {
      const response = which.includes(to) ? agreement(to, message) : undefined
      if (response !== undefined) group.receive(to, response)
    }
    await time.settle()
  }
}

function agreement(from: NodeId, message: PeerMessage): PeerMessage | undefined {
  const to = self
  switch (message.kind) {
    case 'voteRequest': {
      const { pre, term } = message
      return { kind: 'voteResponse', from, to, term, pre, granted: true }
    }
    case 'appendRequest': {
      const { term, previous, entries } = message
      const index = previous.index + entries.length
      return { kind: 'appendResponse', from, to, term, accepted: true, index, hint: previous, forget: false }
    }
    case 'heartbeat':
      return { ...message, kind: 'heartbeatResponse', from, to }
    default:
      return undefined
  }
}

/** Runs ticks. The peers agree to every message. */
async function pass(fixture: Fixture, ticks: number): Promise<void> {
  for (let tick = 0; tick < ticks; tick++) {
    fixture.time.advance(defaultGroupLimits.tickMs)
    await agree(fixture)
  }
}

async function openLeader(change: Partial<GroupLimits> = {}): Promise<Fixture> {
  const fixture = await openGroup(change)
  await pass(fixture, 3 * defaultGroupLimits.electionTicks)
  assert.ok(fixture.group.isSettledLeader)
  return fixture
}

function propose(
  { group }: Fixture,
  write: WriteCommand,
  options: CallOptions = { timeoutMs: 5_000 },
): Promise<Proposed<Applied>> {
  return group.propose(encodeCommand({ session: undefined, write }), options)
}

function put(key: string): WriteCommand {
  return {
    kind: 'put',
    key: bytesFromLatin1(key),
    value: emptyBytes,
    lease: 0n,
    previous: false,
    ignoreValue: false,
    ignoreLease: false,
  }
}

test('a command that expires before it is proposed is rejected, and the leader continues', async () => {
  const fixture = await openLeader()
  const { time, group, failures } = fixture
  const late = propose(fixture, put('late'), { timeoutMs: 1 })
  time.advance(defaultGroupLimits.tickMs)
  await Promise.all([
    assert.rejects(late, (error) => isQuorateError(error, 'leader-wait-timeout')),
    agree(fixture),
  ])
  const next = propose(fixture, put('next'))
  await agree(fixture)
  assert.equal((await next).result.revision, 2)
  assert.deepEqual(failures, [])
  assert.ok(group.isSettledLeader)
  assert.ok(!group.isUpToDate, 'one of three voters needs a quorum round for each read')
})

test('when this node stops, the outcome of a running member change or leadership transfer is unknown', async () => {
  for (const begin of ['change', 'transfer'] as const) {
    const fixture = await openLeader()
    const { group, sent, time } = fixture
    const options = { timeoutMs: 5_000 }
    const begun: Promise<unknown> =
      begin === 'change'
        ? group.addMember(['http://n4:2380'], true, options)
        : group.transferLeadership(2n, options)
    await time.settle()
    const kind = begin === 'change' ? 'appendRequest' : 'timeoutNow'
    assert.ok(sent.some(({ message }) => message.kind === kind))
    group.fail(new Error('the test ends it'))
    await assert.rejects(begun, (error) => isQuorateError(error, 'outcome-unknown'))
  }
})

test('a leader whose state differs from the majority stops serving and hands over', async () => {
  const fixture = await openLeader()
  const { group, core, sent, time, marks } = fixture
  const range = (): unknown => core.range(plainRange(everyKey)).next()
  const responses = Promise.all(Array.from({ length: 1_100 }, (_, i) => propose(fixture, put(`${i}`))))
  await agree(fixture)
  await responses
  assert.doesNotThrow(range)
  for (const peer of peers) group.receive(peer, { kind: 'digest', index: 1_024, digest: 1 })
  await time.settle()
  assert.deepEqual(marks, ['lost'], 'the loss is marked')
  assert.equal(group.isSettledLeader, false)
  assert.throws(range, (error) => isQuorateError(error, 'leader-changed'))
  for (const call of [propose(fixture, put('more')), group.readBarrier({ timeoutMs: 1_000 })]) {
    await assert.rejects(call, (error) => isQuorateError(error, 'no-leader'))
  }
  assert.ok(sent.some(({ message }) => message.kind === 'timeoutNow'))
  assert.match(group.status().problems.join(), /^CORRUPT/)
  assert.deepEqual(fixture.failures, [])
})

test('a message that was sent before a connection ended does not show that the leader is alive', async () => {
  const { group, time, sent } = await openGroup()
  const heartbeat = { kind: 'heartbeat', term: 3, commit: 0, round: 1 } as const
  const end = { index: 0, term: 0, chain: 0 }
  const request = { kind: 'voteRequest', term: 4, pre: true, transfer: false, end } as const
  const ask = async (): Promise<PeerMessage[]> => {
    await time.settle()
    sent.splice(0)
    group.receive(3n, { ...request, from: 3n, to: self })
    await time.settle()
    return sent.splice(0).map(({ message }) => message)
  }
  group.receive(2n, { ...heartbeat, from: 2n, to: self })
  assert.deepEqual(await ask(), [])
  group.receive(2n, { ...heartbeat, from: 2n, to: self })
  group.peerDisconnected(2n)
  assert.equal(group.leader, 2n)
  const [response] = await ask()
  assert.ok(response?.kind === 'voteResponse' && response.granted)
  group.receive(2n, { ...heartbeat, from: 2n, to: self })
  group.peerDown(2n)
  await time.settle()
  assert.deepEqual(
    sent.flatMap(({ to, message }) => (message.kind === 'voteRequest' ? [to] : [])),
    peers,
  )
})

test('a new leader starts the lease deadlines only when its log is applied', async () => {
  // The store takes one command at a time, so one is applied per tick.
  const fixture = await openLeader({ pendingOperationsMax: 1 })
  const { group, core, time } = fixture
  const checkpoint = (remainingSeconds: number): WriteCommand => ({
    kind: 'leaseCheckpoint',
    leases: [{ id: 7n, remainingSeconds }],
  })
  const puts = Array.from({ length: 60 }, (_, i) => put(`k${i}`))
  const begin = (writes: WriteCommand[]): Promise<unknown> =>
    Promise.allSettled(writes.map((write) => propose(fixture, write, { timeoutMs: 60_000 })))
  const granted = begin([{ kind: 'leaseGrant', id: 7n, ttlSeconds: 1_000 }])
  await pass(fixture, 3)
  const rest = begin([checkpoint(10), ...puts, checkpoint(0)])
  await pass(fixture, 3)
  assert.ok((core.lease(7n, time.nowMs)?.remainingSeconds ?? 0) > 900)
  group.receive(2n, leaderHeartbeat(group.term + 1))
  await time.settle()
  assert.equal(group.leader, 2n)
  for (let tick = 0; tick < 40 && !group.isSettledLeader; tick++) await pass(fixture, 1)
  await pass(fixture, 2)
  assert.ok(group.isSettledLeader)
  assert.ok(core.appliedIndex < group.status().commitIndex)
  await assert.rejects((async () => core.renewLease(7n, time.nowMs))(), (error) =>
    isQuorateError(error, 'not-leader'),
  )
  await pass(fixture, 80)
  assert.equal(core.appliedIndex, group.status().commitIndex)
  assert.ok((core.lease(7n, time.nowMs)?.remainingSeconds ?? 0) > 900)
  await Promise.all([granted, rest])
})

test('after a pause, a lease is not renewed before a revoke in the log is applied', async () => {
  const fixture = await openLeader()
  const { group, core, time, sent } = fixture
  const granted = propose(fixture, { kind: 'leaseGrant', id: 7n, ttlSeconds: 2 })
  await agree(fixture)
  await granted
  await pass(fixture, 20)
  // The leader sends the revoke, and the peers have not received it yet.
  time.advance(defaultGroupLimits.tickMs)
  await time.settle()
  const withheld = sent.splice(0)
  assert.ok(withheld.some(({ message }) => message.kind === 'appendRequest' && message.entries.length > 0))
  const answerHeartbeats = async (): Promise<void> => {
    await time.settle()
    for (const { to, message } of sent.splice(0)) {
      const response = message.kind === 'heartbeat' ? agreement(to, message) : undefined
      if (response !== undefined) group.receive(to, response)
    }
    await time.settle()
  }
  time.advance(2 * defaultGroupLimits.electionTicks * defaultGroupLimits.tickMs)
  for (let tick = 0; tick < 5; tick++) {
    time.advance(defaultGroupLimits.tickMs)
    await answerHeartbeats()
  }
  assert.ok(group.isSettledLeader)
  assert.throws(
    () => core.renewLease(7n, time.nowMs),
    (error) => isQuorateError(error, 'leader-changed', 'not-leader'),
  )
  await pass(fixture, 2)
  assert.equal(core.lease(7n, time.nowMs), undefined)
})

test('each stall of the leader adds its own length to a lease, and no more', async () => {
  const fixture = await openLeader()
  const { core, time } = fixture
  const granted = propose(fixture, { kind: 'leaseGrant', id: 7n, ttlSeconds: 2 })
  await agree(fixture)
  await granted
  await pass(fixture, 2)
  // The lease has 19 ticks left. Each round uses six, one of them the late one.
  for (let round = 0; round < 3; round++) {
    time.advance(5_000)
    await time.settle()
    await pass(fixture, 5)
  }
  assert.notEqual(core.lease(7n, time.nowMs), undefined)
  await pass(fixture, 3)
  assert.equal(core.lease(7n, time.nowMs), undefined)
})

test('a snapshot contains the configuration of its state, and the index of that configuration', async () => {
  const fixture = await openLeader({ snapshotCount: 5, snapshotLogBytesMin: 0 })
  const { group, snapshots } = fixture
  const added = group.addMember(['http://n4:2380'], true, { timeoutMs: 5_000 })
  await agree(fixture)
  const { id } = (await added).added
  const { configurationIndex } = group.status()
  assert.ok(configurationIndex > 0)
  for (let i = 0; snapshots.list().length === 0 && i < 50; i++) {
    const written = propose(fixture, put(`k${i}`))
    await agree(fixture)
    await written
    await pass(fixture, 1)
  }
  const { mark } = present(snapshots.list()[0], 'a snapshot was written')
  assert.ok(mark.end.index > configurationIndex)
  assert.equal(mark.configurationIndex, configurationIndex)
  assert.deepEqual(mark.configuration.learners, [id])
})

test('refusals and responses for an earlier run of the process are ignored', async () => {
  const lastRun = await openGroup({}, { high: 1, low: 4_000 })
  const thisRun = await openGroup({}, { high: 2, low: 8_000 })
  const asked: PeerMessage[][] = []
  const settled: string[] = []
  for (const fixture of [lastRun, thisRun]) {
    const { group, sent, time } = fixture
    group.receive(2n, leaderHeartbeat(1))
    await time.settle()
    const note = (what: string) => () => settled.push(what)
    propose(fixture, put('k')).then(note('put'), note('put'))
    group.askLeader(emptyBytes, { timeoutMs: 5_000 }).then(note('rpc'), note('rpc'))
    await time.settle()
    asked.push(sent.map(({ message }) => message))
  }
  for (const message of asked[0] ?? []) {
    const late = lateResponse(message)
    if (late !== undefined) thisRun.group.receive(2n, late)
  }
  await thisRun.time.settle()
  assert.deepEqual(settled, [])
  for (const message of asked[1] ?? []) {
    const response = lateResponse(message)
    if (response !== undefined) thisRun.group.receive(2n, response)
  }
  await thisRun.time.settle()
  assert.deepEqual(settled.sort(), ['put', 'rpc'])
})

function leaderHeartbeat(term: number): PeerMessage {
  return { kind: 'heartbeat', from: 2n, to: self, term, commit: 0, round: 1 }
}

function lateResponse(message: PeerMessage): PeerMessage | undefined {
  if (message.kind === 'forwardInTerm') {
    const sequences = message.commands.map(({ sequence }) => sequence)
    return { kind: 'forwardRefused', code: 'overloaded', sequences }
  }
  if (message.kind !== 'rpcRequest') return undefined
  return { kind: 'rpcResponse', id: message.id, code: undefined, text: '', bytes: emptyBytes }
}

test('a write during an election waits for the next leader or its deadline', async () => {
  const fixture = await openGroup()
  const { group, time, sent } = fixture
  const early = propose(fixture, put('early'), { timeoutMs: 100 })
  const late = propose(fixture, put('late'), { timeoutMs: 60_000 })
  time.advance(100)
  await Promise.all([assert.rejects(early, isLeaderWait), time.settle()])
  assert.ok(sent.every(({ message }) => message.kind !== 'forwardInTerm'))
  await pass(fixture, 3 * defaultGroupLimits.electionTicks)
  assert.ok(group.isSettledLeader)
  assert.equal((await late).result.revision, 2)
})

test('a command for one leadership does not go to the next leader', async () => {
  const fixture = await openLeader()
  const { group, time, sent } = fixture
  const command = encodeCommand({ session: undefined, write: put('fenced') })
  const proposed = group.propose(command, { timeoutMs: 5_000, leaderTerm: group.term })
  const refused = assert.rejects(proposed, (error) => isQuorateError(error, 'not-leader'))
  group.receive(2n, leaderHeartbeat(group.term + 1))
  await time.settle()
  assert.ok(sent.every(({ message }) => message.kind !== 'forwardInTerm'))
  await refused
})

function isLeaderWait(error: unknown): boolean {
  return isQuorateError(error, 'leader-wait-timeout')
}

test('a leader accepts a forwarded command only in the term in which it was sent', async () => {
  const fixture = await openLeader()
  const { group, time, sent } = fixture
  const command = encodeCommand({ session: undefined, write: put('k') })
  for (const late of [1, 0]) {
    sent.splice(0)
    const term = group.term - late
    group.receive(2n, {
      kind: 'forwardInTerm',
      term,
      high: 9,
      low: 9,
      commands: [{ sequence: 5, command }],
    })
    await time.settle()
    const refusals = sent.flatMap(({ message }) => (message.kind === 'forwardRefused' ? [message] : []))
    const expected = { kind: 'forwardRefused', code: 'no-leader', sequences: [5] }
    assert.deepEqual(refusals, late === 1 ? [expected] : [])
  }
})

test('an RPC of an API is retried with backoff, and a member change is sent once', async () => {
  const { group, time, sent } = await openGroup({ tickMs: 100, electionTicks: 10 })
  const settled: string[] = []
  const note = (text: string) => () => settled.push(text)
  group.receive(2n, leaderHeartbeat(1))
  await time.settle()
  group.askLeader(emptyBytes, { timeoutMs: 5_000 }).then(note('answered'), note('refused'))
  group.removeMember(3n, { timeoutMs: 5_000 }).then(note('removed'), note('not removed'))
  const asked: { audience: string; ms: number }[] = []
  const ids = new Set<number>()
  const startMs = time.nowMs
  for (let tick = 0; tick < 45; tick++) {
    for (const { message } of sent.splice(0)) {
      if (message.kind !== 'rpcRequest') continue
      asked.push({ audience: message.audience, ms: time.nowMs - startMs })
      if (message.audience === 'api') ids.add(message.id)
    }
    group.receive(2n, leaderHeartbeat(1))
    time.advance(100)
    await time.settle()
  }
  assert.deepEqual(asked, [
    { audience: 'api', ms: 0 },
    { audience: 'node', ms: 0 },
    { audience: 'api', ms: 500 },
    { audience: 'api', ms: 1_500 },
    { audience: 'api', ms: 3_500 },
  ])
  const [id, ...others] = ids
  assert.deepEqual(others, [], 'all repetitions have the same id, so the first answer counts')
  group.receive(2n, { kind: 'rpcResponse', id: id ?? 0, code: undefined, text: '', bytes: emptyBytes })
  await time.settle()
  assert.deepEqual(settled, ['answered'])
})

test('a member change waits until the previous one is committed', async () => {
  const fixture = await openLeader()
  const { group, time, sent } = fixture
  const options = { timeoutMs: 60_000 }
  const removed = group.removeMember(3n, options)
  await time.settle()
  const withheld = sent.splice(0)
  const again = group.removeMember(3n, options).then(
    () => 'removed',
    (error: unknown) => (isQuorateError(error) ? error.code : 'failed'),
  )
  await time.settle()
  const early = await Promise.race([again, Promise.resolve('waits')])
  assert.equal(early, 'waits')
  for (const { to, message } of withheld) {
    const response = agreement(to, message)
    if (response !== undefined) group.receive(to, response)
  }
  await agree(fixture)
  await removed
  await pass(fixture, 2)
  assert.equal(await again, 'member-not-found')
})

test('a follower that has not applied the addition of a member does not take its removal for complete', async () => {
  const { group, time, sent } = await openGroup()
  group.receive(2n, leaderHeartbeat(1))
  await time.settle()
  const removed = group.removeMember(4n, { timeoutMs: 5_000 })
  await time.settle()
  const request = sent.find(({ message }) => message.kind === 'rpcRequest')?.message
  assert.ok(request?.kind === 'rpcRequest')
  const bytes = encodeChangeResponse(7)
  group.receive(2n, { kind: 'rpcResponse', id: request.id, code: undefined, text: '', bytes })
  await time.settle()
  assert.equal(await Promise.race([removed, Promise.resolve('waits')]), 'waits')
})

test('a member that is added again under its old address gets a new id', async () => {
  const fixture = await openLeader()
  const options = { timeoutMs: 60_000 }
  const addAndRemove = async (): Promise<NodeId> => {
    const adding = fixture.group.addMember(['http://n4:2380'], true, options)
    const [{ added }] = await Promise.all([adding, pass(fixture, 2)])
    await Promise.all([fixture.group.removeMember(added.id, options), pass(fixture, 2)])
    return added.id
  }
  assert.notEqual(await addAndRemove(), await addAndRemove())
})

/** The next command blocks the event loop for `ms` while it is applied. */
function slowDownNextApply({ core, time }: Fixture, ms: number): void {
  const apply = core.applyInSteps.bind(core)
  core.applyInSteps = (entry) => {
    core.applyInSteps = apply
    time.nowMs += ms
    return apply(entry)
  }
}

/** Runs ticks. No peer answers. */
async function passInSilence({ time }: Fixture, ticks: number): Promise<void> {
  for (let tick = 0; tick < ticks; tick++) {
    time.advance(defaultGroupLimits.tickMs)
    await time.settle()
  }
}

async function applyHeavyEntry(fixture: Fixture, ms: number): Promise<void> {
  slowDownNextApply(fixture, ms)
  const written = propose(fixture, put('heavy'))
  await agree(fixture)
  await written
}

test('after a heavy entry, a leader waits for slower followers, but not forever', async () => {
  const fixture = await openLeader()
  await applyHeavyEntry(fixture, 2_000)
  await passInSilence(fixture, 60)
  assert.ok(fixture.group.isSettledLeader)
  await passInSilence(fixture, 12)
  assert.ok(!fixture.group.isSettledLeader)
})

test('after a heavy entry, a follower waits for a slower leader, but not forever', async () => {
  const fixture = await openLeader()
  const { group, time } = fixture
  // The entry is in the log of this node, and another leader commits it.
  slowDownNextApply(fixture, 2_000)
  propose(fixture, put('heavy')).catch(() => undefined)
  await time.settle()
  const { lastIndex, term } = group.raftView
  const previous = present(group.raftView.endAt(lastIndex), 'the log has its last entry')
  const header = { from: 2n, to: self, term: term + 1 }
  group.receive(2n, { kind: 'appendRequest', ...header, previous, entries: [], commit: lastIndex })
  await time.settle()
  assert.equal(fixture.core.appliedIndex, lastIndex)
  await passInSilence(fixture, 60)
  assert.equal(group.leader, 2n)
  await passInSilence(fixture, 21)
  assert.notEqual(group.leader, 2n)
})

test('a lease whose time ends during heavy entries can be renewed after them, and expires otherwise', async () => {
  const fixture = await openLeader()
  const { core, time } = fixture
  for (const id of [7n, 8n]) void propose(fixture, { kind: 'leaseGrant', id, ttlSeconds: 2 })
  await pass(fixture, 2)
  for (let i = 0; i < 4; i++) {
    await applyHeavyEntry(fixture, 700)
    await pass(fixture, 1)
  }
  await pass(fixture, 10)
  assert.equal(core.renewLease(7n, time.nowMs), 2)
  await pass(fixture, 13)
  assert.notEqual(core.lease(7n, time.nowMs), undefined)
  assert.equal(core.lease(8n, time.nowMs), undefined)
})

test('heavy entries without an end delay the expiry of a lease by at most ten election timeouts', async () => {
  const fixture = await openLeader()
  void propose(fixture, { kind: 'leaseGrant', id: 7n, ttlSeconds: 2 })
  await pass(fixture, 2)
  for (let i = 0; i < 16; i++) {
    await applyHeavyEntry(fixture, 700)
    await pass(fixture, 1)
  }
  assert.equal(fixture.core.lease(7n, fixture.time.nowMs), undefined)
})
