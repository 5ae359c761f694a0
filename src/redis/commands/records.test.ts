import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Command, WriteCommand } from './command.ts'
import { requestKeys } from './records.ts'

test('the keys of a request are found behind options, and are unknown if a pattern names them', () => {
  const cases = {
    'XREADGROUP GROUP streams ann COUNT 1 STREAMS a b > >': ['a', 'b'],
    'XREAD BLOCK 0 STREAMS a $': ['a'],
    'XREAD STREAMS a b $': undefined,
    'SORT a LIMIT 0 5 STORE b': ['a', 'b'],
    'SORT a BY nosort GET #': ['a'],
    'SORT a BY weight:*': undefined,
    'SORT a GET user:*->name': undefined,
  }
  for (const [line, keys] of Object.entries(cases)) assert.deepEqual(requestKeys(line.split(' ')), keys, line)
})

test('a write that lacks a required fact does not compile', () => {
  type CompilesWithout = {
    [Fact in keyof WriteCommand]?: Omit<WriteCommand, Fact> extends Command ? true : false
  }
  // The compiler checks these values.
  const compiles: CompilesWithout = {
    flags: true,
    group: false,
    keys: false,
    keyFlags: false,
    isWrite: false,
    mayGrow: false,
    merge: false,
    events: false,
  }
  assert.equal(compiles.events, false)
})
