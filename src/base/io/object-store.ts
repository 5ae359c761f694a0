import { QuorateError } from '../util/index.ts'

/**
 * The objects below one prefix of a bucket. Keys are relative to it. An object appears whole or not at all, and reads and lists
 * show every write that has resolved. A write that rejects may still take effect.
 *
 * Errors of all methods, after their retries: `connect-failed`, `auth-failed`, `permission-denied`; `address-invalid` without the
 * bucket; `unimplemented` if the store lacks a feature; `invalid-argument` for any other refusal. No message contains a
 * credential.
 */
export interface ObjectStore {
  /** The URL of the bucket and the prefix, without a slash at the end. */
  readonly url: string
  /** Reads a small object at once. Undefined if it is missing. Error `data-damaged`: it is larger than `bytesMax`. */
  get(key: string, bytesMax: number): Promise<VersionedObject | undefined>
  /**
   * Compare-and-swap: writes if the object has the version `expected`, or if it is missing and `expected` is undefined. Resolves
   * with whether it wrote. False can also mean that the first attempt wrote, and a retry then found the new version.
   */
  putIf(key: string, bytes: Uint8Array, expected: string | undefined): Promise<boolean>
  /**
   * Writes an object of unknown size, with bounded memory. The key must be new, so that an object there proves that the upload
   * succeeded.
   */
  upload(key: string): ObjectUpload
  /** Reads an object that never changes, or a part of it, with bounded memory. Error: `file-not-found`. */
  download(key: string, range?: ByteRange): AsyncGenerator<Uint8Array, void, void>
  /** The objects whose keys begin with `prefix`, in ascending order. With `after`, only those with larger keys. */
  list(prefix: string, after?: string): AsyncIterable<ListedObject>
  /** Removes at most `removedKeysMax` objects. A missing object is no error. */
  remove(...keys: readonly string[]): Promise<void>
}

export interface ByteRange {
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export const wholeRange: ByteRange = { start: 0, end: Number.POSITIVE_INFINITY }

/** An object in a listing. Some servers report only the key, so the other fields can be undefined. */
export interface ListedObject {
  readonly key: string
  readonly bytes: number | undefined
  /** A value that changes with the content. Compare it only with tags from listings, not with a `version`. */
  readonly tag: string | undefined
  /** When it was last written, by the clock of the store. S3 tells whole seconds. */
  readonly modifiedMs: number | undefined
}

export interface VersionedObject {
  readonly bytes: Uint8Array
  readonly version: string
}

/** An upload in progress. Await each call before the next. */
export interface ObjectUpload {
  /** Waits while the store is behind. `bytes` must not change afterwards. Error: `request-too-large`. */
  write(bytes: Uint8Array): Promise<void>
  finish(): Promise<void>
  /** Discards an unfinished upload as far as possible. It never rejects. */
  abort(): Promise<void>
}

export interface StoreLocation {
  /** The URL in its normal form, without a slash at the end. */
  readonly url: string
  /** The name of the bucket. Empty for a `file:` URL. */
  readonly bucket: string
  /** What all keys begin with: empty, or with a slash at the end. For a `file:` URL, the path of the directory. */
  readonly prefix: string
}

/** The most keys that S3's DeleteObjects takes. */
export const removedKeysMax = 1_000
/** S3 keys have at most 1,024 bytes. This limit leaves room for the names below the prefix. */
const urlLengthMax = 500

/** Whether `text` is meant as a URL instead of a path. */
export function isStoreUrl(text: string): boolean {
  return /^[a-z][a-z\d+]+:\/\//i.test(text)
}

/** Parses an `s3:` or `file:` URL. Error `address-invalid`, whose message omits the text, because that may contain a secret. */
export function parseStoreUrl(text: string): StoreLocation {
  if (/[@?]/.test(text))
    throw invalid('cannot have credentials or options: set AWS_ACCESS_KEY_ID, AWS_ENDPOINT_URL and the like')
  if (text.length > urlLengthMax) throw invalid(`can have at most ${urlLengthMax} characters`)
  const [, bucket = '', path = ''] =
    /^(?:s3:\/\/(\w[\w.-]*)|file:\/\/)((?:\/[\w.=-]+)*)\/?$/i.exec(text) ?? []
  if (bucket + path === '' || /\/\.\.?(?:\/|$)/.test(path))
    throw invalid(
      'must have the form s3://BUCKET/PREFIX or file:///PATH, with letters, digits and . _ = - between the slashes',
    )
  if (bucket === '') return { url: `file://${path}`, bucket, prefix: `${path}/` }
  return { url: `s3://${bucket}${path}`, bucket, prefix: `${path}/`.slice(1) }
}

function invalid(problem: string): QuorateError {
  return new QuorateError('address-invalid', `the URL of an object store ${problem}`)
}
