import assert from 'node:assert/strict'
import test from 'node:test'
import { latin1FromBytes, utf8Encode } from '../../base/util/index.ts'
import type { LoggedEntry } from '../../replication/groups/index.ts'
import { encodeSplit, partsOf } from './entry.ts'
import { UnitReader } from './unit-reader.ts'

/** The parts of a commit unit whose chunk has the version 1 and `text`. Each has four bytes of it. */
function unit(text: string, term: number, sequence: number): Uint8Array[] {
  return [
    ...partsOf([{ effects: utf8Encode(`\x01${text}`) }], {
      term,
      sequence,
      timeMs: 0,
      checksum: 0,
      partBytesMax: 4,
    }),
  ]
}

function read(reader: UnitReader, term: number, commands: readonly Uint8Array[]): string | undefined {
  const entries = commands.map(
    (command): LoggedEntry => ({ index: 0, term, size: 0, content: { kind: 'command', timeMs: 0, command } }),
  )
  const chunks = reader.read(entries)
  return chunks && Array.from(chunks, (chunk) => latin1FromBytes(chunk.subarray(1))).join()
}

test('the log gives the effects of whole units, without parts that are repeated or of another term', () => {
  const reader = new UnitReader({ index: 9, term: 1, sequence: 5 })
  const long = unit('longer', 1, 8)
  assert.equal(
    read(reader, 1, [...unit('old', 1, 5), ...unit('a', 1, 6), ...unit('b', 1, 7), ...long.slice(0, 1)]),
    'ab',
  )
  assert.equal(read(reader, 1, [...long, ...unit('abandoned', 1, 10).slice(0, 1)]), 'longer')
  assert.equal(read(reader, 2, [...unit('old', 1, 1), ...unit('c', 2, 1)]), 'c')
  assert.equal(read(reader, 2, [encodeSplit({ group: 3, first: 100 })]), undefined)
})
