import { QuorateError } from '../../base/util/index.ts'
import type { GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeCancelMoveRequest,
  decodeConfigurePlacementRequest,
  decodeDrainRequest,
  decodePlacementViewRequest,
  encodePlacementResponse,
  encodePlacementViewResponse,
} from '../codec/index.ts'
import { headerAt, readRules, unary, writeRules } from './methods.ts'
import type { EtcdNode } from './node.ts'

type Placement = NonNullable<EtcdNode['placement']>

/** quorate.Placement of docs/quorate.proto: where the replicas are, and what an operator may change about that. */
export function placementService(node: EtcdNode): [string, GrpcMethod][] {
  const placement = (): Placement => {
    if (node.placement === undefined)
      throw new QuorateError('unimplemented', 'this member places no replicas')
    return node.placement
  }
  const change = (run: (bytes: Uint8Array) => Promise<void>): GrpcMethod =>
    unary(node, writeRules, async (bytes) => {
      await run(bytes)
      return encodePlacementResponse({ header: headerAt(node, 0) })
    })
  const view = async (bytes: Uint8Array): Promise<Uint8Array> => {
    decodePlacementViewRequest(bytes)
    const json = JSON.stringify(await placement().view())
    return encodePlacementViewResponse({ header: headerAt(node, 0), json })
  }
  const drain = (bytes: Uint8Array): Promise<void> => {
    const { id, undo, abandon } = decodeDrainRequest(bytes)
    return abandon ? placement().abandon(id) : placement().drain(id, !undo)
  }
  const configure = (bytes: Uint8Array): Promise<void> => {
    const { splitWrites: splitLoad, paused: isPaused, ...others } = decodeConfigurePlacementRequest(bytes)
    return placement().configure({ ...others, splitLoad, isPaused })
  }
  return [
    ['/quorate.Placement/View', unary(node, readRules, view)],
    ['/quorate.Placement/Drain', change(drain)],
    [
      '/quorate.Placement/Cancel',
      change((bytes) => placement().cancel(decodeCancelMoveRequest(bytes).group)),
    ],
    ['/quorate.Placement/Configure', change(configure)],
  ]
}
