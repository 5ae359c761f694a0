import type { Time } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { decodeCheckResponse } from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import { type Rooms, roomsOf } from '../../server/backup/part-plans/index.ts'
import type { PartCluster } from '../../server/backup/parts/index.ts'
import type { Checkup } from '../../server/checkup/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { atFirstMember, connectMember, endpointsOf } from '../shared/member-flags.ts'
import { warn } from './open-backup.ts'

/** Refusals that a new login or a pause cures. */
const passingRefusal = /etcdserver: (?:invalid auth token|revision of auth store is old|too many requests)/

/** The calls of a restore. They go to one endpoint, and after a failure to the next. */
export class ClusterCalls implements PartCluster {
  readonly time: Time = createNodeTime()
  readonly rooms: Rooms
  readonly #args: ClientArguments
  #place: number
  #member: MemberClient | undefined

  /** Connects to the cluster, and asks for the free space of its nodes. Errors: those of the client. */
  static async open(args: ClientArguments): Promise<ClusterCalls> {
    const { address, checkup } = await askCheckup(args)
    if (checkup === undefined)
      warn('the room of the nodes is not checked in advance: that needs the role root, and a newer server')
    return new ClusterCalls(args, endpointsOf(args).indexOf(address), roomsOf(checkup))
  }

  private constructor(args: ClientArguments, place: number, rooms: Rooms) {
    this.#args = args
    this.#place = place
    this.rooms = rooms
  }

  async call(path: string, request: Uint8Array, metadata?: readonly string[]): Promise<Uint8Array> {
    const endpoints = endpointsOf(this.#args)
    this.#member ??= connectMember(this.#args, { address: endpoints[this.#place % endpoints.length] })
    const member = this.#member
    try {
      return await member.call(path, request, metadata)
    } catch (error) {
      if (!isQuorateError(error) || (error.code !== 'connection-lost' && !passingRefusal.test(error.message)))
        throw error
      if (this.#member === member) {
        this.close()
        this.#place++
      }
      throw new QuorateError('connection-lost', error.message)
    }
  }

  close(): void {
    this.#member?.close()
    this.#member = undefined
  }
}

/** Returns the checkup of the first member that responds. It is undefined from etcd, and for a user who may not see it. */
export function askCheckup(
  args: ClientArguments,
): Promise<{ address: string; checkup: Checkup | undefined }> {
  return atFirstMember(args, async (member, address) => ({ address, checkup: await checkupAt(member) }))
}

async function checkupAt(member: MemberClient): Promise<Checkup | undefined> {
  try {
    return JSON.parse(decodeCheckResponse(await member.call('/quorate.Members/Check', emptyBytes)).json)
  } catch (error) {
    const isDenied = isQuorateError(error) && error.message.includes('etcdserver: permission denied')
    if (isDenied || isQuorateError(error, 'unimplemented')) return undefined
    throw error
  }
}
