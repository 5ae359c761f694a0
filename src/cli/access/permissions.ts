import { shownText } from '../../base/terminal/index.ts'
import { emptyBytes, equalBytes, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { bytesJson } from '../shared/record-json.ts'

/** A range as in etcd's API: an empty `rangeEnd` means only `key`, and a zero byte means no end. */
export interface KeyRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

interface RangeWords {
  readonly key: string
  readonly end: string | undefined
  readonly isPrefix: boolean
  readonly isFromKey: boolean
}

const zero = Uint8Array.of(0)

/** Returns the range as etcdctl encodes it, so that each tool can revoke what the other has granted. Error: `flag-invalid`. */
export function rangeOf({ key: text, end, isPrefix, isFromKey }: RangeWords): KeyRange {
  if ([end !== undefined, isPrefix, isFromKey].filter(Boolean).length > 1)
    throw new QuorateError('flag-invalid', 'give only one of END, --prefix and --from-key')
  if (text === '' && !isPrefix && !isFromKey && !end)
    throw new QuorateError('flag-invalid', 'the key is empty; add --prefix for all keys')
  const key = text === '' ? zero : utf8Encode(text)
  if (isFromKey || (isPrefix && text === '')) return { key, rangeEnd: zero }
  return { key, rangeEnd: isPrefix ? prefixEnd(key) : utf8Encode(end ?? '') }
}

export function rangeText(range: KeyRange): string {
  const key = `"${shownText(range.key)}"`
  const texts = {
    key: `the key ${key}`,
    prefix: `keys that begin with ${key}`,
    from: `keys from ${key} on`,
    range: `keys from ${key} up to "${shownText(range.rangeEnd)}"`,
    all: 'all keys',
  }
  return texts[kindOf(range)]
}

export function rangeJson(range: KeyRange): object {
  const covers = kindOf(range)
  return {
    covers,
    ...(covers !== 'all' && bytesJson('key', range.key)),
    ...(covers === 'range' && bytesJson('end', range.rangeEnd)),
  }
}

function kindOf({ key, rangeEnd }: KeyRange): 'key' | 'prefix' | 'from' | 'range' | 'all' {
  if (rangeEnd.length === 0) return 'key'
  if (equalBytes(rangeEnd, zero)) return key.length === 0 || equalBytes(key, zero) ? 'all' : 'from'
  return equalBytes(rangeEnd, prefixEnd(key)) ? 'prefix' : 'range'
}

function prefixEnd(key: Uint8Array): Uint8Array {
  const last = key.findLastIndex((byte) => byte < 0xff)
  return last < 0 ? emptyBytes : key.subarray(0, last + 1).map((byte, at) => (at === last ? byte + 1 : byte))
}
