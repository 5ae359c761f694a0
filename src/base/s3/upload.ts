import type { ObjectUpload } from '../io/index.ts'
import { ByteQueue, QuorateError } from '../util/index.ts'
import { nameOf } from './failures.ts'
import { bodyOf, type Requests } from './requests.ts'

/** S3 takes 10,000 parts of at least 5 MiB. */
const partBytes = 16 * 1024 * 1024
const partsMax = 10_000

/** Sends a small object in one request, and a larger one as a multipart upload. One part travels while the next is filled. */
export class S3Upload implements ObjectUpload {
  readonly #requests: Requests
  readonly #key: string
  readonly #waiting = new ByteQueue()
  readonly #parts: { PartNumber: number; ETag: string | undefined }[] = []
  #bytes = 0
  #sending: Promise<void> | undefined
  #uploadId: string | undefined

  constructor(requests: Requests, key: string) {
    this.#requests = requests
    this.#key = key
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#waiting.push(bytes)
    this.#bytes += bytes.length
    while (this.#waiting.length > partBytes) {
      await this.#sending
      this.#sending = this.#sendPart(this.#waiting.take(partBytes))
      // The next call reports a failure.
      this.#sending.catch(() => undefined)
    }
  }

  async finish(): Promise<void> {
    const { client, sdk } = this.#requests
    const rest = this.#waiting.take(partBytes)
    if (this.#sending === undefined) {
      const input = { ...this.#requests.objectOf(this.#key), ...bodyOf(rest) }
      await this.#requests.run({ verb: 'write', key: this.#key, bytes: rest.length }, (options) =>
        client.send(new sdk.PutObjectCommand(input), options),
      )
      return
    }
    await this.#sending
    await this.#sendPart(rest)
    // A repeated completion finds no upload if only the reply to the first was lost. An upload that was aborted leaves no object.
    if (!(await this.#complete()) && (await this.#requests.head(this.#key))?.ContentLength !== this.#bytes) {
      const url = `${this.#requests.location.url}/${this.#key}`
      throw new QuorateError(
        'invalid-argument',
        `cannot write ${url}: the store has dropped the upload (NoSuchUpload)`,
      )
    }
    this.#uploadId = undefined
  }

  async abort(): Promise<void> {
    const { client, sdk } = this.#requests
    await this.#sending?.catch(() => undefined)
    if (this.#uploadId === undefined) return
    await this.#requests
      .run({ verb: 'remove', key: this.#key }, (options) =>
        client.send(new sdk.AbortMultipartUploadCommand(this.#upload()), options),
      )
      .catch(() => undefined)
  }

  /** Completes the multipart upload. Resolves with false if the store does not know the upload. */
  #complete(): Promise<boolean> {
    const { client, sdk } = this.#requests
    const input = { ...this.#upload(), MultipartUpload: { Parts: this.#parts } }
    // The store may copy the parts before it responds.
    return this.#requests.run({ verb: 'write', key: this.#key, bytes: 4 * partBytes }, async (options) => {
      try {
        await client.send(new sdk.CompleteMultipartUploadCommand(input), options)
        return true
      } catch (error) {
        if (nameOf(error) !== 'NoSuchUpload') throw error
        return false
      }
    })
  }

  async #sendPart(bytes: Uint8Array): Promise<void> {
    const { client, sdk } = this.#requests
    const key = this.#key
    if (this.#parts.length === partsMax)
      throw new QuorateError('request-too-large', `${key} would have more than ${partsMax * partBytes} bytes`)
    if (this.#uploadId === undefined) {
      const created = await this.#requests.run({ verb: 'write', key }, (options) =>
        client.send(new sdk.CreateMultipartUploadCommand(this.#requests.objectOf(key)), options),
      )
      this.#uploadId = created.UploadId
    }
    const input = { ...this.#upload(), ...bodyOf(bytes), PartNumber: this.#parts.length + 1 }
    const sent = await this.#requests.run({ verb: 'write', key, bytes: bytes.length }, (options) =>
      client.send(new sdk.UploadPartCommand(input), options),
    )
    this.#parts.push({ PartNumber: input.PartNumber, ETag: sent.ETag })
  }

  #upload(): ReturnType<Requests['objectOf']> & { readonly UploadId: string | undefined } {
    return { ...this.#requests.objectOf(this.#key), UploadId: this.#uploadId }
  }
}
