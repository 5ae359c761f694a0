import type { SeededRandom } from '../../../src/base/util/index.ts'
import { writeBatch, zeroUuid } from '../../../src/kafka/codec/index.ts'
import { type Field, includes, readTable } from '../../../tools/kafka-codec/table.ts'

const { structs } = readTable()
const numbers = [0, 0, 0, 1, 1, -1, 2, 5, 1000, 2_147_483_647, -2_147_483_648]
const texts = [
  'orders',
  'orders',
  'orders',
  'other',
  '',
  'a/b',
  '.',
  'x'.repeat(300),
  'retention.ms',
  '-5',
  'é\u0000',
]
const uuids = [zeroUuid, '01010101010101010101010101010101', 'ffffffffffffffffffffffffffffffff']

/** Half of the values of these fields are ordinary ones. Otherwise most requests would be refused for them, and nothing else. */
const ordinary: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['acks', -1],
  ['transactionalId', undefined],
  ['sessionId', 0],
  ['sessionTimeoutMs', 10_000],
  ['currentLeaderEpoch', -1],
  ['generationId', -1],
  ['generationIdOrMemberEpoch', -1],
  ['memberId', ''],
  ['keyType', 0],
  ['transactionTimeoutMs', 60_000],
  ['replicationFactor', 1],
  ['resourceType', 2],
])

/** A message that can be written in this version, with values that a client could send by mistake. */
export function strangeMessage(struct: string, version: number, random: SeededRandom): object {
  const fields = structs.get(struct)?.fields ?? []
  return Object.fromEntries(fields.map((field) => [field.name, strangeValue(field, version, random)]))
}

function strangeValue(field: Field, version: number, random: SeededRandom): unknown {
  const { type, isArray, nullable, versions, tag, initial } = field
  const exists = includes(versions, version)
  const canBeOrdinary = ordinary.get(field.name) !== undefined || nullable !== undefined
  if (exists && ordinary.has(field.name) && canBeOrdinary && random.chance(0.5))
    return ordinary.get(field.name)
  const mayBeNull =
    (nullable !== undefined && includes(nullable, version)) || (tag !== undefined && structs.has(type))
  if (
    (!exists && (nullable !== undefined || tag !== undefined) && !isArray) ||
    (exists && mayBeNull && random.chance(0.2))
  )
    return undefined
  if (isArray) {
    const length = exists ? random.between(0, 4) : 0
    return Array.from({ length }, () =>
      strangeValue({ ...field, isArray: false, nullable: undefined }, version, random),
    )
  }
  const pick = <T>(values: readonly T[]): T => values[random.between(0, values.length)] as T
  switch (type) {
    case 'bool':
      return exists ? random.chance(0.5) : initial === 'true'
    case 'string':
      return exists ? pick(texts) : ''
    case 'uuid':
      return exists ? pick(uuids) : zeroUuid
    case 'bytes':
      return new Uint8Array(random.between(0, 20)).fill(random.between(0, 256))
    case 'records': {
      const batch = writeBatch([{ value: new Uint8Array(10) }], {
        timestamp: pick(numbers),
        producerId: pick(numbers),
        producerEpoch: random.between(-1, 3),
        baseSequence: random.between(-1, 2),
        isTransactional: random.chance(0.3),
      })
      if (random.chance(0.3)) batch[random.between(0, batch.length)] = random.between(0, 256)
      return [batch.subarray(0, random.chance(0.2) ? random.between(0, batch.length) : batch.length)]
    }
  }
  if (structs.has(type)) return strangeMessage(type, version, random)
  if (!exists) return Number(initial ?? 0)
  if (type === 'int64') return pick([...numbers, 2 ** 62, -(2 ** 62)])
  return type === 'int8'
    ? (pick(numbers) << 24) >> 24
    : type === 'int16'
      ? (pick(numbers) << 16) >> 16
      : pick(numbers)
}
