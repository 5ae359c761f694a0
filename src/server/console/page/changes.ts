import type { Removal, RemovalStep } from '../queue-data.ts'
import { type KeyVersion, post, RequestError } from './api.ts'
import { fromBase64, toAddress, toBase64 } from './bytes.ts'

/** The requests that change something. The server takes them only from users who have logged in. */

/** Writes the key if it is still at the version `base`, or still absent without one. Returns whether it was written. */
export async function putKey(
  key: Uint8Array,
  value: Uint8Array,
  base: KeyVersion | undefined,
): Promise<boolean> {
  const put = { key: toBase64(key), value: toBase64(value), ignore_lease: base !== undefined }
  return changeKey(key, base, { request_put: put })
}

/** Deletes the key if it is still at the version `base`. Returns whether it was deleted. */
export async function deleteKey(key: Uint8Array, base: KeyVersion): Promise<boolean> {
  return changeKey(key, base, { request_delete_range: { key: toBase64(key) } })
}

async function changeKey(
  key: Uint8Array,
  base: KeyVersion | undefined,
  operation: unknown,
): Promise<boolean> {
  const unchanged = {
    key: toBase64(key),
    target: 'MOD',
    result: 'EQUAL',
    mod_revision: base?.modRevision ?? 0,
  }
  const response = await change('/page/v3/kv/txn', { compare: [unchanged], success: [operation] })
  return (response as { succeeded?: boolean }).succeeded === true
}

/** The keys that exist as long as the lease. `id` is a number with sign, as text. */
export async function readLeaseKeys(id: string): Promise<readonly Uint8Array[]> {
  const response = await post('/page/v3/lease/timetolive', { ID: id, keys: true })
  return ((response as { keys?: readonly string[] }).keys ?? []).map(fromBase64)
}

export async function endLease(id: string): Promise<void> {
  await change('/page/v3/lease/revoke', { ID: id })
}

/** `to`: "start", "end", or a time in milliseconds since 1970. */
export async function moveGroup(group: string, topic: string, to: string): Promise<void> {
  await change(`/page/groups/move?${new URLSearchParams({ group, topic, to })}`, {})
}

export async function deleteGroup(group: string): Promise<void> {
  await change(`/page/groups/delete?${new URLSearchParams({ group })}`, {})
}

export async function setQueuePaused(queue: string, isPaused: boolean): Promise<void> {
  await change(`/page/queue/${isPaused ? 'pause' : 'resume'}?${new URLSearchParams({ queue })}`, {})
}

/** Retries or deletes one batch of dead letters. `letters` names one job, or gives a count and the latest time of arrival. */
export async function removeLetters(
  queue: string,
  letters: { readonly number: string } | { readonly count: string; readonly until: string },
  removal: Removal,
): Promise<RemovalStep> {
  return (await change(
    `/page/queue/${removal}?${new URLSearchParams({ queue, ...letters })}`,
    {},
  )) as RemovalStep
}

async function change(path: string, body: unknown): Promise<unknown> {
  return post(path, body).catch((error: unknown) => {
    const isForbidden = error instanceof RequestError && error.kind === 'forbidden'
    throw isForbidden ? new RequestError('forbidden', 'This user may not change this.') : error
  })
}

/** The address of a key in this page. */
export function addressOf(key: Uint8Array): string {
  return `#key/${toAddress(key)}`
}
