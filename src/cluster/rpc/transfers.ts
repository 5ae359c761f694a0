import type { Time, Timer } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, emptyBytes, QuorateError } from '../../base/util/index.ts'
import {
  isReference,
  lostError,
  messageBytesMax,
  pieceBytes,
  pieceSteps,
  referenceTo,
  wholeBytesMax,
} from './pieces.ts'

const heldBytesMax = 3 * messageBytesMax
const transferCountMax = 1_024
/** A transfer without a step for this long is dropped: its caller has gone, or has used the response to a duplicate. */
const idleMsMax = 10_000

interface Transfer {
  readonly size: number
  /** The message. For a request, it is empty before the first piece and after the last step. */
  bytes: Uint8Array
  /** The offsets of the pieces of a request that have not arrived. */
  readonly missing: Set<number>
  /** The response to a request. Duplicates of its `run` step share it, so the handler runs once. */
  response?: Promise<Uint8Array>
  isRunning: boolean
  usedMs: number
}

/** The called node's side of `pieces`: requests that are arriving, and responses that wait to be fetched. */
export class Transfers {
  readonly #time: Time
  readonly #handle: (request: Uint8Array) => Promise<Uint8Array>
  readonly #transfers = new Map<bigint, Transfer>()
  readonly #newId: () => bigint
  #heldBytes = 0
  #timer: Timer | undefined
  #isStopped = false

  /** `newId` gives a random u64, so that a step for an earlier run of the process matches no transfer. */
  constructor(time: Time, newId: () => bigint, handle: (request: Uint8Array) => Promise<Uint8Array>) {
    this.#time = time
    this.#newId = newId
    this.#handle = handle
  }

  /** Returns the response itself, or keeps it and returns a reference if it is large or looks like a reference. */
  offer(response: Uint8Array): Uint8Array {
    const size = response.length
    if (size <= wholeBytesMax && !isReference(response)) return response
    if (size > messageBytesMax) throw lostError(`the response is larger than ${messageBytesMax} bytes`)
    const id = this.#fits(size) ? this.#add(size, response) : undefined
    if (id === undefined) throw lostError('too many large responses wait to be fetched')
    return referenceTo(id, size)
  }

  /** Serves one step. */
  serve(body: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const reader = new ByteReader(body)
    const [step, id, number] = [reader.u8(), reader.u64(), reader.u32()]
    if (step === pieceSteps.open) return this.#open(number)
    const transfer = this.#transfers.get(id)
    if (transfer === undefined) throw lostError('the transfer has ended')
    transfer.usedMs = this.#time.monotonicMs()
    switch (step) {
      case pieceSteps.put:
        this.#put(transfer, number, reader.raw(reader.remaining))
        return emptyBytes
      case pieceSteps.run:
        if (transfer.missing.size > 0) throw lostError('a piece of the request is missing')
        transfer.response ??= this.#run(transfer)
        return transfer.response
      case pieceSteps.get:
        return transfer.bytes.subarray(number, number + pieceBytes)
      case pieceSteps.close:
        this.#drop(id, transfer)
        return emptyBytes
    }
    throw new QuorateError('unimplemented', `no step ${step} in a transfer`)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const [id, transfer] of this.#transfers) this.#drop(id, transfer)
  }

  /**
   * Opens a transfer and returns its id. No memory is allocated yet, because a duplicate opens a transfer that nobody continues.
   */
  #open(size: number): Uint8Array {
    if (size > messageBytesMax) throw new QuorateError('request-too-large', 'the RPC is too large')
    const id = this.#add(size, emptyBytes)
    if (id === undefined) throw overloadedError()
    const writer = new ByteWriter(8)
    writer.u64(id)
    return writer.view()
  }

  #put(transfer: Transfer, offset: number, piece: Uint8Array): void {
    const { size, missing } = transfer
    if (!missing.has(offset) || piece.length !== Math.min(pieceBytes, size - offset)) return
    if (transfer.bytes.length === 0) {
      if (!this.#fits(size)) throw overloadedError()
      this.#hold(transfer, new Uint8Array(size))
    }
    transfer.bytes.set(piece, offset)
    missing.delete(offset)
  }

  async #run(transfer: Transfer): Promise<Uint8Array> {
    const request = transfer.bytes
    this.#hold(transfer, emptyBytes)
    transfer.isRunning = true
    try {
      return await this.#handle(request)
    } finally {
      transfer.isRunning = false
      transfer.usedMs = this.#time.monotonicMs()
    }
  }

  #add(size: number, bytes: Uint8Array): bigint | undefined {
    if (this.#isStopped || this.#transfers.size >= transferCountMax) return undefined
    const missing = new Set<number>()
    for (let offset = bytes.length; offset < size; offset += pieceBytes) missing.add(offset)
    const transfer = { size, bytes, missing, isRunning: false, usedMs: this.#time.monotonicMs() }
    this.#heldBytes += bytes.length
    const id = this.#newId()
    this.#transfers.set(id, transfer)
    this.#expireLater()
    return id
  }

  #fits(size: number): boolean {
    return this.#heldBytes + size <= heldBytesMax
  }

  #hold(transfer: Transfer, bytes: Uint8Array): void {
    this.#heldBytes += bytes.length - transfer.bytes.length
    transfer.bytes = bytes
  }

  #drop(id: bigint, transfer: Transfer): void {
    this.#hold(transfer, emptyBytes)
    this.#transfers.delete(id)
  }

  #expireLater(): void {
    this.#timer ??= this.#time.startTimer(idleMsMax / 4, () => {
      this.#timer = undefined
      const oldestMs = this.#time.monotonicMs() - idleMsMax
      for (const [id, transfer] of this.#transfers) {
        if (!transfer.isRunning && transfer.usedMs <= oldestMs) this.#drop(id, transfer)
      }
      if (this.#transfers.size > 0) this.#expireLater()
    })
  }
}

function overloadedError(): QuorateError {
  return new QuorateError('overloaded', 'too many large RPCs are on their way')
}
