import assert from 'node:assert/strict'
import test from 'node:test'
import { compareBytes, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { folderOf } from './key-level.ts'
import { searchKeys } from './key-search.ts'
import type { KeyRange, RangeRequest } from './own-calls.ts'
import { addressText, parseAddress } from './page/address.ts'
import { partitionChoices, recordChoiceOf, scanQuery } from './page/record-choice.ts'
import { PartitionCursor, type ReadBatches } from './partition-cursor.ts'
import { recordMatcher, reported } from './record-match.ts'

const record = (offset: number, fields: Partial<ReceivedRecord> = {}): ReceivedRecord => ({
  topic: 't',
  partition: 0,
  offset,
  timestamp: offset,
  key: undefined,
  value: undefined,
  headers: [],
  ...fields,
})

test('a record is found by a text in its key, value or headers, in any case and without a meaning of signs', () => {
  const found = record(0, {
    key: utf8Encode('Müller'),
    value: Uint8Array.of(0xff, ...utf8Encode('{"sum":1.5} (a-b)')),
    headers: [
      { key: 'trace', value: utf8Encode('7f') },
      { key: 'flag', value: undefined },
    ],
  })
  const partsWith = (text: string): string =>
    (['all', 'key', 'value', 'headers'] as const).filter((part) => recordMatcher(text, part)(found)).join()
  assert.deepEqual(['MÜLL', '"SUM":1.5} (a-', 'trace: 7F', 'flag', 'M.ller', '['].map(partsWith), [
    ...['all,key', 'all,value', 'all,headers', 'all,headers', '', ''],
  ])
})

test('a record with very many headers is cut, and says so', () => {
  const headers = Array.from({ length: 5_000 }, () => ({ key: '', value: undefined }))
  const { isCut, headers: shown } = reported(record(0, { headers }))
  assert.deepEqual([isCut, shown.length, reported(record(0)).isCut], [true, 1_024, undefined])
})

test('a cursor takes each record once in both directions, over gaps and large records, also if it is made again', async () => {
  const large = new Uint8Array(900_000)
  const offsets = [...Array(300).keys(), ...Array.from({ length: 300 }, (_, i) => 1e9 + 3 * i)]
  const all = offsets.map((offset, i) => record(offset, i > 280 && i < 320 ? { value: large } : {}))
  const range = { start: 0, end: 1e9 + 900 }
  let batches = 0
  const read: ReadBatches = async function* (from) {
    for (const each of all.filter(({ offset }) => offset >= from)) {
      batches++
      yield { records: [each], next: each.offset + 1 }
    }
    yield { records: [], next: range.end }
  }
  for (const isBackward of [false, true]) {
    const options = { isBackward, matches: () => false, span: 8, keptBytesMax: 4_000 }
    let cursor = new PartitionCursor(read, range, isBackward ? Number.MAX_SAFE_INTEGER : -1, options)
    const taken: number[] = []
    while (cursor.left > 0) {
      if (cursor.head === undefined) await cursor.fill()
      else {
        taken.push(cursor.head.offset)
        cursor.take()
        if (taken.length % 97 === 0) cursor = new PartitionCursor(read, range, cursor.place, options)
      }
    }
    assert.deepEqual(taken, isBackward ? offsets.toReversed() : offsets)
  }
  assert.ok(batches < 10 * all.length, `${batches} batches`)
})

test('the first separator that a key has is its only one', () => {
  const folder = (prefix: string, key: string, separators = '/:'): string | undefined => {
    const found = folderOf(utf8Encode(prefix), utf8Encode(key), utf8Encode(separators))
    return found && Buffer.from(found).toString()
  }
  assert.deepEqual(
    [folder('', 'user:7:a/b'), folder('user:7:', 'user:7:a/b'), folder('/web/', '/web/host:80')],
    ['user:', undefined, undefined],
  )
  assert.deepEqual([folder('', 'a/b.c', '.'), folder('', 'a/b', '')], ['a/b.', undefined])
})

/** All steps of a search among sorted keys, of which the user may read those in `ranges`, or all. */
async function searchAll(keys: readonly string[], text: string, ranges?: readonly KeyRange[]) {
  const pairs = keys.map((key) => ({
    key: utf8Encode(key),
    value: new Uint8Array(0),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    lease: 0n,
  }))
  const calls = {
    readableRanges: async () => ranges ?? [],
    range: async ({ key, rangeEnd, limit }: RangeRequest) => {
      const isEndless = rangeEnd.length === 1 && rangeEnd[0] === 0
      if (ranges !== undefined && isEndless)
        throw new GrpcError(grpcStatus.permissionDenied, 'permission denied')
      const found = pairs.filter(
        (pair) => compareBytes(pair.key, key) >= 0 && (isEndless || compareBytes(pair.key, rangeEnd) < 0),
      )
      return {
        header: undefined,
        kvs: found.slice(0, limit),
        more: found.length > limit,
        count: found.length,
      }
    },
  }
  const result = { found: [] as string[], scanned: 0, steps: 0, isRestricted: false }
  for (let next: string | undefined = ''; next !== undefined; result.steps++) {
    const step = await searchKeys(calls, { text, from: Buffer.from(next, 'base64'), user: 'alice' })
    result.found.push(...step.keys.map((key) => Buffer.from(key, 'base64').toString()))
    result.scanned += step.scanned
    result.isRestricted ||= step.isRestricted === true
    next = step.next
  }
  return result
}

test('a search of keys continues where it stopped, and covers what the user may read', async () => {
  const keys = Array.from(
    { length: 2_500 },
    (_, i) => `${String(i).padStart(4, '0')}${i % 50 === 0 ? '/Cart' : ''}`,
  )
  const carts = keys.filter((key) => key.endsWith('Cart'))
  assert.deepEqual(await searchAll(keys, 'cart'), {
    found: carts,
    scanned: 2_500,
    steps: 3,
    isRestricted: false,
  })
  const range = (key: string, end: string): KeyRange => ({ key: utf8Encode(key), end: utf8Encode(end) })
  assert.deepEqual(await searchAll(keys, 'cart', [range('2', '21'), range('005', '02'), range('00', '01')]), {
    found: [...carts.slice(0, 4), ...carts.slice(40, 42)],
    scanned: 300,
    steps: 1,
    isRestricted: true,
  })
})

test('an address keeps any name and option', () => {
  const { word, name, options } = parseAddress(
    addressText('group', 'a/b?c#%ü', { q: 'x&y=+ ', page: undefined }),
  )
  assert.deepEqual([word, name, [...options]], ['group', 'a/b?c#%ü', [['q', 'x&y=+ ']]])
  assert.equal(parseAddress('#group/%').name, undefined)
})

test('the options of an address choose records, or get an error that names them', () => {
  const query = (options: string): string => {
    const result = scanQuery(recordChoiceOf(new URLSearchParams(options)))
    return typeof result === 'string'
      ? result
      : String(new URLSearchParams(result)).replace('text=&in=all&schemas=', '')
  }
  assert.equal(query(''), '&backward=')
  assert.equal(query('partition=2&start=offset&at=1,200'), '&first=2&count=1&offset=1200')
  assert.equal(query('start=time&at=1970-01-01T01:00:02%2B01:00&toward=earlier'), '&backward=&time=2000')
  assert.match(query('start=offset&at=-1'), /"-1" is no offset/)
  assert.match(query('start=time&at=noon'), /"noon" is no time/)
  assert.match(query('partition=0-256'), /no range of up to 256/)
  assert.deepEqual(partitionChoices(300).slice(0, 3), [
    ['', 'Partitions 0–255'],
    ['256-299', 'Partitions 256–299'],
    ['0', 'Partition 0'],
  ])
})
