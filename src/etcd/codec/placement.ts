// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './kv.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/** PlacementViewRequest {  } */
export type PlacementViewRequest = object

export function decodePlacementViewRequest(bytes: Uint8Array): PlacementViewRequest {
  return readPlacementViewRequest(new MessageReader(bytes))
}
const fieldsOfPlacementViewRequest: readonly number[] = []
export function readPlacementViewRequest(reader: MessageReader): PlacementViewRequest {
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      default:
        reader.skip(tag, fieldsOfPlacementViewRequest)
    }
  }
  return {}
}

export function encodePlacementViewRequest(message: PlacementViewRequest): Uint8Array {
  writer.begin()
  writePlacementViewRequest(writer, message)
  return writer.finish()
}
export function writePlacementViewRequest(_to: MessageWriter, _message: PlacementViewRequest): void {}

/** PlacementViewResponse { header ResponseHeader=1, json string=2 } */
export interface PlacementViewResponse {
  readonly header: ResponseHeader | undefined
  readonly json: string
}

export function decodePlacementViewResponse(bytes: Uint8Array): PlacementViewResponse {
  return readPlacementViewResponse(new MessageReader(bytes))
}
const fieldsOfPlacementViewResponse: readonly number[] = [1, 2]
export function readPlacementViewResponse(reader: MessageReader): PlacementViewResponse {
  let header: ResponseHeader | undefined
  let json: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        json = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfPlacementViewResponse)
    }
  }
  return { header, json }
}

export function encodePlacementViewResponse(message: PlacementViewResponse): Uint8Array {
  writer.begin()
  writePlacementViewResponse(writer, message)
  return writer.finish()
}
export function writePlacementViewResponse(to: MessageWriter, message: PlacementViewResponse): void {
  to.text(0x12, message.json)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** DrainRequest { id uid=1, undo bool=2, abandon bool=3 } */
export interface DrainRequest {
  readonly id: bigint
  readonly undo: boolean
  readonly abandon: boolean
}

export function decodeDrainRequest(bytes: Uint8Array): DrainRequest {
  return readDrainRequest(new MessageReader(bytes))
}
const fieldsOfDrainRequest: readonly number[] = [1, 2, 3]
export function readDrainRequest(reader: MessageReader): DrainRequest {
  let id: bigint = 0n
  let undo: boolean = false
  let abandon: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        id = reader.uid()
        break
      case 0x10:
        undo = reader.bool()
        break
      case 0x18:
        abandon = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfDrainRequest)
    }
  }
  return { id, undo, abandon }
}

export function encodeDrainRequest(message: DrainRequest): Uint8Array {
  writer.begin()
  writeDrainRequest(writer, message)
  return writer.finish()
}
export function writeDrainRequest(to: MessageWriter, message: DrainRequest): void {
  to.bool(0x18, message.abandon)
  to.bool(0x10, message.undo)
  to.id(0x8, message.id)
}

/** CancelMoveRequest { group count=1 } */
export interface CancelMoveRequest {
  readonly group: number
}

export function decodeCancelMoveRequest(bytes: Uint8Array): CancelMoveRequest {
  return readCancelMoveRequest(new MessageReader(bytes))
}
const fieldsOfCancelMoveRequest: readonly number[] = [1]
export function readCancelMoveRequest(reader: MessageReader): CancelMoveRequest {
  let group: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        group = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfCancelMoveRequest)
    }
  }
  return { group }
}

export function encodeCancelMoveRequest(message: CancelMoveRequest): Uint8Array {
  writer.begin()
  writeCancelMoveRequest(writer, message)
  return writer.finish()
}
export function writeCancelMoveRequest(to: MessageWriter, message: CancelMoveRequest): void {
  to.count(0x8, message.group)
}

/**
 * ConfigurePlacementRequest { replicas optional count=1, repairAfterMs optional count=2, moveRate
 * optional count=3, splitBytes optional count=4, splitWrites optional count=5, paused optional bool=6
 * }
 */
export interface ConfigurePlacementRequest {
  readonly replicas: number | undefined
  readonly repairAfterMs: number | undefined
  readonly moveRate: number | undefined
  readonly splitBytes: number | undefined
  readonly splitWrites: number | undefined
  readonly paused: boolean | undefined
}

export function decodeConfigurePlacementRequest(bytes: Uint8Array): ConfigurePlacementRequest {
  return readConfigurePlacementRequest(new MessageReader(bytes))
}
const fieldsOfConfigurePlacementRequest: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readConfigurePlacementRequest(reader: MessageReader): ConfigurePlacementRequest {
  let replicas: number | undefined
  let repairAfterMs: number | undefined
  let moveRate: number | undefined
  let splitBytes: number | undefined
  let splitWrites: number | undefined
  let paused: boolean | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        replicas = reader.count()
        break
      case 0x10:
        repairAfterMs = reader.count()
        break
      case 0x18:
        moveRate = reader.count()
        break
      case 0x20:
        splitBytes = reader.count()
        break
      case 0x28:
        splitWrites = reader.count()
        break
      case 0x30:
        paused = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfConfigurePlacementRequest)
    }
  }
  return { replicas, repairAfterMs, moveRate, splitBytes, splitWrites, paused }
}

export function encodeConfigurePlacementRequest(message: ConfigurePlacementRequest): Uint8Array {
  writer.begin()
  writeConfigurePlacementRequest(writer, message)
  return writer.finish()
}
export function writeConfigurePlacementRequest(to: MessageWriter, message: ConfigurePlacementRequest): void {
  if (message.paused !== undefined) to.boolAlways(0x30, message.paused)
  if (message.splitWrites !== undefined) to.countAlways(0x28, message.splitWrites)
  if (message.splitBytes !== undefined) to.countAlways(0x20, message.splitBytes)
  if (message.moveRate !== undefined) to.countAlways(0x18, message.moveRate)
  if (message.repairAfterMs !== undefined) to.countAlways(0x10, message.repairAfterMs)
  if (message.replicas !== undefined) to.countAlways(0x8, message.replicas)
}

/** PlacementResponse { header ResponseHeader=1 } */
export interface PlacementResponse {
  readonly header: ResponseHeader | undefined
}

export function decodePlacementResponse(bytes: Uint8Array): PlacementResponse {
  return readPlacementResponse(new MessageReader(bytes))
}
const fieldsOfPlacementResponse: readonly number[] = [1]
export function readPlacementResponse(reader: MessageReader): PlacementResponse {
  let header: ResponseHeader | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfPlacementResponse)
    }
  }
  return { header }
}

export function encodePlacementResponse(message: PlacementResponse): Uint8Array {
  writer.begin()
  writePlacementResponse(writer, message)
  return writer.finish()
}
export function writePlacementResponse(to: MessageWriter, message: PlacementResponse): void {
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}
