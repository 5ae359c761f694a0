import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { defaultEpochGroupLimits, defaultGroupLimits, GroupCoordinators } from './index.ts'

const { none, coordinatorNotAvailable, notCoordinator } = errorCodes

/** A coordinator whose saves end when the test says so. */
class Setup {
  readonly saves: string[] = []
  readonly responses: number[] = []
  heartbeatIntervalMs = 0
  /** The interval that an administrator has set. */
  setIntervalMs: number | undefined
  nowMs = 0
  bytesMax = Infinity
  readonly coordinators = new GroupCoordinators({
    saved: new Map(),
    limits: { ...defaultGroupLimits, initialDelayMs: 0 },
    epochLimits: { ...defaultEpochGroupLimits, heartbeatIntervalMsMin: 2, heartbeatIntervalMsMax: 3 },
    epochSettingsOf: () => ({ sessionTimeoutMs: undefined, heartbeatIntervalMs: this.setIntervalMs }),
    shareSettingsOf: () => ({ sessionTimeoutMs: undefined, heartbeatIntervalMs: undefined }),
    topics: new Map([['t', { id: '1'.repeat(32), partitionCount: 10 }]]),
    bytesMax: () => this.bytesMax,
    nowMs: 0,
    nextMemberId: (prefix) => `${prefix}-1`,
    log: () => undefined,
    save: (groupId, state) => this.saves.push(`${state === undefined ? 'delete' : 'save'} ${groupId}`),
  })

  /** Adds a new member in the newer protocol. */
  join(memberId = 'a', groupId = 'g'): void {
    const request = {
      version: 1,
      groupId,
      memberId,
      memberEpoch: 0,
      instanceId: undefined,
      rackId: undefined,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: undefined,
      serverAssignor: undefined,
      topicPartitions: [],
      clientId: 'a',
      clientHost: '::1',
    }
    this.coordinators.heartbeat(request, this.nowMs, ({ errorCode, heartbeatIntervalMs }) => {
      this.responses.push(errorCode)
      this.heartbeatIntervalMs = heartbeatIntervalMs
    })
  }

  leave(): void {
    const group = this.coordinators.epochs.describe('g')
    assert.equal(group?.members.length, 1)
    this.nowMs += defaultEpochGroupLimits.sessionTimeoutMs
    this.coordinators.tick(this.nowMs)
  }

  delete(): void {
    this.coordinators.delete('g', this.nowMs, (errorCode) => this.responses.push(errorCode))
  }

  /** Ends the save that is under way. */
  end(errorCode: number): void {
    this.coordinators.saved('g', errorCode, this.nowMs)
  }

  /** The saves and responses since the last call. */
  take(): { saves: string[]; responses: number[] } {
    return { saves: this.saves.splice(0), responses: this.responses.splice(0) }
  }
}

function emptyGroup(): Setup {
  const setup = new Setup()
  setup.join()
  setup.end(none)
  setup.leave()
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: ['save g', 'save g'], responses: [none] })
  return setup
}

test('a deletion gets its response when it is durable', () => {
  const setup = emptyGroup()
  setup.delete()
  setup.delete()
  assert.deepEqual(setup.take(), { saves: ['delete g'], responses: [] })
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: [], responses: [none, none] })
  setup.delete()
  assert.deepEqual(setup.take(), { saves: [], responses: [errorCodes.groupIdNotFound] })
})

test('a deletion that failed is retried, with growing pauses', () => {
  const setup = emptyGroup()
  const { coordinators } = setup
  setup.delete()
  setup.end(coordinatorNotAvailable)
  assert.deepEqual(setup.take(), { saves: ['delete g'], responses: [coordinatorNotAvailable] })
  const pauses: number[] = []
  while (coordinators.dueMs < Infinity) {
    pauses.push(coordinators.dueMs - setup.nowMs)
    setup.nowMs = coordinators.dueMs
    coordinators.tick(setup.nowMs)
    if (setup.take().saves.length > 0) setup.end(coordinatorNotAvailable)
  }
  assert.deepEqual(pauses, [1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000, 60_000, 60_000])
  // The client may retry its request at any time.
  setup.delete()
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: ['delete g'], responses: [none] })
})

test('a group whose last member left is saved again after a failure', () => {
  const setup = new Setup()
  setup.join()
  setup.end(none)
  setup.leave()
  setup.end(coordinatorNotAvailable)
  assert.deepEqual(setup.take(), { saves: ['save g', 'save g'], responses: [none] })
  setup.nowMs = setup.coordinators.dueMs
  setup.coordinators.tick(setup.nowMs)
  assert.deepEqual(setup.take().saves, ['save g'])
  setup.end(none)
  assert.equal(setup.coordinators.dueMs, Infinity)
})

test('a deletion that is under way when the coordinator ends has a response', () => {
  const setup = emptyGroup()
  setup.delete()
  setup.coordinators.close(notCoordinator)
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: ['delete g'], responses: [notCoordinator] })
})

test('a group without members changes its protocol, and its states are saved in order', () => {
  const setup = emptyGroup()
  const join = {
    version: 3,
    groupId: 'g',
    memberId: '',
    groupInstanceId: undefined,
    clientId: 'b',
    clientHost: '::1',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: emptyBytes }],
    reason: undefined,
  }
  const response = ({ errorCode }: { errorCode: number }): unknown => setup.responses.push(errorCode)
  setup.coordinators.join(join, setup.nowMs, response)
  const member = { groupId: 'g', memberId: 'b-1', generationId: 1, groupInstanceId: undefined }
  const sync = { ...member, protocolType: 'consumer', protocolName: 'range', assignments: [] }
  setup.coordinators.classic.sync(sync, setup.nowMs, response)
  assert.deepEqual(setup.take(), { saves: ['delete g'], responses: [none] })
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: ['save g'], responses: [] })
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: [], responses: [none] })
  setup.join()
  assert.deepEqual(setup.take(), { saves: [], responses: [errorCodes.groupIdNotFound] })
})

test('a response without news waits until the last change is durable', () => {
  const setup = new Setup()
  setup.join()
  setup.join()
  assert.deepEqual(setup.take(), { saves: ['save g'], responses: [] })
  setup.end(coordinatorNotAvailable)
  assert.deepEqual(setup.take(), { saves: [], responses: [coordinatorNotAvailable, coordinatorNotAvailable] })
  setup.join()
  assert.deepEqual(setup.take(), { saves: ['save g'], responses: [] })
  setup.end(none)
  assert.deepEqual(setup.take(), { saves: [], responses: [none] })
})

test('with more members, each one sends fewer heartbeats', () => {
  const setup = new Setup()
  const intervals = ['a', 'b', 'c', 'd'].map((memberId) => {
    setup.join(memberId)
    setup.end(none)
    return setup.heartbeatIntervalMs
  })
  assert.deepEqual(intervals, [2, 2, 3, 3])
  setup.setIntervalMs = 100
  setup.join('a')
  setup.end(none)
  assert.equal(setup.heartbeatIntervalMs, 100)
})

test('while memory is short, groups go on and no further one begins', () => {
  const setup = new Setup()
  // More than the member needs, and less than it needs with its partitions.
  setup.bytesMax = 1_000
  setup.join()
  setup.end(none)
  setup.join('b', 'other')
  setup.join('b')
  setup.end(none)
  assert.deepEqual(setup.take().responses, [none, coordinatorNotAvailable, none])
})

test('empty protocols count against the memory of a group', () => {
  const { coordinators } = new Setup()
  const request = {
    version: 3,
    groupId: 'g',
    memberId: '',
    groupInstanceId: undefined,
    reason: undefined,
    clientId: 'a',
    clientHost: '::1',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: new Array(30_000).fill({ name: '', metadata: emptyBytes }),
  }
  const responses: number[] = []
  coordinators.join(request, 0, ({ errorCode }) => responses.push(errorCode))
  assert.deepEqual(responses, [errorCodes.messageTooLarge])
})
