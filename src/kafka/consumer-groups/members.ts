/**
 * The members of one group, with their sessions and their waiting requests. A waiting request gets exactly one response: with
 * what it asked for, when its member is removed, or when its client sends another one. Only `cancel` drops it.
 */

import { assert } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { GroupLimits, JoinResult, MemberRequest, SyncResult } from './contract.ts'
import {
  joinError,
  type Member,
  type RespondToJoin,
  type RespondToSync,
  sizeOfMember,
  syncError,
} from './member.ts'

export class Members {
  readonly #limits: GroupLimits
  /** The memory of all groups. */
  readonly #memory: { bytes: number }
  readonly #members = new Map<string, Member>()
  /** The member ids of the static members, by instance id. */
  readonly #instances = new Map<string, string>()
  /** Ids that clients got and have not joined with yet, and when they expire. */
  readonly #reservedIds = new Map<string, number>()
  /** The bytes that this group contributes to `memory`. */
  bytes: number = 0
  /** The earliest end of a session, or an earlier time: renewals do not move it forward, because they are frequent. */
  wakeMs: number = Infinity

  constructor(limits: GroupLimits, memory: { bytes: number }) {
    this.#limits = limits
    this.#memory = memory
  }

  get size(): number {
    return this.#members.size
  }

  get reservedCount(): number {
    return this.#reservedIds.size
  }

  /** Returns the members in the order in which they came. It is a copy, so members can be removed during a loop over it. */
  all(): Member[] {
    return [...this.#members.values()]
  }

  get(id: string | undefined): Member | undefined {
    return id === undefined ? undefined : this.#members.get(id)
  }

  instance(instanceId: string | undefined): Member | undefined {
    return instanceId === undefined ? undefined : this.get(this.#instances.get(instanceId))
  }

  /** The member, or the error code for its client. */
  find({ memberId, groupInstanceId }: Pick<MemberRequest, 'memberId' | 'groupInstanceId'>): Member | number {
    const member = groupInstanceId === undefined ? this.get(memberId) : this.instance(groupInstanceId)
    if (member === undefined) return errorCodes.unknownMemberId
    return member.id === memberId ? member : errorCodes.fencedInstanceId
  }

  insert(member: Member): void {
    // A member that is replaced without `remove` would never get the responses that it waits for.
    assert(!this.#members.has(member.id), 'a member id is used once')
    assert(this.instance(member.instanceId) === undefined, 'an instance id has one member')
    this.#members.set(member.id, member)
    if (member.instanceId !== undefined) this.#instances.set(member.instanceId, member.id)
    this.weigh(member)
  }

  /** Removes a member. Its waiting requests get the error code. */
  remove(member: Member, errorCode: number): void {
    this.#members.delete(member.id)
    if (member.instanceId !== undefined) this.#instances.delete(member.instanceId)
    this.#count(-member.bytes)
    const { join, sync } = member
    member.join = undefined
    member.sync = undefined
    // A client that is told that it is unknown gets no id, so that it begins again as a new member.
    join?.(joinError(errorCode, errorCode === errorCodes.unknownMemberId ? '' : member.id))
    sync?.(syncError(errorCode))
  }

  /** Updates the memory counts. Call it when the names, the metadata or the assignment of the member have changed. */
  weigh(member: Member): void {
    const bytes = sizeOfMember(member)
    this.#count(bytes - member.bytes)
    member.bytes = bytes
  }

  // ---- ids without a member -----------------------------------------------------------------------------------

  reserve(id: string, endMs: number): void {
    const [oldest] = this.#reservedIds.keys()
    // At the limit, the oldest reserved id is dropped. Its client is told that it is unknown, and begins again.
    if (this.#reservedIds.size >= this.#limits.membersPerGroupMax && oldest !== undefined)
      this.release(oldest)
    this.#reservedIds.set(id, endMs)
    this.#count(id.length)
    this.#wakeAt(endMs)
  }

  /** Ends the reservation of an id, and returns whether there was one. */
  release(id: string): boolean {
    if (!this.#reservedIds.delete(id)) return false
    this.#count(-id.length)
    return true
  }

  // ---- waiting requests ---------------------------------------------------------------------------------------

  waitForJoin(member: Member, respond: RespondToJoin): void {
    // A client sends one request at a time, so it has abandoned the earlier one.
    member.join?.(joinError(errorCodes.rebalanceInProgress, member.id))
    member.join = respond
    member.hasJoined = true
    member.deadlineMs = Infinity
  }

  waitForSync(member: Member, respond: RespondToSync): void {
    member.sync?.(syncError(errorCodes.rebalanceInProgress))
    member.sync = respond
    member.owesSync = false
    member.deadlineMs = Infinity
  }

  respondToJoin(member: Member, result: JoinResult, nowMs: number): void {
    const { join } = member
    member.hasJoined = false
    if (join === undefined) return
    member.join = undefined
    member.canReturn = true
    this.renew(member, nowMs)
    join(result)
  }

  respondToSync(member: Member, result: SyncResult, nowMs: number): void {
    const { sync } = member
    if (sync === undefined) return
    member.sync = undefined
    this.renew(member, nowMs)
    sync(result)
  }

  /** Forgets a waiting request without a response. Returns its member. */
  cancel(respond: RespondToJoin | RespondToSync, nowMs: number): Member | undefined {
    for (const member of this.#members.values()) {
      if (member.join !== respond && member.sync !== respond) continue
      if (member.join === respond) member.join = undefined
      else member.sync = undefined
      this.renew(member, nowMs)
      return member
    }
    return undefined
  }

  // ---- sessions -----------------------------------------------------------------------------------------------

  /** Restarts the session of a member, unless it waits for a response: its session cannot end then. */
  renew(member: Member, nowMs: number): void {
    if (member.join !== undefined || member.sync !== undefined) return
    member.deadlineMs = nowMs + member.sessionTimeoutMs
    this.#wakeAt(member.deadlineMs)
  }

  /** The members whose sessions have ended. Reserved ids that are too old expire. */
  expired(nowMs: number): Member[] {
    this.wakeMs = Infinity
    for (const [id, endMs] of this.#reservedIds) {
      if (endMs <= nowMs) this.release(id)
      else this.#wakeAt(endMs)
    }
    const expired: Member[] = []
    for (const member of this.#members.values()) {
      if (member.deadlineMs <= nowMs) expired.push(member)
      else this.#wakeAt(member.deadlineMs)
    }
    return expired
  }

  postpone(byMs: number): void {
    for (const [id, endMs] of this.#reservedIds) this.#reservedIds.set(id, endMs + byMs)
    for (const member of this.#members.values()) member.deadlineMs += byMs
    this.wakeMs += byMs
  }

  /** Responds to all waiting requests, and frees the memory. */
  close(errorCode: number): void {
    for (const member of this.all()) this.remove(member, errorCode)
    for (const id of [...this.#reservedIds.keys()]) this.release(id)
    assert(this.bytes === 0, 'a closed group holds no memory')
  }

  #wakeAt(atMs: number): void {
    if (atMs < this.wakeMs) this.wakeMs = atMs
  }

  #count(bytes: number): void {
    this.bytes += bytes
    this.#memory.bytes += bytes
  }
}
