import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { ErrorWithoutStack } from './index.ts'

/** The stack frames, without the message. */
function framesOf(error: Error): string[] {
  return (error.stack ?? '').split('\n').filter((line) => line.startsWith('    at '))
}

function restoreLimit(t: TestContext): void {
  const { stackTraceLimit } = Error
  t.after(() => {
    Error.stackTraceLimit = stackTraceLimit
  })
}

test('an error without a stack has a message and no frames', () => {
  const error = new ErrorWithoutStack('a length of 2^31')
  assert.ok(error instanceof Error)
  assert.equal(error.message, 'a length of 2^31')
  assert.deepEqual(framesOf(error), [])
})

test('a subclass has no frames either, however deep the call stack is', () => {
  class Fault extends ErrorWithoutStack {}
  const below = (depth: number): Error => (depth === 0 ? new Fault('deep') : below(depth - 1))
  assert.deepEqual(framesOf(below(20)), [])
})

test('creating one restores the stack trace limit', (t) => {
  restoreLimit(t)
  for (const limit of [Error.stackTraceLimit, 0, 1, 3, 50, Number.POSITIVE_INFINITY]) {
    Error.stackTraceLimit = limit
    assert.deepEqual(framesOf(new ErrorWithoutStack('no stack')), [], `limit ${limit}`)
    assert.equal(Error.stackTraceLimit, limit)
  }
})

test('an ordinary error created afterwards has its frames', (t) => {
  restoreLimit(t)
  const below = (depth: number): Error => (depth === 0 ? new Error('deep') : below(depth - 1))
  for (const limit of [3, 10]) {
    Error.stackTraceLimit = limit
    const without = new ErrorWithoutStack('no stack')
    assert.equal(framesOf(below(20)).length, limit)
    assert.deepEqual(framesOf(without), [], 'it has none later either')
  }
})
