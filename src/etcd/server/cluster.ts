import { compareIds, QuorateError } from '../../base/util/index.ts'
import { type GrpcCall, type GrpcMethod, guardOf } from '../../net/grpc/index.ts'
import type { Member } from '../../replication/groups/index.ts'
import {
  decodeMemberAddRequest,
  decodeMemberIdRequest,
  decodeMemberListRequest,
  decodeMemberUpdateRequest,
  encodeMemberAddResponse,
  encodeMembersResponse,
  type Member as MemberMessage,
} from '../codec/index.ts'
import { warnCaller } from './error-map.ts'
import { headerAt, longWaitOptions, readRules, unary, waitOptions, writeRules } from './methods.ts'
import type { EtcdNode } from './node.ts'

/** etcdserverpb.Cluster. As in etcd, the response headers have no revision. */
export function clusterService(node: EtcdNode): [string, GrpcMethod][] {
  const { group } = node
  const respond = (members: readonly Member[]): Uint8Array =>
    encodeMembersResponse({ header: headerAt(node, 0), members: membersOf(members) })
  const optionsOf = (call: GrpcCall) => ({ ...longWaitOptions(node, call), guard: guardOf(node.time, call) })
  return [
    [
      '/etcdserverpb.Cluster/MemberList',
      unary(node, readRules, async (bytes, call) => {
        if (decodeMemberListRequest(bytes).linearizable) await group.readBarrier(waitOptions(node, call))
        return respond(group.members())
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberAdd',
      unary(node, writeRules, async (bytes, call) => {
        const { peerUrls, isLearner } = decodeMemberAddRequest(bytes)
        checkPeerUrls(peerUrls)
        const options = optionsOf(call)
        await options.guard.admit()
        await node.beforeGrowth?.()
        const { added, members } = await group.addMember(peerUrls, isLearner, options)
        const header = headerAt(node, 0)
        return encodeMemberAddResponse({ header, member: memberOf(added), members: membersOf(members) })
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberRemove',
      unary(node, writeRules, async (bytes, call) => {
        const { id } = decodeMemberIdRequest(bytes)
        const options = optionsOf(call)
        await options.guard.admit()
        // The placement check gets half of the timeout, so that the client gets its reason and not a timeout. The drain of Redis
        // data comes last, because its result expires.
        const check = await node.placement?.beforeRemoval(id, options.timeoutMs / 2)
        warnCaller(call, await node.drain?.(id))
        await options.guard.admit()
        if ((await node.dataMembers?.remove(id, check)) === true) return respond(group.members())
        return respond(await group.removeMember(id, options))
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberUpdate',
      unary(node, writeRules, async (bytes, call) => {
        const { id, peerUrls } = decodeMemberUpdateRequest(bytes)
        // For an unknown member, etcd reports "member not found" even if the URLs are invalid too.
        if (group.members().some((member) => member.id === id)) checkPeerUrls(peerUrls)
        return respond(await group.updateMember(id, peerUrls, optionsOf(call)))
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberPromote',
      unary(node, writeRules, async (bytes, call) =>
        respond(await group.promoteMember(decodeMemberIdRequest(bytes).id, optionsOf(call))),
      ),
    ],
  ]
}

/** http(s)://host:port without a path, or a unix socket, as in etcd's types.NewURLs. */
const peerUrl = /^\s*(https?:\/\/(\[[0-9a-fA-F:.%]+\]|[^\s/:?#[\]@]*):\d*|unixs?:\/\/\S+)\s*$/

function checkPeerUrls(urls: readonly string[]): void {
  const bad = urls.length === 0 ? 'no URL' : urls.find((url) => !peerUrl.test(url))
  if (bad !== undefined) throw new QuorateError('member-urls-invalid', bad)
}

function membersOf(members: readonly Member[]): MemberMessage[] {
  return [...members].sort((left, right) => compareIds(left.id, right.id)).map(memberOf)
}

/** A member that was added as a voter is reported as one, also while it is still a learner that catches up. */
function memberOf(member: Member): MemberMessage {
  return {
    id: member.id,
    name: member.name,
    peerUrls: member.peerUrls,
    clientUrls: member.clientUrls,
    isLearner: member.isLearner && !member.promoteWhenReady,
  }
}
