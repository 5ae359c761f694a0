import { ByteReader, ByteWriter, type NodeId } from '../../base/util/index.ts'

/** What a node tells the controller each second. */
export interface NodeReport extends SpareSpace {
  readonly hasKafkaListener: boolean
  readonly replicas: readonly ReplicaReport[]
}

/** What a node may still use for data. Undefined: unknown, or no limit. */
export interface SpareSpace {
  readonly diskBytes: number | undefined
  readonly memoryBytes: number | undefined
}

export interface ReplicaReport {
  readonly number: number
  readonly bytes: number
  /** What a new replica has fetched so far. */
  readonly copiedBytes: number
  /** Only the group's leader reports this. */
  readonly led?: LeaderReport | undefined
}

export interface LeaderReport {
  readonly term: number
  /** The number of writes since the replica started. */
  readonly operations: number
  readonly units: number
  readonly dutyPercent: number
  /** The epoch of the newest configuration. The next three fields describe that configuration too. */
  readonly epoch: number
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  /** Whether the configuration is committed, and not joint. */
  readonly isSettled: boolean
}

/**
 * Shape: `u8 has listener | varint disk + 1 | varint memory + 1 | varint count | count times replica`, with 0 for unknown space.
 * - replica: `varint number | varint bytes | varint copied | u8 0`, or from a leader `u8 1` (2 if settled) and then
 *   `varint term | varint operations | varint units | varint duty | varint epoch | ids voters | ids learners`
 * - ids: `varint count | count times u64`
 */
export function encodeReport({ hasKafkaListener, diskBytes, memoryBytes, replicas }: NodeReport): Uint8Array {
  const writer = new ByteWriter()
  const write = (...values: number[]): void => {
    for (const value of values)
      writer.varint(Math.min(Math.max(0, Math.round(value)), Number.MAX_SAFE_INTEGER))
  }
  writer.u8(Number(hasKafkaListener))
  write(
    ...[diskBytes, memoryBytes].map((bytes) => (bytes === undefined ? 0 : Math.max(0, bytes) + 1)),
    replicas.length,
  )
  for (const { number, bytes, copiedBytes, led } of replicas) {
    write(number, bytes, copiedBytes)
    writer.u8(led === undefined ? 0 : 1 + Number(led.isSettled))
    if (led === undefined) continue
    write(led.term, led.operations, led.units, led.dutyPercent, led.epoch)
    for (const ids of [led.voters, led.learners]) {
      write(ids.length)
      for (const id of ids) writer.u64(id)
    }
  }
  return writer.copy()
}

/** Errors: those of `ByteReader`. */
export function decodeReport(bytes: Uint8Array): NodeReport {
  const reader = new ByteReader(bytes)
  const list = <Item>(read: () => Item): Item[] => {
    const items: Item[] = []
    for (let count = reader.varint(); count > 0; count--) items.push(read())
    return items
  }
  const space = (): number | undefined => {
    const value = reader.varint()
    return value === 0 ? undefined : value - 1
  }
  const led = (kind: number): LeaderReport | undefined => {
    if (kind === 0) return undefined
    const [term, operations, units, dutyPercent, epoch] = [
      reader.varint(),
      reader.varint(),
      reader.varint(),
      reader.varint(),
      reader.varint(),
    ]
    const [voters, learners] = [list(() => reader.u64()), list(() => reader.u64())]
    return { term, operations, units, dutyPercent, epoch, voters, learners, isSettled: kind === 2 }
  }
  return {
    hasKafkaListener: reader.u8() === 1,
    diskBytes: space(),
    memoryBytes: space(),
    replicas: list(() => ({
      number: reader.varint(),
      bytes: reader.varint(),
      copiedBytes: reader.varint(),
      led: led(reader.u8()),
    })),
  }
}
