// A large request or response travels in pieces, each an RPC of its own, so that the messages of Raft pass between them. The
// caller drives both directions, and every step may be repeated. Format: docs/internals/formats/peers.md.
import { ByteReader, ByteWriter, equalBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'

export const pieceBytes: number = 1024 * 1024
/** A larger message travels in pieces. */
export const wholeBytesMax: number = 4 * pieceBytes
export const messageBytesMax: number = 160 * pieceBytes
/** How many pieces of one message are in flight at a time. */
const windowSize = 4

/** The steps of a transfer. The numbers are in the messages between nodes, so they never change. */
export const pieceSteps = { open: 1, put: 2, run: 3, get: 4, close: 5 } as const

/** The first bytes of a response that only refers to the real one. */
const referenceMark = Uint8Array.of(0xff, 0x70, 0x69, 0x65, 0x63, 0x65, 0x73, 0xff)
const referenceBytes = referenceMark.length + 12

/** Sends the body of one step. Only the step that runs the handler obeys the caller's `isSentOnce`; the others may be retried. */
export type SendStep = (body: Uint8Array, runsHandler: boolean) => Promise<Uint8Array>

/** Shape: `mark | u64 transfer | u32 size`. */
export function referenceTo(id: bigint, size: number): Uint8Array {
  const writer = new ByteWriter(referenceBytes)
  writer.raw(referenceMark)
  writer.u64(id)
  writer.u32(size)
  return writer.view()
}

export function isReference(response: Uint8Array): boolean {
  return (
    response.length === referenceBytes &&
    equalBytes(response.subarray(0, referenceMark.length), referenceMark)
  )
}

/** Sends a request in pieces and has it handled. The response may be a reference. */
export async function sendInPieces(send: SendStep, request: Uint8Array): Promise<Uint8Array> {
  if (request.length > messageBytesMax) {
    throw new QuorateError('request-too-large', `an RPC is larger than ${messageBytesMax} bytes`)
  }
  const id = new ByteReader(await send(stepOf(pieceSteps.open, 0n, request.length), false)).u64()
  try {
    await eachPiece(request.length, (offset) =>
      send(stepOf(pieceSteps.put, id, offset, request.subarray(offset, offset + pieceBytes)), false),
    )
    return await send(stepOf(pieceSteps.run, id, 0), true)
  } finally {
    close(send, id)
  }
}

/** Fetches the response that a reference stands for. The handler has run, so no error may say that nothing was done. */
export async function fetchInPieces(send: SendStep, reference: Uint8Array): Promise<Uint8Array> {
  const reader = new ByteReader(reference, referenceMark.length)
  const [id, size] = [reader.u64(), reader.u32()]
  try {
    if (size > messageBytesMax) throw new QuorateError('frame-too-large', 'it is too large')
    const response = new Uint8Array(size)
    await eachPiece(size, async (offset) => {
      const piece = await send(stepOf(pieceSteps.get, id, offset), false)
      if (piece.length !== Math.min(pieceBytes, size - offset)) throw lostError('a piece has the wrong size')
      response.set(piece, offset)
    })
    return response
  } catch (error) {
    throw isQuorateError(error) ? lostError(`the response was lost: ${error.message}`) : error
  } finally {
    close(send, id)
  }
}

/** Returns the error for a message that is lost in part. It is `timeout`, as for one that is lost as a whole. */
export function lostError(text: string): QuorateError {
  return new QuorateError('timeout', text)
}

/** Shape: `u8 step | u64 transfer | u32 size or offset | piece`. */
function stepOf(step: number, id: bigint, number: number, piece?: Uint8Array): Uint8Array {
  const writer = new ByteWriter(13 + (piece?.length ?? 0))
  writer.u8(step)
  writer.u64(id)
  writer.u32(number)
  if (piece !== undefined) writer.raw(piece)
  return writer.view()
}

/** Frees the memory early. If this step is lost, the transfer expires. */
function close(send: SendStep, id: bigint): void {
  send(stepOf(pieceSteps.close, id, 0), false).catch(() => undefined)
}

async function eachPiece(size: number, move: (offset: number) => Promise<unknown>): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    while (next < size) {
      next += pieceBytes
      await move(next - pieceBytes)
    }
  }
  try {
    await Promise.all(Array.from({ length: windowSize }, work))
  } finally {
    // After a failure, the other workers stop too.
    next = size
  }
}
