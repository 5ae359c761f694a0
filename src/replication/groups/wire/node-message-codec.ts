import type { ByteReader, ByteWriter, ErrorCode } from '../../../base/util/index.ts'
import type { EntryId } from '../../raft/index.ts'
import { readCode, readCount, readEntryId, readString, writeEntryId, writeString } from './wire-fields.ts'

/**
 * The messages between two nodes that do not belong to raft.
 * - forwardInTerm: a follower sends commands to the leader, once. The leader may propose them only in this term.
 * - forwardRefused: the leader did not propose these commands, so they have no effect.
 * - rpcRequest, rpcResponse: an RPC to the leader of the group or to one node, without a log entry.
 * - snapshotRequest, snapshotPart, snapshotGone: the receiver requests a snapshot file part by part, so it sets the pace.
 * - digest: a checksum of the state, to compare replicas.
 * - stateRequest: a member that lost its state asks the leader for a snapshot that ends at `leastIndex` or later.
 * - ping, pong: keep a quiet connection open and show that the peer is alive.
 * - logPositions: a ping that says how far the journals of both nodes have got. See `OldCopyWatch`.
 */
export type NodeMessage =
  | {
      readonly kind: 'forwardInTerm'
      readonly term: number
      readonly high: number
      readonly low: number
      readonly commands: readonly ForwardedCommand[]
    }
  | { readonly kind: 'forwardRefused'; readonly code: ErrorCode; readonly sequences: readonly number[] }
  | {
      readonly kind: 'rpcRequest'
      readonly id: number
      readonly audience: Audience
      /**
       * See `RpcOptions`. The flag itself is not encoded: the receiver knows such a request by its send time, which others lack.
       */
      readonly isPerishable?: true
      readonly bytes: Uint8Array
    }
  | {
      readonly kind: 'rpcResponse'
      readonly id: number
      readonly code: ErrorCode | undefined
      readonly text: string
      readonly bytes: Uint8Array
    }
  | {
      readonly kind: 'snapshotRequest'
      readonly end: EntryId
      readonly position: number
      readonly bytesMax: number
    }
  | {
      readonly kind: 'snapshotPart'
      readonly end: EntryId
      readonly position: number
      readonly sizeBytes: number
      readonly bytes: Uint8Array
    }
  | { readonly kind: 'snapshotGone'; readonly end: EntryId }
  | { readonly kind: 'digest'; readonly index: number; readonly digest: number }
  | { readonly kind: 'stateRequest'; readonly leastIndex: number }
  | {
      readonly kind: 'logPositions'
      readonly run: number
      /** The position of the sender's journal when its current run began. */
      readonly start: bigint
      readonly position: bigint
      /** The sender knows that its disk is an old copy. */
      readonly isMarked: boolean
      readonly peerRun: number
      readonly peerPosition: bigint
    }
  | { readonly kind: 'ping' }
  | { readonly kind: 'pong' }

export interface ForwardedCommand {
  readonly sequence: number
  readonly command: Uint8Array
}

/**
 * Which handler serves an RPC. `node`: the leader's handler for changes of members. `api`: the leader's handler that the owner of
 * the group has set. `replica`: the handler of the receiver, leader or not. The index in this list is sent, so the order is
 * fixed.
 */
const audiences = ['node', 'api', 'replica'] as const
export type Audience = (typeof audiences)[number]

/** Writes the fields that follow the type byte. Format: docs/internals/formats/peers.md. */
export function writeNodeMessage(writer: ByteWriter, message: NodeMessage): void {
  switch (message.kind) {
    case 'forwardInTerm':
      writer.u53(message.term)
      writeCommands(writer, message)
      break
    case 'forwardRefused':
      writeString(writer, message.code)
      writer.varint(message.sequences.length)
      for (const sequence of message.sequences) writer.varint(sequence)
      break
    case 'rpcRequest':
      writer.varint(message.id)
      writer.u8(audiences.indexOf(message.audience))
      writer.sized(message.bytes)
      break
    case 'rpcResponse':
      writer.varint(message.id)
      writeString(writer, message.code ?? '')
      writeString(writer, message.text)
      writer.sized(message.bytes)
      break
    case 'snapshotRequest':
      writeEntryId(writer, message.end)
      writer.u53(message.position)
      writer.varint(message.bytesMax)
      break
    case 'snapshotPart':
      writeEntryId(writer, message.end)
      writer.u53(message.position)
      writer.u53(message.sizeBytes)
      writer.sized(message.bytes)
      break
    case 'snapshotGone':
      writeEntryId(writer, message.end)
      break
    case 'digest':
      writer.u53(message.index)
      writer.u53(message.digest)
      break
    case 'stateRequest':
      writer.u53(message.leastIndex)
      break
    case 'logPositions':
      writer.u32(message.run)
      writer.u64(message.start)
      writer.u64(message.position)
      writer.u8(message.isMarked ? 1 : 0)
      writer.u32(message.peerRun)
      writer.u64(message.peerPosition)
      break
    case 'ping':
    case 'pong':
      break
  }
}

export function readNodeMessage(reader: ByteReader, kind: NodeMessage['kind']): NodeMessage {
  switch (kind) {
    case 'forwardInTerm':
      return { kind, term: reader.u53(), ...readCommands(reader) }
    case 'forwardRefused': {
      const code = readCode(reader) ?? 'no-leader'
      const sequences: number[] = []
      for (let count = readCount(reader); count > 0; count--) sequences.push(reader.varint())
      return { kind, code, sequences }
    }
    case 'rpcRequest':
      return {
        kind,
        id: reader.varint(),
        audience: audiences[reader.u8()] ?? 'api',
        bytes: reader.sized(),
      }
    case 'rpcResponse':
      return {
        kind,
        id: reader.varint(),
        code: readCode(reader),
        text: readString(reader),
        bytes: reader.sized(),
      }
    case 'snapshotRequest':
      return { kind, end: readEntryId(reader), position: reader.u53(), bytesMax: reader.varint() }
    case 'snapshotPart':
      return {
        kind,
        end: readEntryId(reader),
        position: reader.u53(),
        sizeBytes: reader.u53(),
        bytes: reader.sized(),
      }
    case 'snapshotGone':
      return { kind, end: readEntryId(reader) }
    case 'digest':
      return { kind, index: reader.u53(), digest: reader.u53() }
    case 'stateRequest':
      return { kind, leastIndex: reader.u53() }
    case 'logPositions': {
      const own = {
        run: reader.u32(),
        start: reader.u64(),
        position: reader.u64(),
        isMarked: reader.u8() !== 0,
      }
      return { kind, ...own, peerRun: reader.u32(), peerPosition: reader.u64() }
    }
    case 'ping':
    case 'pong':
      return { kind }
  }
}

type ForwardedCommands = Pick<Extract<NodeMessage, { kind: 'forwardInTerm' }>, 'high' | 'low' | 'commands'>

function writeCommands(writer: ByteWriter, { high, low, commands }: ForwardedCommands): void {
  writer.u32(high)
  writer.u32(low)
  writer.varint(commands.length)
  for (const { sequence, command } of commands) {
    writer.varint(sequence)
    writer.sized(command)
  }
}

function readCommands(reader: ByteReader): ForwardedCommands {
  const high = reader.u32()
  const low = reader.u32()
  const commands: ForwardedCommand[] = []
  for (let count = readCount(reader); count > 0; count--) {
    commands.push({ sequence: reader.varint(), command: reader.sized() })
  }
  return { high, low, commands }
}
