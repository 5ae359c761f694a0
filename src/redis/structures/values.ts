export type TypeName = 'string' | 'set' | 'hash' | 'sortedSet' | 'list' | 'stream'

/** An integer of 64 bits in its shortest form, or undefined. Redis takes no spaces, plus signs or leading zeros. */
export function parseInteger(value: string): bigint | undefined {
  if (!/^(0|-?[1-9][0-9]{0,18})$/.test(value)) return undefined
  const number = BigInt(value)
  return BigInt.asIntN(64, number) === number ? number : undefined
}
