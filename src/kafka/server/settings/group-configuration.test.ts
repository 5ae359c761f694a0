import assert from 'node:assert/strict'
import test from 'node:test'
import { groupConfigurationProblem, groupSettings } from './group-configuration.ts'
import { valueProblem } from './setting-kinds.ts'

test('the default values of groups are valid', () => {
  const defaults = [...groupSettings].flatMap(([name, { defaultValue }]) =>
    defaultValue === undefined ? [] : [[name, defaultValue]],
  )
  assert.equal(groupConfigurationProblem(Object.fromEntries(defaults)), undefined)
})

test('a refusal does not quote a secret', () => {
  const kind = { type: 'word', words: ['a', 'b'] } as const
  assert.equal(valueProblem('key', kind, 'hunter2'), 'key must be one of a, b, not "hunter2"')
  assert.equal(valueProblem('key', kind, 'hunter2', true), 'key must be one of a, b')
})
