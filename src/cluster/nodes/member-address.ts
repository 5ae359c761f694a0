// A data member can restart with another name or address, and then tells the core. Format: docs/internals/formats/peers.md.

import type { Logger } from '../../base/io/index.ts'
import { formatId, isQuorateError } from '../../base/util/index.ts'
import { idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { emptyCodec, encodeJson, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'
import { type DataMember, isSameAddress } from './data-members.ts'
import type { NodeTable } from './node-table.ts'

export const announceAddress: Method<'voter', DataMember | undefined, void> = {
  kind: rpcKinds.memberAddress,
  target: 'voter',
  idempotency: 'safe',
  request: {
    encode: (member) =>
      encodeJson(member ? { id: formatId(member.id), name: member.name, peerUrls: member.peerUrls } : {}),
    decode: decodeAddress,
  },
  response: emptyCodec,
}

/** Decodes the name and address of a data member. Undefined if the message has no id. */
export function decodeAddress(body: Uint8Array): DataMember | undefined {
  const json = objectOf(body)
  const [id] = idsOf([json.id])
  return id === undefined ? undefined : { id, name: textOf(json.name), peerUrls: stringsOf(json.peerUrls) }
}

/** On a core node: stores the new names and addresses of data members. */
export function serveAddresses(rpc: NodeRpc, nodes: NodeTable, logger: Logger): void {
  serve(rpc, announceAddress, (caller) => {
    const known = nodes.dataMember(caller?.id)
    if (caller === undefined || known === undefined || isSameAddress(known, caller)) return
    nodes.admit({ ...caller, isChecked: false }).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      logger.log('warn', 'data-member-not-updated', { member: known.id, cause: error.message })
    })
  })
}
