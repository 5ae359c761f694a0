import { emptyBytes, QuorateError } from '../util/index.ts'
import { nameOf, statusOf } from './failures.ts'
import { bodyOf, type Requests } from './requests.ts'

type Condition = { readonly IfMatch: string } | { readonly IfNoneMatch: '*' }

/**
 * Implements `ObjectStore.putIf`. HTTP wants the ETag back as it came, in quotes, but Ceph's gateway and DigitalOcean Spaces are
 * reported to match it only without them. So if a store refuses an ETag that it still reports, the write is repeated with the
 * other form.
 */
export async function putIf(
  requests: Requests,
  key: string,
  bytes: Uint8Array,
  expected: string | undefined,
): Promise<boolean> {
  if (expected === undefined) return await put(requests, key, bytes, { IfNoneMatch: '*' })
  // Some stores take an empty condition for none.
  if (expected === '')
    throw new QuorateError(
      'unimplemented',
      `${requests.location.url} reports no ETag for ${key}, and backups need one`,
    )
  const isUnchanged = async (): Promise<boolean> => (await requests.head(key))?.ETag === expected
  if (await put(requests, key, bytes, { IfMatch: expected })) return true
  if (!(await isUnchanged())) return false

  const otherForm = { IfMatch: expected.startsWith('"') ? expected.slice(1, -1) : `"${expected}"` }
  // A store that ignores a condition in this form would overwrite a concurrent write. The probe finds out: such a store creates
  // the missing object, although no ETag can match.
  const probe = `${key}.probe`
  if (await put(requests, probe, emptyBytes, otherForm)) {
    await requests.remove(probe)
    throw unsupported(requests)
  }
  if (await put(requests, key, bytes, otherForm)) return true
  if (await isUnchanged()) throw unsupported(requests)
  return false
}

function put(requests: Requests, key: string, bytes: Uint8Array, condition: Condition): Promise<boolean> {
  const { client, sdk } = requests
  const input = { ...requests.objectOf(key), ...bodyOf(bytes), ...condition }
  return requests.run({ verb: 'write', key, bytes: bytes.length }, async (options) => {
    try {
      await client.send(new sdk.PutObjectCommand(input), options)
      return true
    } catch (error) {
      if (statusOf(error) === 412 || ['PreconditionFailed', 'NoSuchKey'].includes(nameOf(error))) return false
      throw error
    }
  })
}

function unsupported({ location }: Requests): QuorateError {
  return new QuorateError(
    'unimplemented',
    `${location.url} refuses a conditional write (If-Match) although the object is unchanged, and backups need such writes`,
  )
}
