import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  decodeDataMembers,
  encodeDataMembers,
  withDataMember,
  withExpected,
  withoutDataMember,
} from './data-members.ts'

const empty = decodeDataMembers(undefined)
const urlOf = (id: bigint): string => `http://10.0.0.${id}:2380`
const joining = (id: bigint, isChecked = true) => ({ id, name: `d${id}`, peerUrls: [urlOf(id)], isChecked })

test('a node joins with a certificate or when an operator has allowed its URL, and only then', () => {
  assert.match(
    String(withDataMember(empty, joining(4n, false), [])),
    /run "quorate members add http:\/\/10.0.0.4:2380"/,
  )
  const checked = withDataMember(empty, joining(4n), [])
  assert.deepEqual(checked, { ...empty, members: [{ id: 4n, name: 'd4', peerUrls: [urlOf(4n)] }] })
  // It counts once, however its URL is written.
  const expected = withExpected(withExpected(empty, 'HTTP://10.0.0.4:2380/'), urlOf(4n))
  assert.deepEqual(expected.expected, [urlOf(4n)])
  assert.deepEqual(withDataMember(expected, joining(4n, false), []), checked)
})

test('a node with the URL of another member is refused, and so is one that was removed', () => {
  const list = withDataMember(empty, joining(4n), [])
  assert.ok(typeof list === 'object')
  const twin = { ...joining(5n), peerUrls: [urlOf(4n)] }
  assert.match(String(withDataMember(list, twin, [])), /run "quorate members remove 0000000000000004"/)
  assert.match(String(withDataMember(list, joining(5n), [urlOf(5n)])), /^another member has the peer URL/)
  const left = withoutDataMember(list, 4n)
  assert.deepEqual(left, { ...empty, removed: [4n] })
  assert.match(String(withDataMember(left ?? empty, joining(4n), [])), /was removed/)
  assert.equal(withoutDataMember(list, 5n), undefined)
})

test('the list has a limit, so that its members leave connections to the voters', () => {
  const long = { ...joining(4n), name: 'd'.repeat(1_000) }
  assert.match(String(withDataMember(empty, long, [])), /have more than 1000 characters/)
  const members = Array.from({ length: 200 }, (_, i) => ({
    id: BigInt(i),
    name: '',
    peerUrls: [`http://d${i}:2380`],
  }))
  const full = { ...empty, members }
  assert.equal(withDataMember(full, joining(200n), []), 'there are 200 data members already')
  assert.ok(typeof withDataMember(full, joining(7n), []) === 'object', 'a member can still move')
})

test('a member can come back with another address, and nobody has to allow that', () => {
  const list = withDataMember(empty, joining(4n), [])
  assert.ok(typeof list === 'object')
  const moved = withDataMember(list, { ...joining(4n, false), peerUrls: [urlOf(7n)] }, [])
  assert.deepEqual(moved, { ...empty, members: [{ id: 4n, name: 'd4', peerUrls: [urlOf(7n)] }] })
})

test('the entry in the catalog is JSON, and keeps what a later release has added', () => {
  const value = utf8Encode(
    '{"members":[{"id":"0000000000000004","name":"d4","peerUrls":["http://10.0.0.4:2380"]}],' +
      '"removed":["0000000000000005"],"expected":[],"later":1}',
  )
  const list = decodeDataMembers(value)
  assert.deepEqual(list, {
    members: [{ id: 4n, name: 'd4', peerUrls: [urlOf(4n)] }],
    removed: [5n],
    expected: [],
  })
  assert.deepEqual(
    JSON.parse(utf8Decode(encodeDataMembers(list, value)) ?? ''),
    JSON.parse(utf8Decode(value) ?? ''),
  )
})
