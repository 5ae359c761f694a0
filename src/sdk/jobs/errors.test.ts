import assert from 'node:assert/strict'
import test from 'node:test'
import { stackOf, textOf } from './errors.ts'

const linesOf = (error: unknown): string[] =>
  stackOf(error)
    .split('\n')
    .filter((line) => !line.startsWith('    at '))

test('a stack has the causes and the parts of an error with their codes, and no other field', () => {
  const refused = Object.assign(new Error('connect failed'), { code: 'ECONNREFUSED', password: 'secret' })
  const error = new TypeError('fetch failed', { cause: new AggregateError([refused, 'plain'], 'all failed') })
  assert.deepEqual(linesOf(error), [
    'TypeError: fetch failed',
    'Caused by: AggregateError: all failed',
    'Caused by: Error: connect failed',
    '    code: ECONNREFUSED',
    'Caused by: plain',
  ])
  assert.match(stackOf(error), /errors\.test\.ts/)
})

test('anything can be thrown', () => {
  const circle = new Error('circle')
  circle.cause = circle
  const endless = (): object => ({
    stack: 'more',
    get cause() {
      return endless()
    },
  })
  const hostile = {
    get stack() {
      throw new Error('no')
    },
  }
  assert.deepEqual([linesOf(circle), linesOf(null), linesOf(hostile)], [['Error: circle'], ['null'], ['']])
  assert.equal(linesOf(endless()).length, 9)
})

test('a plain object is told by the fields that name a failure, or else by the names of its fields', () => {
  const response = { status: 503, statusText: 'Unavailable', headers: { authorization: 'secret' } }
  assert.equal(textOf(response), 'status: 503, statusText: Unavailable')
  assert.equal(textOf({ token: 'secret', body: {} }), 'an object with the fields token, body')
  assert.equal(textOf({ toString: () => 'its own words' }), 'its own words')
  assert.deepEqual([textOf({}), textOf(Object.create(null)), textOf(new Error('plain'))], ['', '', 'plain'])
})
