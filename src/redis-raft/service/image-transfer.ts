import type { Time, Timer } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, QuorateError } from '../../base/util/index.ts'

/** The chunks of an image, and then the number of keys in each database when it ended. */
export type Image = AsyncGenerator<Uint8Array, readonly number[], void>

const transfersMax = 4
/** A reader that pauses for longer loses its image. */
const idleMsMax = 60_000
const responseBytesMax = 1024 * 1024

/**
 * Sends images to nodes without a replica. A response is `(u8 1 | sized chunk)*`, and the last one ends with `u8 0 | varint
 * count*`.
 */
export class ImageTransfers {
  readonly #time: Time
  readonly #open = new Map<string, { readonly image: Image; timer: Timer | undefined }>()

  constructor(time: Time) {
    this.#time = time
  }

  /**
   * Returns the next chunks of the transfer `id`. Only its first request passes `open`. Errors: `overloaded`, `cancelled`, those
   * of the image.
   */
  async next(id: string, open: (() => Image) | undefined): Promise<Uint8Array> {
    if (open !== undefined && this.#open.size >= transfersMax)
      throw new QuorateError('overloaded', `${transfersMax} copies of the Redis data are being read already`)
    const transfer = open === undefined ? this.#open.get(id) : { image: open(), timer: undefined }
    if (transfer === undefined) throw new QuorateError('cancelled', 'the copy of the Redis data has expired')
    transfer.timer?.cancel()
    this.#open.delete(id)
    const writer = new ByteWriter()
    while (writer.size < responseBytesMax) {
      const { done, value } = await transfer.image.next()
      writer.u8(Number(done !== true))
      if (done === true) {
        for (const count of value) writer.varint(count)
        return writer.view()
      }
      writer.sized(value)
    }
    transfer.timer = this.#time.startTimer(idleMsMax, () => this.#close(id))
    this.#open.set(id, transfer)
    return writer.view()
  }

  closeAll(): void {
    for (const id of this.#open.keys()) this.#close(id)
  }

  #close(id: string): void {
    const transfer = this.#open.get(id)
    this.#open.delete(id)
    transfer?.timer?.cancel()
    void transfer?.image.return([])
  }
}

/** Yields the image that another node sends. `next` fetches one response of its `ImageTransfers`. */
export async function* receiveImage(next: (isFirst: boolean) => Promise<Uint8Array>): Image {
  for (let isFirst = true; ; isFirst = false) {
    const reader = new ByteReader(await next(isFirst))
    while (reader.remaining > 0) {
      if (reader.u8() === 1) yield reader.sized()
      else {
        const counts: number[] = []
        while (reader.remaining > 0) counts.push(reader.varint())
        return counts
      }
    }
  }
}
