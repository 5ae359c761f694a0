import {
  type ByteRange,
  type ListedObject,
  type ObjectStore,
  type ObjectUpload,
  parseStoreUrl,
  type Time,
  type VersionedObject,
  wholeRange,
} from '../io/index.ts'
import { concatBytes, emptyBytes, isQuorateError, QuorateError } from '../util/index.ts'
import { putIf } from './conditional-put.ts'
import { statusOf } from './failures.ts'
import { loadSdk, type Sdk } from './lazy.cjs'
import { checkReplies, requireSuccess } from './replies.ts'
import { Requests } from './requests.ts'
import type { S3Client } from './sdk.ts'
import { S3Upload } from './upload.ts'

interface ObjectRange extends VersionedObject {
  /** The size of the whole object. */
  readonly totalBytes: number
}

const rangeBytes = 8 * 1024 * 1024
/** The region if none is configured. S3 redirects from there to the region of the bucket. */
const defaultRegion = 'us-east-1'

/** Opens the store without sending a request. Its idle connections do not keep the process alive. Error: `address-invalid`. */
export async function openS3Store(url: string, time: Time): Promise<ObjectStore> {
  const location = parseStoreUrl(url)
  const sdk = loadSdk()
  return new S3Store(new Requests(sdk, await createClient(sdk), location, time))
}

async function createClient(sdk: Sdk): Promise<S3Client> {
  const { config } = new sdk.S3Client({})
  const client = new sdk.S3Client({
    // AWS's command line reads this variable, but its client for JavaScript does not.
    region: await config.region().catch(() => process.env.AWS_DEFAULT_REGION || defaultRegion),
    followRegionRedirects: true,
    // Other servers rarely have a DNS name for each bucket.
    forcePathStyle: (await config.serviceConfiguredEndpoint?.()) !== undefined,
    maxAttempts: 1,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  })
  checkReplies(client)
  return client
}

class S3Store implements ObjectStore {
  readonly url: string
  readonly #requests: Requests

  constructor(requests: Requests) {
    this.url = requests.location.url
    this.#requests = requests
  }

  async get(key: string, bytesMax: number): Promise<VersionedObject | undefined> {
    try {
      const { bytes, version, totalBytes } = await this.#read(key, 0, bytesMax)
      if (totalBytes === 0 && version === '') return await this.#getEmpty(key)
      if (totalBytes <= bytesMax) return { bytes, version }
      throw new QuorateError('data-damaged', `${this.url}/${key} has more than ${bytesMax} bytes`)
    } catch (error) {
      if (!isQuorateError(error, 'file-not-found')) throw error
      return undefined
    }
  }

  putIf(key: string, bytes: Uint8Array, expected: string | undefined): Promise<boolean> {
    return putIf(this.#requests, key, bytes, expected)
  }

  upload(key: string): ObjectUpload {
    return new S3Upload(this.#requests, key)
  }

  async *download(
    key: string,
    { start, end }: ByteRange = wholeRange,
  ): AsyncGenerator<Uint8Array, void, void> {
    for (let position = start; position < end;) {
      const { bytes, totalBytes } = await this.#read(key, position, Math.min(rangeBytes, end - position))
      if (bytes.length === 0) return
      yield bytes
      position += bytes.length
      if (position >= totalBytes) return
    }
  }

  async *list(prefix: string, after?: string): AsyncGenerator<ListedObject, void, void> {
    const { client, sdk, location } = this.#requests
    let token: string | undefined
    do {
      const input = {
        Bucket: location.bucket,
        Prefix: location.prefix + prefix,
        StartAfter: after && location.prefix + after,
        ContinuationToken: token,
      }
      const page = await this.#requests.run({ verb: 'list', key: prefix }, (options) =>
        client.send(new sdk.ListObjectsV2Command(input), options),
      )
      for (const { Key: key = '', Size: bytes, ETag: tag, LastModified: modified } of page.Contents ?? [])
        yield { key: key.slice(location.prefix.length), bytes, tag, modifiedMs: modified?.getTime() }
      token = page.IsTruncated ? page.NextContinuationToken : undefined
      if (page.IsTruncated && !token)
        throw new QuorateError('unimplemented', `${this.url} cannot continue a list: it lacks ListObjectsV2`)
    } while (token !== undefined)
  }

  async remove(...keys: readonly string[]): Promise<void> {
    if (keys.length > 1 && (await this.#removeAtOnce(keys))) return
    for (const key of keys) await this.#requests.remove(key)
  }

  /**
   * Returns an empty object with its version. A ranged read of it is refused without an ETag, so a HEAD request fetches that. If
   * the object has content by then, the ETag belongs to other bytes, and the read fails.
   */
  async #getEmpty(key: string): Promise<VersionedObject | undefined> {
    const head = await this.#requests.head(key)
    if (head === undefined) return undefined
    if ((head.ContentLength ?? 0) === 0) return { bytes: emptyBytes, version: head.ETag ?? '' }
    throw new QuorateError('connect-failed', `${this.url}/${key} has changed while it was read`)
  }

  /**
   * Removes the keys in one request. Returns false if an object is left, or if the server refuses the request: some servers
   * require another checksum for it.
   */
  async #removeAtOnce(keys: readonly string[]): Promise<boolean> {
    const { client, sdk, location } = this.#requests
    const objects = keys.map((key) => ({ Key: location.prefix + key }))
    const input = { Bucket: location.bucket, Delete: { Objects: objects, Quiet: true } }
    try {
      const { Errors: errors = [] } = await this.#requests.run(
        { verb: 'remove', key: keys[0] ?? '' },
        (options) => client.send(new sdk.DeleteObjectsCommand(input), options),
      )
      return errors.length === 0
    } catch (error) {
      if (!isQuorateError(error, 'invalid-argument')) throw error
      return false
    }
  }

  #read(key: string, position: number, bytesMax: number): Promise<ObjectRange> {
    const { client, sdk } = this.#requests
    const input = { ...this.#requests.objectOf(key), Range: `bytes=${position}-${position + bytesMax - 1}` }
    return this.#requests.run({ verb: 'read', key, bytes: bytesMax }, async (options) => {
      try {
        const response = await client.send(new sdk.GetObjectCommand(input), options)
        const bytes = await readBody(response.Body as AsyncIterable<Uint8Array>, bytesMax)
        // A real object comes with an ETag or a range. Without both, the body may be an error document.
        if ((response.ETag ?? response.ContentRange) === undefined)
          requireSuccess(bytes, { needsDocument: false })
        const totalBytes = Number(response.ContentRange?.split('/')[1] ?? bytes.length)
        return { bytes, version: response.ETag ?? '', totalBytes }
      } catch (error) {
        // An empty object has no range.
        if (statusOf(error) !== 416) throw error
        return { bytes: emptyBytes, version: '', totalBytes: position }
      }
    })
  }
}

async function readBody(body: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of body) {
    bytes += chunk.length
    if (bytes > bytesMax) throw new Error('the endpoint ignores the header Range')
    chunks.push(chunk)
  }
  return concatBytes(chunks)
}
