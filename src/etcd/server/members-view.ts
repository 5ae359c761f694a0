import { QuorateError } from '../../base/util/index.ts'
import type { GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeCheckRequest,
  decodeExpectMemberRequest,
  decodeMembersViewRequest,
  encodeCheckResponse,
  encodeExpectMemberResponse,
  encodeMembersViewResponse,
} from '../codec/index.ts'
import { headerAt, localRules, unary, writeRules } from './methods.ts'
import type { EtcdNode } from './node.ts'

/** quorate.Members of docs/quorate.proto: the health of all members as this one sees it, and the admission of data members. */
export function membersViewService(node: EtcdNode): [string, GrpcMethod][] {
  const view = (bytes: Uint8Array): Uint8Array => {
    decodeMembersViewRequest(bytes)
    if (node.viewMembers === undefined)
      throw new QuorateError('unimplemented', 'this member does not watch the others')
    return encodeMembersViewResponse({ header: headerAt(node, 0), ...node.viewMembers() })
  }
  const expect = async (bytes: Uint8Array): Promise<Uint8Array> => {
    const { peerUrl } = decodeExpectMemberRequest(bytes)
    if (node.dataMembers === undefined)
      throw new QuorateError('unimplemented', 'this cluster has no data members')
    await node.dataMembers.expect(peerUrl)
    return encodeExpectMemberResponse({ header: headerAt(node, 0) })
  }
  const check = async (bytes: Uint8Array): Promise<Uint8Array> => {
    decodeCheckRequest(bytes)
    if (node.checkup === undefined) throw new QuorateError('unimplemented', 'this member checks no others')
    const json = JSON.stringify(await node.checkup())
    return encodeCheckResponse({ header: headerAt(node, 0), json })
  }
  return [
    ['/quorate.Members/View', unary(node, localRules, view)],
    ['/quorate.Members/Expect', unary(node, writeRules, expect)],
    ['/quorate.Members/Check', unary(node, localRules, check)],
  ]
}
