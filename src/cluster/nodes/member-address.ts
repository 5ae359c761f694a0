// A data member can restart with another name or address, and then tells the core. Format: docs/internals/formats/peers.md.
import type { Logger } from '../../base/io/index.ts'
import { emptyBytes, formatId, isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import { type DataMember, isSameAddress } from './data-members.ts'
import type { NodeTable } from './node-table.ts'

export function encodeAddress({ id, name, peerUrls }: DataMember): Uint8Array {
  return requestOf(rpcKinds.memberAddress, utf8Encode(JSON.stringify({ id: formatId(id), name, peerUrls })))
}

/** Decodes the name and address of a data member. Undefined if the message has no id. */
export function decodeAddress(body: Uint8Array): DataMember | undefined {
  const json = objectOf(body)
  const [id] = idsOf([json.id])
  return id === undefined ? undefined : { id, name: textOf(json.name), peerUrls: stringsOf(json.peerUrls) }
}

/** On a core node: stores the new names and addresses of data members. */
export function serveAddresses(rpc: NodeRpc, nodes: NodeTable, logger: Logger): void {
  rpc.handle(rpcKinds.memberAddress, (request) => {
    const caller = decodeAddress(request.subarray(rpcHeaderBytes))
    const known = nodes.dataMember(caller?.id)
    if (caller === undefined || known === undefined || isSameAddress(known, caller)) return emptyBytes
    nodes.admit({ ...caller, isChecked: false }).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      logger.log('warn', 'data-member-not-updated', { member: known.id, cause: error.message })
    })
    return emptyBytes
  })
}
