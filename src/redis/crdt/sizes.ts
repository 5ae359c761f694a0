// Estimates of the memory that values take. Tombstones do not count: they go by themselves, and a delete must free memory.
import { LoneValue } from '../clocks/index.ts'
import type { CrdtKey, PartName } from './crdt-key.ts'
import { hasValue, type Register } from './register.ts'

/** The estimated memory of a register, without the characters of its name and value. */
const overheadBytes: Readonly<Record<PartName, number>> = {
  string: 72,
  expiry: 0,
  hash: 72,
  set: 120,
  sortedSet: 180,
  list: 130,
  stream: 200,
}
const collectionBytes = 600
/** `bytesOfKey` looks at no more registers of a collection than this, including tombstones. */
const sampledCountMax = 256

/** Estimates the memory of a register. `name` is the key for a string, and the field for any other register. */
export function bytesOfRegister(part: PartName, name: string, register: Register<unknown>): number {
  if (register instanceof LoneValue) return overheadBytes[part] + name.length + sizeOf(register.value)
  if (!hasValue(register)) return 0
  return register.values.reduce((sum, { value }) => sum + sizeOf(value), overheadBytes[part] + name.length)
}

/** What a collection takes besides its elements. */
export function bytesOfCollection(key: string): number {
  return collectionBytes + key.length
}

/** Estimates the memory of a key's visible value. For a large collection, it extrapolates from a sample. */
export function bytesOfKey(key: string, crdtKey: CrdtKey): number {
  const { type = 'string' } = crdtKey
  if (type === 'string') return bytesOfRegister(type, key, crdtKey.register(type, ''))
  let [bytes, liveCount, seenCount] = [0, 0, 0]
  for (const [field, register] of crdtKey.registers(type)) {
    bytes += bytesOfRegister(type, field, register)
    liveCount += Number(hasValue(register))
    if (++seenCount >= sampledCountMax) break
  }
  const average = liveCount === 0 ? overheadBytes[type] : bytes / liveCount
  return bytesOfCollection(key) + Math.round(average * crdtKey.count(type))
}

function sizeOf(value: unknown): number {
  return typeof value === 'string' ? value.length : 0
}
