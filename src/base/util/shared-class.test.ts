import assert from 'node:assert/strict'
import test from 'node:test'
import { isQuorateError, QuorateError, shareClass } from './index.ts'

/** A query makes Node evaluate the file again, as another file of the build does. */
const other: typeof import('./errors.ts') = await import(`${import.meta.resolve('./errors.ts')}?copy`)

function stallOf(base: typeof QuorateError): typeof QuorateError {
  class Stall extends base {}
  shareClass(Stall, 'test-stall')
  return Stall
}

test('an error of one copy is an instance of the class of another', () => {
  assert.notEqual(other.QuorateError, QuorateError)
  assert.ok(new other.QuorateError('timeout', 'late') instanceof QuorateError)
  assert.ok(isQuorateError(new other.QuorateError('timeout', 'late'), 'timeout'))
})

test('a shared subclass accepts the errors of its copies, and none of its base', () => {
  const [Stall, OtherStall] = [stallOf(QuorateError), stallOf(other.QuorateError)]
  assert.ok(new OtherStall('timeout', 'late') instanceof Stall)
  assert.ok(new OtherStall('timeout', 'late') instanceof QuorateError)
  assert.ok(!(new other.QuorateError('timeout', 'late') instanceof Stall))
})

test('a subclass in a program accepts only its own errors', () => {
  class Own extends QuorateError {}
  assert.ok(new Own('timeout', 'late') instanceof Own)
  assert.ok(new Own('timeout', 'late') instanceof other.QuorateError)
  assert.ok(!(new QuorateError('timeout', 'late') instanceof Own))
})

test('a name and a code make no QuorateError', () => {
  const similar = Object.assign(new Error('late'), { name: 'QuorateError', code: 'timeout' })
  for (const thrown of [similar, 'timeout', 1, null, undefined]) assert.equal(isQuorateError(thrown), false)
})
