/** UUIDs as strings: 32 hexadecimal digits, which work as keys of a Map. Kafka's own tools show them in base64. */
import { assert } from '../../base/util/index.ts'

/** The UUID that Kafka uses for "no id". */
export const zeroUuid: string = '0'.repeat(32)

const digits: Uint8Array = Uint8Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0))
const scratch: Uint8Array = new Uint8Array(32)
const decoder = new TextDecoder()

/** The digits of the 16 bytes from `start` on. One native call is twice as fast as a string for each byte. */
export function uuidFromBytes(bytes: Uint8Array, start: number): string {
  for (let i = 0; i < 16; i++) {
    const byte = bytes[start + i] as number
    scratch[2 * i] = digits[byte >> 4] as number
    scratch[2 * i + 1] = digits[byte & 15] as number
  }
  return decoder.decode(scratch)
}

/** Writes the 16 bytes of `uuid` to `bytes` from `start` on. */
export function uuidToBytes(uuid: string, bytes: Uint8Array, start: number): void {
  assert(uuid.length === 32, 'a UUID has 32 digits')
  for (let i = 0; i < 16; i++) {
    bytes[start + i] = (digitValue(uuid.charCodeAt(2 * i)) << 4) | digitValue(uuid.charCodeAt(2 * i + 1))
  }
}

function digitValue(code: number): number {
  // 0-9 are 0x30-0x39, a-f are 0x61-0x66.
  const value = code < 0x3a ? code - 0x30 : code - 0x57
  assert(value >= 0 && value < 16, 'a UUID has lower-case hexadecimal digits')
  return value
}
