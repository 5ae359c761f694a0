/**
 * Keys as a tree: a key such as "/services/web/1" is the key "1" in the folder "/services/web/". A *level* is everything directly
 * in one folder. These functions take keys in order and say what is on the level of a prefix.
 */

/**
 * The folder directly below `prefix` that contains the key, or undefined if the key itself is on this level. The first of the
 * `separators` that a key has is its only one. So "/web/10.0.0.7:80" does not fold at ":", and all keys of a folder fold alike.
 */
export function folderOf(
  prefix: Uint8Array,
  key: Uint8Array,
  separators: Uint8Array,
): Uint8Array | undefined {
  const separator = key.find((byte) => separators.includes(byte))
  if (separator === undefined) return undefined
  // A separator at the start of a name belongs to it: "/services/" is one folder, and so is "//".
  const at = key.indexOf(separator, prefix.length + 1)
  return at === -1 ? undefined : key.subarray(0, at + 1)
}

/** The end of the range of all keys with the prefix. A single zero byte stands for the end of all keys, as in etcd. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  if (last === -1) return Uint8Array.of(0)
  const end = new Uint8Array(prefix.subarray(0, last + 1))
  end[last] = (prefix[last] as number) + 1
  return end
}

export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && prefix.every((byte, i) => byte === key[i])
}
