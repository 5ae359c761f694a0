import assert from 'node:assert/strict'
import test from 'node:test'
import { monitorLine, slowLogArguments } from './shown-requests.ts'

test('passwords are not shown', () => {
  const cases = [
    ['auth ann pencil', 'auth # #'],
    ['HELLO 3 auth ann pencil SETNAME me', 'HELLO 3 auth # # SETNAME me'],
    ['MIGRATE h 1 k 0 5 AUTH2 ann pencil', 'MIGRATE h 1 k 0 5 AUTH2 # #'],
    ['acl setuser ann >pencil', 'acl setuser # #'],
    ['CONFIG SET hz 5 requirepass pencil', 'CONFIG SET hz 5 requirepass #'],
    ['SET auth pencil', 'SET auth pencil'],
  ] as const
  for (const [line, shown] of cases)
    assert.equal(slowLogArguments(line.split(' ')).join(' ').replaceAll('(redacted)', '#'), shown)
})

test('long requests are shortened as in Redis', () => {
  const shown = slowLogArguments(['SADD', 'x'.repeat(129), ...new Array(31).fill('m')])
  assert.deepEqual(
    [shown.length, shown[1]?.slice(127), shown[31]],
    [32, 'x... (1 more bytes)', '... (2 more arguments)'],
  )
})

test('no argument can forge a line of MONITOR', () => {
  assert.equal(
    monitorLine(1_500, 2, 'lua', ['SET', 'a"\\\r\n\xff]']),
    '1.500000 [2 lua] "SET" "a\\"\\\\\\r\\n\\xff]"',
  )
})
