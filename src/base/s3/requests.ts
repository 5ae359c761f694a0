import { createHash } from 'node:crypto'
import { Backoff, type BackoffPolicy, type StoreLocation, type Time } from '../io/index.ts'
import { QuorateError } from '../util/index.ts'
import { failureOf, nameOf, statusOf } from './failures.ts'
import type { Sdk } from './lazy.cjs'
import type { S3Client } from './sdk.ts'

interface Request {
  /** For the message of an error. */
  readonly verb: 'read' | 'write' | 'list' | 'remove'
  readonly key: string
  /** The most bytes that the request transfers, which lengthen its timeout. Default: 0. */
  readonly bytes?: number
}

interface ObjectHead {
  readonly ETag?: string | undefined
  readonly ContentLength?: number | undefined
}

type Attempt<Result> = (options: { readonly abortSignal: AbortSignal }) => Promise<Result>

/** Attempts until the store has answered once, so that a wrong endpoint fails quickly. Afterwards, retries last half a minute. */
const firstAttemptsMax = 3
const attemptsMax = 8
const retries: BackoffPolicy = { firstMs: 250, maxMs: 16_000 }
/** An attempt gets this time, and more for its bytes. */
const responseMsMax = 15_000
const bytesPerMsMin = 128
/**
 * Attempts without any answer end after this total time, but not before the second one. So a store that drops packets is given up
 * about as soon as one that refuses them.
 */
const silenceMsMax = 45_000

class NoAnswerError extends Error {}

/** Sends requests with deadlines and retries. The client's own retries would not cover the body of a response. */
export class Requests {
  readonly sdk: Sdk
  readonly client: S3Client
  readonly location: StoreLocation
  readonly #time: Time
  #hasWorked = false

  constructor(sdk: Sdk, client: S3Client, location: StoreLocation, time: Time) {
    this.sdk = sdk
    this.client = client
    this.location = location
    this.#time = time
  }

  objectOf(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.location.bucket, Key: this.location.prefix + key }
  }

  /** Resolves with the ETag and size of an object, or with undefined if it is missing. */
  head(key: string): Promise<ObjectHead | undefined> {
    return this.run({ verb: 'read', key }, async (options) => {
      try {
        return await this.client.send(new this.sdk.HeadObjectCommand(this.objectOf(key)), options)
      } catch (error) {
        if (statusOf(error) !== 404) throw error
        return undefined
      }
    })
  }

  remove(key: string): Promise<void> {
    return this.run({ verb: 'remove', key }, async (options) => {
      try {
        await this.client.send(new this.sdk.DeleteObjectCommand(this.objectOf(key)), options)
      } catch (error) {
        // Unlike S3, some stores report a missing object. The first attempt may have removed it.
        if (nameOf(error) !== 'NoSuchKey') throw error
      }
    })
  }

  /** Runs `attempt` with a timeout, and retries it after transient failures. Errors: those of `ObjectStore`. */
  async run<Result>({ verb, key, bytes = 0 }: Request, attempt: Attempt<Result>): Promise<Result> {
    const backoff = new Backoff(retries, { time: this.#time })
    const timeoutMs = responseMsMax + bytes / bytesPerMsMin
    let silencesLeft = Math.max(2, Math.ceil(silenceMsMax / timeoutMs))
    for (let count = 1; ; count++) {
      try {
        const result = await this.#within(timeoutMs, attempt)
        this.#hasWorked = true
        return result
      } catch (error) {
        const { code, text } = failureOf(error)
        if (error instanceof NoAnswerError) silencesLeft--
        const isLast = silencesLeft === 0 || count >= (this.#hasWorked ? attemptsMax : firstAttemptsMax)
        if (code !== 'connect-failed' || isLast) {
          // The cleanup after this failure gets only `firstAttemptsMax` attempts, so that it does not wait as long again.
          if (code === 'connect-failed') this.#hasWorked = false
          throw new QuorateError(code, `cannot ${verb} ${this.location.url}/${key}: ${text}`)
        }
      }
      await backoff.wait()
    }
  }

  /** Runs one attempt and rejects after `timeoutMs`. The abort signal alone would not end the client's search for credentials. */
  #within<Result>(timeoutMs: number, attempt: Attempt<Result>): Promise<Result> {
    const aborter = new AbortController()
    return new Promise((resolve, reject) => {
      const timer = this.#time.startTimer(timeoutMs, () => {
        reject(new NoAnswerError(`no answer for ${Math.round(timeoutMs / 1_000)} s`))
        aborter.abort()
      })
      void attempt({ abortSignal: aborter.signal })
        .then(resolve, reject)
        .finally(() => timer.cancel())
    })
  }
}

/** Returns the body of a write with its MD5, which the store checks. Many compatible servers lack S3's newer checksums. */
export function bodyOf(bytes: Uint8Array): { readonly Body: Uint8Array; readonly ContentMD5: string } {
  return { Body: bytes, ContentMD5: createHash('md5').update(bytes).digest('base64') }
}
