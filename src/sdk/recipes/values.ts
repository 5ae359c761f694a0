import { printableBytes, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import type { CompareInput, Key, KeyStore, PutOptions } from '../api/index.ts'

export type WriteOptions = Omit<PutOptions, 'ignoreLease' | 'previous'>

/** The value of a pair as text. Error `invalid-argument` if it is not UTF-8. */
export function textOf({ key, value }: Pick<KeyValue, 'key' | 'value'>): string {
  const text = utf8Decode(value)
  if (text !== undefined) return text
  throw new QuorateError('invalid-argument', `the value of ${printableBytes(key)} is not text in UTF-8`)
}

/** The value of a pair as JSON. Error `invalid-argument`. The type is what the caller expects; it is not checked. */
export function jsonOf<T>(pair: Pick<KeyValue, 'key' | 'value'>): T {
  const text = textOf(pair)
  try {
    return JSON.parse(text) as T
  } catch (cause) {
    const name = printableBytes(pair.key)
    throw new QuorateError('invalid-argument', `the value of ${name} is not JSON`, { cause })
  }
}

export function jsonBytes(value: unknown): Uint8Array {
  const text: string | undefined = JSON.stringify(value)
  if (text !== undefined) return utf8Encode(text)
  throw new QuorateError('invalid-argument', `${typeof value} has no form in JSON`)
}

/** Puts the value if the key still has this modRevision; 0 means that it does not exist. Returns whether it did. */
export async function putIf(
  store: KeyStore,
  { key, modRevision }: { readonly key: Key; readonly modRevision: number },
  value: Key,
  { lease, ...call }: WriteOptions = {},
): Promise<boolean> {
  const { succeeded } = await store.transaction(
    {
      compare: [hasModRevision(key, modRevision)],
      success: [{ kind: 'put', key, value, lease }],
    },
    call,
  )
  return succeeded
}

export function hasModRevision(key: Key, modRevision: number): CompareInput {
  return { key, target: 'mod', number: modRevision }
}
