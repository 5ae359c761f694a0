/**
 * base/s3: an `ObjectStore` on Amazon S3 and compatible servers. AWS's client signs the requests, and finds credentials, region
 * and endpoint. It is loaded when the first store is opened.
 *
 * Every request has a bounded body and a deadline, so a retry repeats little and nothing waits for ever.
 *
 * Files in reading order: `store`, `upload`, `conditional-put`, `requests` (retries), `replies` (errors after status 200),
 * `failures` (their causes in words), `sdk`.
 * Limits: https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html
 */
export { openS3Store } from './store.ts'
