import { bytesFromHex } from '../../src/base/util/index.ts'

/** Reads a file that is mostly zero: `size N`, then lines of `position bytes` in hex. */
export function sparseBytes(text: string): Uint8Array {
  const [first = '', ...lines] = text.trim().split('\n')
  const bytes = new Uint8Array(Number(first.replace('size ', '')))
  for (const line of lines) {
    const [position = '', content = ''] = line.split(' ')
    bytes.set(bytesFromHex(content), Number.parseInt(position, 16))
  }
  return bytes
}
