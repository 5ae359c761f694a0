import { emptyBytes, isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  readHeartbeatResponse,
  readJoinGroupResponse,
  readLeaveGroupResponse,
  readSyncGroupResponse,
  writeHeartbeatRequest,
  writeJoinGroupRequest,
  writeLeaveGroupRequest,
  writeSyncGroupRequest,
} from '../../../kafka/codec/index.ts'
import type { MemberGeneration } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import type { KafkaCall } from './kafka-connection.ts'
import { coordinatorOf, type TopicClient } from './topic-client.ts'
import type { TopicConsumer } from './topic-consumer.ts'

const joinGroup = {
  apiKey: apiKeys.joinGroup,
  apiVersion: 5,
  write: writeJoinGroupRequest,
  read: readJoinGroupResponse,
}
const syncGroup = {
  apiKey: apiKeys.syncGroup,
  apiVersion: 3,
  write: writeSyncGroupRequest,
  read: readSyncGroupResponse,
}
const heartbeat = {
  apiKey: apiKeys.heartbeat,
  apiVersion: 3,
  write: writeHeartbeatRequest,
  read: readHeartbeatResponse,
}
const leaveGroup = {
  apiKey: apiKeys.leaveGroup,
  apiVersion: 2,
  write: writeLeaveGroupRequest,
  read: readLeaveGroupResponse,
}
const protocol = 'load'
/** The shortest session timeout that the server allows. */
const sessionTimeoutMs = 6_000
/** The coordinator removes members that take longer to join again. */
const rebalanceTimeoutMs = 300
const retryMsMax = 200
/** A member stays about this long. Then it leaves, dies, or joins again. */
const stayMs = 700

export interface GroupMemberSetup {
  readonly group: string
  readonly client: TopicClient
  readonly consumer: TopicConsumer
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly partitions: number
  readonly thinkMs: number
  readonly generations: MemberGeneration[]
}

/** A program that reads the topic as a member of a consumer group, and often leaves it. */
export class TopicGroupMember {
  readonly #setup: GroupMemberSetup
  /** The member id. It is empty while the coordinator does not know this member. */
  #id = ''
  #isStopped = false

  constructor(setup: GroupMemberSetup) {
    this.#setup = setup
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the member was stopped and its last request has ended. */
  async run(): Promise<void> {
    const { scheduler, random } = this.#setup
    while (!this.#isStopped) {
      const generation = await this.#join()
      if (generation === undefined) {
        await scheduler.wait(retryMsMax * random.unit())
        continue
      }
      await this.#read(generation)
      const next = random.pick(['leave', 'die', 'join again', 'join again'] as const)
      if (next === 'leave') await this.#leave()
      // A restarted process does not know its old id, so the coordinator waits for the old member.
      if (next === 'die') this.#id = ''
    }
  }

  /** Joins the group and returns the generation, or undefined if the member has to try again. */
  async #join(): Promise<MemberGeneration | undefined> {
    const { group: groupId, scheduler, partitions, generations } = this.#setup
    const joined = await this.#call(joinGroup, {
      groupId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      memberId: this.#id,
      groupInstanceId: undefined,
      protocolType: protocol,
      protocols: [{ name: protocol, metadata: emptyBytes }],
      reason: undefined,
    })
    if (joined === undefined) return undefined
    const { errorCode, generationId, memberId, leader, members } = joined
    if (errorCode === errorCodes.memberIdRequired || errorCode === errorCodes.none) this.#id = memberId
    if (errorCode !== errorCodes.none) return undefined
    const ids = leader === memberId ? members.map((member) => member.memberId) : []
    const synced = await this.#call(syncGroup, {
      groupId,
      generationId,
      memberId,
      groupInstanceId: undefined,
      protocolType: undefined,
      protocolName: undefined,
      assignments: ids.map((id, i) => ({
        memberId: id,
        // Round robin: each of n members gets every n-th partition.
        assignment: Uint8Array.from({ length: partitions }, (_, partition) => partition).filter(
          (partition) => partition % ids.length === i,
        ),
      })),
    })
    if (synced?.errorCode !== errorCodes.none) return undefined
    const generation = {
      group: groupId,
      generation: generationId,
      member: memberId,
      partitions: [...synced.assignment],
      returnedAt: scheduler.now,
    }
    generations.push(generation)
    return generation
  }

  /** Reads and commits until the group changes, or for a while. */
  async #read({ generation, member, partitions }: MemberGeneration): Promise<void> {
    const { group, consumer, scheduler, random, thinkMs } = this.#setup
    const begun = new Set<number>()
    const isBusy = random.chance(0.2)
    const end = scheduler.now + (isBusy ? 4 : 2) * stayMs * random.unit()
    while (!this.#isStopped && scheduler.now < end) {
      await scheduler.wait(2 * thinkMs * random.unit())
      // A busy program sends no heartbeats, and so learns too late that others have its partitions.
      if (!isBusy && random.chance(0.3)) {
        const who = { groupId: group, generationId: generation, memberId: member, groupInstanceId: undefined }
        if ((await this.#call(heartbeat, who))?.errorCode !== errorCodes.none) return
      }
      if (partitions.length === 0) continue
      const partition = random.pick(partitions)
      if (!begun.has(partition)) {
        const offset = await consumer.lookUp(group, partition)
        if (offset === undefined) continue
        consumer.seek(partition, Math.max(0, offset))
        begun.add(partition)
      }
      await consumer.poll(partition, 0, 1_000)
      if (random.chance(0.5)) await consumer.commit(partition, group, { member, generation })
    }
  }

  async #leave(): Promise<void> {
    const { group: groupId } = this.#setup
    await this.#call(leaveGroup, { groupId, memberId: this.#id, members: [] })
    this.#id = ''
  }

  /** Calls the coordinator. Returns undefined if there was no response. */
  async #call<Request, Response extends { readonly errorCode: number }>(
    call: KafkaCall<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const { client, group } = this.#setup
    try {
      const answer = await client.callCoordinator(coordinatorOf.group(group), call, request)
      if (answer.errorCode === errorCodes.unknownMemberId) this.#id = ''
      else if (answer.errorCode !== errorCodes.none) client.forget()
      return answer
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }
}
