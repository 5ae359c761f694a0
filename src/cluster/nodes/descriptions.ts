// A data node can restart with other flags, and then tells the core. Format: docs/internals/formats/peers.md.
import { formatId, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { emptyCodec, encodeJson, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'
import type { DataMember } from './data-members.ts'
import type { NodeTable } from './node-table.ts'

/** What a data node says about itself, as when it joined. Without roles it has no description. */
interface DescribedNode extends DataMember {
  readonly description?: Uint8Array
}

/** A data node sends its name, URLs and description after they have changed, and again until the catalog has them. */
export const describeNode: Method<'voter', DescribedNode, void> = {
  kind: rpcKinds.describeNode,
  target: 'voter',
  idempotency: 'safe',
  request: {
    encode: ({ id, name, peerUrls, description }) =>
      encodeJson({ id: formatId(id), name, peerUrls, description: description && utf8Decode(description) }),
    decode(bytes) {
      const json = objectOf(bytes)
      const [id] = idsOf([json.id])
      if (id === undefined) throw new QuorateError('frame-malformed', 'a description has no id')
      const node = { id, name: textOf(json.name), peerUrls: stringsOf(json.peerUrls) }
      if (json.description === undefined) return node
      return { ...node, description: utf8Encode(textOf(json.description)) }
    },
  },
  response: emptyCodec,
}

/** The same call without a description. Nodes of 0.3.0 send and accept it only under this kind. */
export const describeAddress: typeof describeNode = { ...describeNode, kind: rpcKinds.memberAddress }

/** On a core node: stores what data nodes say about themselves. */
export function serveDescriptions(rpc: NodeRpc, nodes: NodeTable): void {
  for (const method of [describeNode, describeAddress])
    serve(rpc, method, (described) => nodes.admit({ ...described, isChecked: false }))
}
