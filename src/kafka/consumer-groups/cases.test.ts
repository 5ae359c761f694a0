// Scripts of clients and their coordinator. Each file tests the statement in its name. `commands` defines their commands.
import assert from 'node:assert/strict'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { latin1FromBytes, utf8Encode } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { GroupCoordinator } from './coordinator.ts'
import {
  defaultGroupLimits,
  type JoinRequest,
  type JoinResult,
  type MemberRequest,
  type RebalanceEvent,
  type SyncResult,
} from './index.ts'
import { SaveQueue } from './save-queue.ts'

runTestdata('src/kafka/consumer-groups/testdata', createHandler)

/** The state of a client. */
interface Client {
  memberId: string
  generationId: number
  waiting: ((response: JoinResult) => void) | ((response: SyncResult) => void) | undefined
}

const limits = {
  ...defaultGroupLimits,
  groupsMax: 3,
  membersPerGroupMax: 3,
  bytesPerGroupMax: 10_000,
  bytesMax: 15_000,
}

function createHandler(): CaseHandler {
  const clients = new Map<string, Client>()
  const disk = new Map<string, Uint8Array>()
  let output: string[] = []
  let nowMs = 0
  let idCount = 0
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
  const create = (): GroupCoordinator =>
    new GroupCoordinator({
      saved: new Map(disk),
      limits,
      nowMs,
      nextMemberId: (prefix) => `${prefix}-${++idCount}`,
      log: (event) => output.push(`log: ${describeEvent(event)}`),
      saves,
    })
  let coordinator = create()

  const clientOf = (name: string): Client => {
    const client = clients.get(name) ?? { memberId: '', generationId: -1, waiting: undefined }
    clients.set(name, client)
    return client
  }
  const memberOf = (words: Words): MemberRequest => {
    const { memberId, generationId } = clientOf(words.name)
    return {
      groupId: words.get('group', 'g'),
      memberId: words.get('member', memberId),
      generationId: Number(words.get('generation', String(generationId))),
      groupInstanceId: words.find('instance'),
    }
  }
  const join = (words: Words): void => {
    const client = clientOf(words.name)
    const request: JoinRequest = {
      ...memberOf(words),
      version: Number(words.get('version', '5')),
      clientId: words.name,
      clientHost: '127.0.0.1',
      sessionTimeoutMs: Number(words.get('session', '10000')),
      rebalanceTimeoutMs: Number(words.get('rebalance', '60000')),
      protocolType: words.get('type', 'consumer'),
      protocols: words
        .get('protocols', 'range')
        .split(',')
        .map((name) => ({ name, metadata: utf8Encode(expand(words.get('topics', 't'))) })),
      reason: words.find('reason')?.replaceAll('_', ' '),
    }
    const response = (result: JoinResult): void => {
      if (client.waiting === response) client.waiting = undefined
      output.push(`${words.name}: ${describeJoin(result)}`)
      client.memberId = result.errorCode === errorCodes.unknownMemberId ? '' : result.memberId
      if (result.errorCode === 0) client.generationId = result.generationId
    }
    client.waiting = response
    coordinator.join(request, nowMs, response)
  }

  const commands: Record<string, (words: Words) => void> = {
    // JoinGroup. A client that is given a member id joins again with it, as all clients do.
    join: (words) => {
      join(words)
      if (output.at(-1)?.endsWith('memberIdRequired')) {
        output.pop()
        join(words)
      }
    },
    'join-once': join,
    // SyncGroup. `a=t0,t1` is the assignment of the client a.
    sync: (words) => {
      const client = clientOf(words.name)
      const assignments = words.pairs().flatMap(([name, text]) => {
        const other = clients.get(name)
        return other === undefined ? [] : [{ memberId: other.memberId, assignment: utf8Encode(expand(text)) }]
      })
      const response = (result: SyncResult): void => {
        if (client.waiting === response) client.waiting = undefined
        const assignment = latin1FromBytes(result.assignment)
        output.push(
          `${words.name}: ${result.errorCode === 0 ? `assigned ${assignment}` : nameOfCode(result.errorCode)}`,
        )
      }
      client.waiting = response
      const protocols = { protocolType: words.find('type'), protocolName: words.find('protocol') }
      coordinator.sync({ ...memberOf(words), ...protocols, assignments }, nowMs, response)
    },
    heartbeat: (words) => output.push(nameOfCode(coordinator.heartbeat(memberOf(words), nowMs))),
    commit: (words) => output.push(nameOfCode(coordinator.checkCommit(memberOf(words), nowMs))),
    // Members of one LeaveGroup. With `instances=`, an administrator removes static members.
    leave: (words) => {
      const reason = words.find('reason')
      const instances = words.find('instances')?.split(',') ?? []
      const members = [
        ...words
          .names()
          .map((name) => ({ memberId: clientOf(name).memberId, groupInstanceId: undefined, reason })),
        ...instances.map((groupInstanceId) => ({ memberId: '', groupInstanceId, reason })),
      ]
      const response = coordinator.leave({ groupId: words.get('group', 'g'), members }, nowMs)
      output.push(`left: ${response.members.map(({ errorCode }) => nameOfCode(errorCode)).join(' ')}`)
    },
    // The connection of the waiting request of this client ends.
    disconnect: (words) => {
      const { waiting } = clientOf(words.name)
      assert.ok(waiting, `${words.name} waits for an answer`)
      coordinator.cancel('g', waiting, nowMs)
    },
    // Time passes, and the coordinator does what is due. `beat=a,b` also sends heartbeats of these clients, each second.
    wait: (words) => {
      const endMs = nowMs + Number(words.name)
      const beating = words.find('beat')?.split(',') ?? []
      for (;;) {
        const beatMs = beating.length > 0 ? (Math.floor(nowMs / 1000) + 1) * 1000 : Infinity
        const nextMs = Math.min(coordinator.dueMs, beatMs)
        if (nextMs > endMs) break
        nowMs = Math.max(nowMs, nextMs)
        if (nowMs === beatMs)
          for (const name of beating) coordinator.heartbeat(memberOf(new Words([name])), nowMs)
        const count = output.length
        if (coordinator.dueMs <= nowMs) coordinator.tick(nowMs)
        if (output.length > count) output.splice(count, 0, `at ${nowMs}`)
      }
      nowMs = endMs
    },
    // The process does not run for this time.
    pause: (words) => {
      nowMs += Number(words.name)
      coordinator.tick(nowMs)
    },
    'hold-saves': () => {
      unsaved = []
    },
    // The oldest save that was held ends, with an error code if one is given.
    'end-save': (words) => {
      const save = unsaved?.shift()
      assert.ok(save, 'a save is under way')
      finishSave(save.groupId, save.state, Number(words.get('error', '0')))
    },
    // The coordinator is lost, and another one continues with what was saved.
    restart: () => {
      coordinator.close(errorCodes.notCoordinator)
      saves.clear()
      unsaved = undefined
      coordinator = create()
    },
    list: () => {
      for (const { groupId, protocolType, groupState } of coordinator.list()) {
        output.push(`${groupId} ${protocolType} ${groupState}`)
      }
    },
    describe: (words) => {
      const group = coordinator.describe(words.get('group', 'g'))
      if (group === undefined) return output.push('no such group')
      output.push(`${group.groupState} ${group.protocolType} ${group.protocolData}`.trim())
      for (const member of group.members) {
        const instance = member.groupInstanceId === undefined ? '' : ` (${member.groupInstanceId})`
        const texts = [member.memberMetadata, member.memberAssignment].map(latin1FromBytes)
        output.push(
          `  ${member.memberId}${instance} at ${member.clientHost}: metadata ${texts.join(', assignment ')}`,
        )
      }
      return undefined
    },
    delete: (words) => output.push(nameOfCode(coordinator.delete(words.get('group', 'g')))),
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

  names(): string[] {
    return this.#words.filter((word) => !word.includes('='))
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

  get(key: string, otherwise: string): string {
    return this.find(key) ?? otherwise
  }
}

/** `x*3` is xxx. */
function expand(text: string): string {
  const [unit = '', count = '1'] = text.split('*')
  return unit.repeat(Number(count))
}

function describeJoin(response: JoinResult): string {
  if (response.errorCode !== 0) return nameOfCode(response.errorCode)
  const members = response.members.map(
    ({ memberId, metadata }) => `${memberId}:${latin1FromBytes(metadata).slice(0, 20)}`,
  )
  const leads = members.length > 0 ? `, sees ${members.join(' ')}` : ''
  const skips = response.skipAssignment ? ', skips the assignment' : ''
  const { generationId, memberId, protocolName, leader } = response
  return `in generation ${generationId} as ${memberId}, ${protocolName}, led by ${leader}${leads}${skips}`
}

function describeEvent(event: RebalanceEvent): string {
  const { generationId, outcome, memberCount, durationMs, cause } = event
  return `generation ${generationId} ${outcome} with ${memberCount} members after ${durationMs} ms: ${cause}`
}

function nameOfCode(code: number): string {
  const name = Object.entries(errorCodes).find(([, value]) => value === code)?.[0]
  return name === 'none' ? 'ok' : (name ?? String(code))
}
