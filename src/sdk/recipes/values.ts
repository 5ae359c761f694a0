import { copyBytes, parseExactJson, printableBytes, QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import type {
  CompareInput,
  Key,
  KeyStore,
  KeyValueList,
  ListOptions,
  PutInput,
  PutOptions,
} from '../api/index.ts'
import { type TtlLeases, ttlSecondsOf } from './ttl-leases.ts'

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
    return parseExactJson(text) as T
  } catch (cause) {
    const name = printableBytes(pair.key)
    throw new QuorateError('invalid-argument', `the value of ${name} is not JSON`, { cause })
  }
}

/** The result of `listJson`. */
export interface JsonList<T>
  extends ReadonlyArray<Omit<KeyValue, 'key' | 'value'> & { readonly key: string; readonly value: T }>,
    Pick<KeyValueList, 'revision' | 'count' | 'more'> {}

/** Error `invalid-argument` if a key is not UTF-8, or a value is not JSON. */
export async function listJson<T>(store: KeyStore, prefix: Key, options?: ListOptions): Promise<JsonList<T>> {
  const list = await store.list(prefix, options)
  const pairs = list.map((pair) => {
    const key = utf8Decode(pair.key)
    if (key !== undefined) return { ...pair, key, value: jsonOf<T>(pair) }
    throw new QuorateError('invalid-argument', `the key ${printableBytes(pair.key)} is not text in UTF-8`)
  })
  return Object.assign(pairs, { revision: list.revision, count: list.count, more: list.more })
}

/** Puts the value if the key still has this modRevision; 0 means that it does not exist. Returns whether it did. */
export async function putIf(
  store: KeyStore,
  leases: TtlLeases,
  pair: { readonly key: Key; readonly modRevision: number },
  value: Key,
  { lease, ttlSeconds: givenTtl, ...call }: WriteOptions = {},
): Promise<boolean> {
  const ttlSeconds = ttlSecondsOf('put', { ttlSeconds: givenTtl, lease })
  const { modRevision } = pair
  const put = async (
    written: Pick<PutInput, 'value' | 'lease'> & { readonly key: Key },
  ): Promise<boolean> => {
    const compare = [hasModRevision(written.key, modRevision)]
    return (await store.transaction({ compare, success: [{ kind: 'put', ...written }] }, call)).succeeded
  }
  if (ttlSeconds === undefined) return put({ key: pair.key, value, lease })
  const copies = { key: copyOf(pair.key), value: copyOf(value) }
  return leases.use([ttlSeconds], call, ([id]) => put({ ...copies, lease: id }))
}

/** Copies bytes that are used after the call has returned. Other values are returned as they are, for the store to check. */
export function copyOf<Given>(given: Given): Given {
  return Object.prototype.toString.call(given) === '[object Uint8Array]'
    ? (copyBytes(given as Uint8Array) as Given)
    : given
}

export function hasModRevision(key: Key, modRevision: number): CompareInput {
  return { key, target: 'mod', number: modRevision }
}
