// Scripts of members whose partitions the server assigns. Each file tests the statement in its name.
import assert from 'node:assert/strict'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { errorCodes } from '../codec/index.ts'
import { EpochGroupCoordinator } from './epoch-coordinator.ts'
import {
  defaultEpochGroupLimits,
  type EpochHeartbeatResult,
  type TopicPartitions,
  type TopicTable,
} from './index.ts'
import { SaveQueue } from './save-queue.ts'

runTestdata('src/kafka/consumer-groups/testdata/epoch', createHandler)

/** The state of a client. */
interface Client {
  readonly memberId: string
  epoch: number
  /** The partitions that it uses. */
  owned: readonly TopicPartitions[]
  /** The partitions that the server has assigned to it. */
  assigned: readonly TopicPartitions[]
}

const limits = { ...defaultEpochGroupLimits, groupsMax: 2, membersPerGroupMax: 3, bytesPerGroupMax: 3000 }

function createHandler(): CaseHandler {
  const clients = new Map<string, Client>()
  const disk = new Map<string, Uint8Array>()
  let topics: TopicTable = new Map()
  let output: string[] = []
  let nowMs = 0
  let sessionTimeoutMs: number | undefined
  /** Undefined: each save is durable at once. */
  let unsaved: { groupId: string; state: Uint8Array | undefined }[] | undefined

  const finishSave = (groupId: string, state: Uint8Array | undefined, errorCode: number): void => {
    if (errorCode === 0 && state === undefined) disk.delete(groupId)
    else if (errorCode === 0 && state !== undefined) disk.set(groupId, state)
    saves.ended(groupId, errorCode, nowMs)
  }
  const saves = new SaveQueue((groupId, state) => {
    if (unsaved === undefined) finishSave(groupId, state, 0)
    else unsaved.push({ groupId, state })
  })
  const create = (): EpochGroupCoordinator =>
    new EpochGroupCoordinator({
      saved: new Map(disk),
      limits,
      settingsOf: () => ({ sessionTimeoutMs, heartbeatIntervalMs: undefined }),
      topics,
      nowMs,
      nextMemberId: () => 'chosen-by-server',
      log: ({ generationId, outcome, memberCount, durationMs, cause }) =>
        output.push(
          `log: epoch ${generationId} ${outcome} with ${memberCount} members after ${durationMs} ms: ${cause}`,
        ),
      saves,
    })
  let coordinator = create()

  const send = (words: Words, memberEpoch: number, isJoining: boolean): void => {
    const { name } = words
    const client = clients.get(name) ?? { memberId: name, epoch: 0, owned: [], assigned: [] }
    clients.set(name, client)
    // A client that is busy has not revoked anything yet.
    if (isJoining) client.owned = []
    else if (!words.has('busy')) client.owned = client.assigned
    const response = (result: EpochHeartbeatResult): void => {
      output.push(`${name}: ${describeResponse(result)}`)
      if (result.errorCode !== 0) return
      client.epoch = result.memberEpoch
      client.assigned = result.assignment?.topicPartitions ?? client.assigned
    }
    const request = {
      version: Number(words.find('version') ?? '1'),
      groupId: words.find('group') ?? 'g',
      memberId: words.find('member') ?? client.memberId,
      memberEpoch: Number(words.find('epoch') ?? memberEpoch),
      instanceId: words.find('instance'),
      rackId: undefined,
      rebalanceTimeoutMs: isJoining ? 60_000 : -1,
      subscribedTopicNames: words.find('topics')?.split(',') ?? (isJoining ? ['t'] : undefined),
      subscribedTopicRegex: words.find('regex'),
      serverAssignor: words.find('assignor'),
      topicPartitions: words.has('busy') ? undefined : client.owned,
      clientId: name,
      clientHost: '127.0.0.1',
    }
    coordinator.heartbeat(request, nowMs, response)
  }

  const commands: Record<string, (words: Words) => void> = {
    // `t=4` is a topic with four partitions.
    topics: (words) => {
      topics = new Map(
        words.pairs().map(([name, count]) => [name, { id: idOf(name), partitionCount: Number(count) }]),
      )
      coordinator.setTopics(topics)
    },
    join: (words) => send(words, 0, true),
    // The client has done what the last response said. With `busy`, it has not yet.
    beat: (words) => send(words, clients.get(words.name)?.epoch ?? 0, false),
    leave: (words) => send(words, -1, false),
    away: (words) => send(words, -2, false),
    commit: (words) => {
      const generationId = Number(words.find('epoch') ?? clients.get(words.name)?.epoch ?? -1)
      const memberId = words.find('member') ?? words.name
      const request = { groupId: 'g', memberId, generationId, groupInstanceId: undefined }
      output.push(nameOfCode(coordinator.checkCommit(request)))
    },
    wait: (words) => {
      const endMs = nowMs + Number(words.name)
      while (coordinator.dueMs <= endMs) {
        nowMs = Math.max(nowMs, coordinator.dueMs)
        coordinator.tick(nowMs)
      }
      nowMs = endMs
    },
    'hold-saves': () => {
      unsaved = []
    },
    'end-save': (words) => {
      const save = unsaved?.shift()
      assert.ok(save, 'a save is under way')
      finishSave(save.groupId, save.state, Number(words.find('error') ?? '0'))
    },
    restart: () => {
      coordinator.close(errorCodes.notCoordinator)
      saves.clear()
      unsaved = undefined
      coordinator = create()
    },
    // An administrator sets the session timeout of the group.
    session: (words) => {
      sessionTimeoutMs = Number(words.name)
    },
    describe: () => {
      const group = coordinator.describe('g')
      if (group === undefined) return output.push('no such group')
      output.push(`${group.groupState} in epoch ${group.groupEpoch}, ${group.assignorName}`)
      for (const { memberId, memberEpoch, assignment, targetAssignment } of group.members) {
        const texts = [assignment, targetAssignment].map(describePartitions)
        output.push(`  ${memberId} in epoch ${memberEpoch} has ${texts.join(', target ')}`)
      }
      return undefined
    },
    list: () => {
      for (const { groupId, groupState } of coordinator.list()) output.push(`${groupId} ${groupState}`)
    },
    delete: () => output.push(nameOfCode(coordinator.delete('g'))),
  }

  return ({ name, args }) => {
    const command = commands[name]
    assert.ok(command, `unknown command ${name}`)
    output = []
    command(new Words(args))
    return output.join('\n')
  }
}

/** The arguments after a command: names, and `key=value`. */
class Words {
  readonly #words: readonly string[]

  constructor(words: readonly string[]) {
    this.#words = words
  }

  get name(): string {
    return this.#words[0] ?? ''
  }

  has(word: string): boolean {
    return this.#words.includes(word)
  }

  pairs(): [string, string][] {
    return this.#words
      .filter((word) => word.includes('='))
      .map((word) => {
        const [key = '', value = ''] = word.split('=')
        return [key, value]
      })
  }

  find(key: string): string | undefined {
    return this.pairs().find(([name]) => name === key)?.[1]
  }
}

/** The id of a topic with a name of one character begins with this character. */
function idOf(name: string): string {
  return name.charCodeAt(0).toString(16).padEnd(32, '0')
}

function describeResponse({
  errorCode,
  errorMessage,
  memberEpoch,
  assignment,
}: EpochHeartbeatResult): string {
  if (errorCode !== 0) return `${nameOfCode(errorCode)}: ${errorMessage}`
  const text = assignment === undefined ? '' : `, assigned ${describePartitions(assignment.topicPartitions)}`
  return `epoch ${memberEpoch}${text}`
}

function describePartitions(topics: readonly TopicPartitions[]): string {
  const texts = topics.map(({ topicId, partitions }) => {
    const name = String.fromCharCode(Number.parseInt(topicId.slice(0, 2), 16))
    return partitions.map((partition) => `${name}${partition}`).join(' ')
  })
  return texts.length === 0 ? 'nothing' : texts.sort().join(' ')
}

function nameOfCode(code: number): string {
  const name = Object.entries(errorCodes).find(([, value]) => value === code)?.[0]
  return name === 'none' ? 'ok' : (name ?? String(code))
}
