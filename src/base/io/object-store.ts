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
  /** Without a slash at the end. */
  readonly url: string
  /** Reads a small object at once. Undefined if it is missing. Error `data-damaged`: it is larger than `bytesMax`. */
  get(key: string, bytesMax: number): Promise<VersionedObject | undefined>
  /**
   * Compare-and-swap: writes if the object has the version `expected`, or with undefined if it is missing. False can also mean
   * that a retry has met the result of its own first attempt.
   */
  putIf(key: string, bytes: Uint8Array, expected: string | undefined): Promise<boolean>
  /** Writes an object of unknown size, with bounded memory. The key must be new, so that its object proves success. */
  upload(key: string): ObjectUpload
  /** Reads an object that never changes, or a part of it, with bounded memory. Error: `file-not-found`. */
  download(key: string, range?: ByteRange): AsyncGenerator<Uint8Array, void, void>
  /** The objects whose keys begin with `prefix`, in ascending order. With `after`, only those with larger keys. */
  list(prefix: string, after?: string): AsyncIterable<ListedObject>
  /** At most `removedKeysMax` at once. A missing object is no error. */
  remove(...keys: readonly string[]): Promise<void>
}

export interface ByteRange {
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export const wholeRange: ByteRange = { start: 0, end: Number.POSITIVE_INFINITY }

/** Some servers tell only the key. */
export interface ListedObject {
  readonly key: string
  readonly bytes: number | undefined
  /** It changes with the content. Only lists have it in this form. */
  readonly tag: string | undefined
  /** When it was last written, by the clock of the store. S3 tells whole seconds. */
  readonly modifiedMs: number | undefined
}

export interface VersionedObject {
  readonly bytes: Uint8Array
  readonly version: string
}

/** Await each call before the next. */
export interface ObjectUpload {
  /** Waits while the store is behind. `bytes` must not change afterwards. Error: `request-too-large`. */
  write(bytes: Uint8Array): Promise<void>
  finish(): Promise<void>
  /** Discards an unfinished upload as far as possible. It never rejects. */
  abort(): Promise<void>
}

export interface StoreLocation {
  /** In its normal form. */
  readonly url: string
  /** Empty for a directory. */
  readonly bucket: string
  /** Empty, or with a slash at the end. For a directory, its path. */
  readonly prefix: string
}

/** As many as S3's DeleteObjects takes. */
export const removedKeysMax = 1_000
/** Leaves room in the 1,024 bytes of an S3 key. */
const urlLengthMax = 500

/** Whether `text` is meant as a URL instead of a path. */
export function isStoreUrl(text: string): boolean {
  return /^[a-z][a-z\d+]+:\/\//i.test(text)
}

/** Error `address-invalid`. It does not repeat the text, which may contain a secret. */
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
