/** The number of hash slots, as in Redis Cluster. */
export const slotCount = 16_384

const table = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8
  for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)
  return crc
})

/**
 * The slot of a key, as in Redis Cluster: CRC-16/XMODEM modulo 16,384. If the key has a hash tag, only the tag counts, so
 * `{user7}:name` and `{user7}:cart` share a slot.
 */
export function slotOf(key: string): number {
  let first = 0
  let end = key.length
  const open = key.indexOf('{')
  if (open >= 0) {
    const close = key.indexOf('}', open + 1)
    if (close > open + 1) {
      first = open + 1
      end = close
    }
  }
  let crc = 0
  for (let i = first; i < end; i++) {
    crc = ((crc << 8) & 0xffff) ^ (table[(crc >>> 8) ^ (key.charCodeAt(i) & 0xff)] as number)
  }
  return crc % slotCount
}
