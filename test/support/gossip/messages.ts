import * as fc from 'fast-check'
import { utf8Encode } from '../../../src/base/util/index.ts'
import { accusersMax, addressBytesMax, keyBytesMax } from '../../../src/cluster/swim/codec.ts'
import {
  type Digest,
  type Entry,
  type MemberRecord,
  type MemberState,
  type Message,
  memberStatuses,
  type Piggyback,
} from '../../../src/cluster/swim/contract.ts'

const plain = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
  fc.record<T>(model, { noNullPrototype: true })
const number = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat())
const generation = number.map((value) => value % 2 ** 52)
const count = fc.nat({ max: 0xffff_ffff })
const u32 = fc.nat({ max: 0xffff_ffff })
const textOf = (bytesMax: number): fc.Arbitrary<string> =>
  fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: 20 })
    .filter((text) => utf8Encode(text).length <= bytesMax)

/** Any message that the format allows, with ids and clusters from the given ones. */
export function anyMessage({
  id,
  cluster,
}: {
  id: fc.Arbitrary<bigint>
  cluster: fc.Arbitrary<bigint>
}): fc.Arbitrary<Message> {
  const base = { id, generation, incarnation: count, address: textOf(addressBytesMax) }
  const alive: fc.Arbitrary<MemberRecord> = plain({
    ...base,
    status: fc.constant('alive'),
    accusers: fc.constant([]),
    endedSeconds: fc.constant(0),
  })
  const record: fc.Arbitrary<MemberRecord> = fc.oneof(
    alive,
    plain({
      ...base,
      status: fc.constant('suspected' as const),
      accusers: fc.array(id, { maxLength: accusersMax }),
      endedSeconds: fc.constant(0),
    }),
    plain({
      ...base,
      status: fc.constantFrom('failed' as const, 'left' as const, 'removed' as const),
      accusers: fc.constant([]),
      endedSeconds: count,
    }),
  )
  const value = fc.uint8Array({ maxLength: 30 })
  const entryOf = (first: number, end: number): fc.Arbitrary<Entry> =>
    plain({ key: textOf(keyBytesMax), version: fc.integer({ min: first, max: end }), value })
  const digest: fc.Arbitrary<Digest> = plain({
    id,
    generation,
    incarnation: count,
    status: fc.constantFrom(...memberStatuses),
    version: number,
  })
  const state: fc.Arbitrary<MemberState> = plain({
    record,
    since: fc.constant(4),
    version: fc.constant(9),
    entries: fc.array(entryOf(5, 9), { maxLength: 2 }),
  })
  const piggyback: fc.Arbitrary<Piggyback> = fc.oneof(
    plain({ kind: fc.constant('record' as const), record }),
    plain({ kind: fc.constant('entry' as const), owner: id, generation, entry: entryOf(1, 1000) }),
  )
  const head = {
    cluster,
    from: alive,
    to: fc.oneof(fc.constant(0n), id),
    piggybacks: fc.array(piggyback, { maxLength: 3 }),
  }
  return fc.oneof(
    plain({
      ...head,
      kind: fc.constantFrom('ping' as const, 'ack' as const, 'nack' as const),
      sequence: u32,
    }),
    plain({
      ...head,
      kind: fc.constant('pingRequest' as const),
      sequence: u32,
      target: id,
    }),
    plain({
      ...head,
      kind: fc.constant('compare' as const),
      first: fc.constant(5n),
      end: fc.constantFrom(0n, 6n, 2n ** 63n),
      checksum: u32,
      digests: fc.array(digest, { maxLength: 3 }),
    }),
    plain({
      ...head,
      kind: fc.constant('update' as const),
      states: fc.array(state, { maxLength: 2 }),
      wanted: fc.array(digest, { maxLength: 3 }),
      next: fc.oneof(fc.constant(0n), id),
    }),
  )
}
