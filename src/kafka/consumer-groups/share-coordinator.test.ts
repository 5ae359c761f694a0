import assert from 'node:assert/strict'
import test from 'node:test'
import { hexFromBytes } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { EpochHeartbeatResult, ShareHeartbeatRequest, TopicTable } from './epoch-contract.ts'
import { defaultEpochGroupLimits } from './epoch-contract.ts'
import { SaveQueue } from './save-queue.ts'
import { ShareGroupCoordinator } from './share-coordinator.ts'

const topicId = '74'.padEnd(32, '0')

class Setup {
  readonly disk = new Map<string, Uint8Array>()
  topics: TopicTable = new Map([['t', { id: topicId, partitionCount: 2 }]])
  nowMs = 0
  readonly #saves = new SaveQueue((groupId, state) => {
    if (state === undefined) this.disk.delete(groupId)
    else this.disk.set(groupId, state)
    this.#saves.ended(groupId, errorCodes.none, this.nowMs)
  })
  coordinator = this.#create()

  /** Another node becomes the coordinator. */
  restart(): void {
    this.coordinator = this.#create()
  }

  beat(memberId: string, request: Partial<ShareHeartbeatRequest>): EpochHeartbeatResult {
    let response: EpochHeartbeatResult | undefined
    const common = {
      groupId: 'g',
      memberId,
      memberEpoch: 0,
      rackId: undefined,
      subscribedTopicNames: undefined,
    }
    const client = { clientId: 'c', clientHost: '::1' }
    this.coordinator.heartbeat({ ...common, ...client, ...request }, this.nowMs, (result) => {
      response = result
    })
    return response ?? assert.fail('a heartbeat is answered')
  }

  /** How many partitions the member was told, undefined if nothing is new. */
  assigned(response: EpochHeartbeatResult): number | undefined {
    assert.equal(response.errorCode, errorCodes.none, response.errorMessage)
    return response.assignment?.topicPartitions.reduce(
      (count, { partitions }) => count + partitions.length,
      0,
    )
  }

  #create(): ShareGroupCoordinator {
    return new ShareGroupCoordinator({
      saved: new Map(this.disk),
      limits: { ...defaultEpochGroupLimits, membersPerGroupMax: 2 },
      topics: this.topics,
      settingsOf: () => ({ sessionTimeoutMs: 10_000, heartbeatIntervalMs: undefined }),
      nowMs: this.nowMs,
      saves: this.#saves,
    })
  }
}

test('every member gets all partitions, and learns of new ones', () => {
  const setup = new Setup()
  assert.equal(setup.assigned(setup.beat('a', { subscribedTopicNames: ['t'] })), 2)
  assert.equal(setup.assigned(setup.beat('b', { subscribedTopicNames: ['t'] })), 2)
  assert.equal(setup.assigned(setup.beat('a', { memberEpoch: 1 })), undefined, 'nothing is new')
  setup.coordinator.setTopics(new Map([['t', { id: topicId, partitionCount: 3 }]]))
  const response = setup.beat('a', { memberEpoch: 1 })
  assert.equal(setup.assigned(response), 3)
  assert.equal(setup.assigned(setup.beat('a', { memberEpoch: 1 })), 3, 'the answer was lost')
  assert.equal(setup.assigned(setup.beat('a', { memberEpoch: response.memberEpoch })), undefined)
  assert.equal(setup.beat('c', { subscribedTopicNames: ['t'] }).errorCode, errorCodes.groupMaxSizeReached)
})

test('a new coordinator knows the members, and removes silent ones', () => {
  const setup = new Setup()
  setup.beat('a', { subscribedTopicNames: ['t'] })
  setup.beat('b', { subscribedTopicNames: ['t'] })
  setup.nowMs = 9_000
  setup.restart()
  assert.equal(setup.assigned(setup.beat('a', { memberEpoch: 1 })), 2)
  setup.nowMs = 18_999
  setup.beat('a', { memberEpoch: 1 })
  setup.coordinator.tick(setup.nowMs)
  assert.equal(setup.coordinator.describe('g')?.members.length, 2, 'everyone has the full time again')
  setup.nowMs = 19_000
  setup.coordinator.tick(setup.nowMs)
  assert.deepEqual(
    setup.coordinator.describe('g')?.members.map(({ memberId }) => memberId),
    ['a'],
  )
  assert.equal(setup.beat('b', { memberEpoch: 2 }).errorCode, errorCodes.unknownMemberId)
  assert.equal(setup.coordinator.delete('g'), errorCodes.nonEmptyGroup)
  setup.beat('a', { memberEpoch: -1 })
  setup.restart()
  assert.deepEqual(setup.coordinator.list(), [{ groupId: 'g', protocolType: 'share', groupState: 'Empty' }])
  assert.equal(setup.coordinator.delete('g'), errorCodes.none)
  assert.equal(setup.disk.size, 0)
})

test('a share group is saved in version 3', () => {
  const setup = new Setup()
  setup.beat('a', { subscribedTopicNames: ['t'], rackId: 'r' })
  const expected = '03 01 01 0161 0172 0163 033a3a31 01 0174 01 00'
  assert.equal(hexFromBytes(setup.disk.get('g') ?? new Uint8Array()), expected.replaceAll(' ', ''))
})
