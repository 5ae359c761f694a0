// Tests how clients interpret the errors of a server: their code, and whether the call may have had an effect.
import assert from 'node:assert/strict'
import test from 'node:test'
import { GrpcError, type GrpcStatus, grpcStatus } from '../../../net/grpc/index.ts'
import { refusalOf, unlistedCode } from './refusals.ts'

function refused(status: GrpcStatus, text: string, outcome?: string): GrpcError {
  return new GrpcError(status, text, new Map(outcome === undefined ? [] : [['quorate-outcome', outcome]]))
}

test('the error of a write tells whether it may have happened', () => {
  const none = refusalOf(refused(grpcStatus.unavailable, 'etcdserver: no leader', 'none'), 'write')
  assert.deepEqual([none.code, none.outcome], ['no-leader', 'none'])
  const unknown = refusalOf(refused(grpcStatus.unavailable, 'etcdserver: leader changed', 'unknown'), 'write')
  assert.deepEqual([unknown.code, unknown.outcome], ['leader-changed', 'unknown'])
})

test('a failed read has no effect, whatever the error says', () => {
  const { outcome } = refusalOf(refused(grpcStatus.unavailable, 'etcdserver: request timed out'), 'read')
  assert.equal(outcome, 'none')
})

test('clients do not accept an error with another status, another text, or a write without an outcome', () => {
  const cases = [
    refused(grpcStatus.unknown, 'etcdserver: no leader', 'none'),
    refused(grpcStatus.unavailable, 'no leader', 'none'),
    refused(grpcStatus.unavailable, 'etcdserver: no leader'),
  ]
  for (const error of cases) {
    const { code, outcome } = refusalOf(error, 'write')
    assert.ok(code.startsWith(unlistedCode), code)
    if (!error.trailers.has('quorate-outcome')) assert.equal(outcome, 'unknown')
  }
})
