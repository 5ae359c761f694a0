import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import { decodeSettings, encodeSettings, readChanges, Settings, withChanges } from './settings.ts'

function outcome(line: string): string {
  const read = readChanges(line.split(' '))
  return 'error' in read ? read.error.replace(/.*\) - /, '') : JSON.stringify(read.changes)
}

test('values are stored as CONFIG GET shows them, and wrong ones get the errors of Redis', () => {
  const cases = [
    ['MaxMemory 2MB', '{"maxmemory":"2097152"}'],
    ['maxmemory 2m maxmemory-policy ALLKEYS-LFU', '{"maxmemory":"2000000","maxmemory-policy":"allkeys-lfu"}'],
    ['hash-max-ziplist-entries 3', '{"hash-max-listpack-entries":"3"}'],
    ['notify-keyspace-events Ex', '{"notify-keyspace-events":"xE"}'],
    ['appendfsync always', '{}'],
    ['appendfsync no', "can't set immutable config"],
    ['maxmemory -1', 'argument must be a memory value'],
    ['maxmemory 99999999999gb', 'argument must be a memory value'],
    ['maxmemory 1 maxmemory 2', 'duplicate parameter'],
    ['maxmemory-samples 0', 'argument must be between 1 and 64 inclusive'],
    ['slowlog-max-len 1e3', "argument couldn't be parsed into an integer"],
    ['constructor 1', "ERR Unknown option or number of arguments for CONFIG SET - 'constructor'"],
  ] as const
  for (const [line, expected] of cases) assert.equal(outcome(line), expected, line)
})

test('a stored value goes before a flag, and an earlier revision changes nothing', () => {
  const settings = new Settings({ maxmemory: '1000', 'maxmemory-policy': 'allkeys-lru' })
  const first = withChanges(settings.stored, { maxmemory: '5' })
  settings.adopt(decodeSettings(encodeSettings(withChanges(first, { maxmemory: '0' }))))
  settings.adopt(first)
  assert.deepEqual([settings.current.maxmemory, settings.current.policy], [0, 'allkeys-lru'])
})

test('the values of a later release are kept and not used', () => {
  const stored = decodeSettings(utf8Encode('{"revision":4,"values":{"maxmemory-policy":"new","other":"1"}}'))
  const settings = new Settings()
  settings.adopt(withChanges(stored, { hz: '5' }))
  assert.equal(settings.current.policy, 'noeviction')
  assert.deepEqual(settings.stored, {
    revision: 5,
    values: { 'maxmemory-policy': 'new', other: '1', hz: '5' },
  })
  assert.deepEqual(decodeSettings(utf8Encode('[')), { revision: 0, values: {} })
})
