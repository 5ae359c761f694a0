import assert from 'node:assert/strict'
import test from 'node:test'
import { grpcStatus } from '../../net/grpc/index.ts'
import { type CallEnd, lost } from './call-end.ts'
import { readEndpoints } from './endpoints.ts'
import { errorOf, nextStep } from './refusals.ts'

const refused = (status: keyof typeof grpcStatus, text: string, outcome?: string): CallEnd => ({
  kind: 'status',
  status: grpcStatus[status],
  text,
  detail: undefined,
  outcome,
})

test('a write is retried only if it has certainly not happened, and a read if another member may serve it', () => {
  const cases: readonly [CallEnd, read: string, write: string][] = [
    [lost('cut', true), 'elsewhere', 'fail outcome-unknown'],
    [lost('refused', false), 'elsewhere', 'elsewhere'],
    // etcd has no trailer with the outcome.
    [refused('unavailable', 'etcdserver: no leader'), 'elsewhere', 'elsewhere'],
    [refused('unavailable', 'etcdserver: leader changed'), 'elsewhere', 'fail outcome-unknown'],
    [refused('unavailable', 'etcdserver: request timed out'), 'elsewhere', 'fail outcome-unknown'],
    [refused('unknown', 'context deadline exceeded'), 'fail invalid-argument', 'fail outcome-unknown'],
    [
      refused('notFound', 'etcdserver: requested lease not found'),
      'fail lease-not-found',
      'fail lease-not-found',
    ],
    [refused('unauthenticated', 'etcdserver: invalid auth token'), 'login', 'login'],
    [refused('invalidArgument', 'etcdserver: revision of auth store is old'), 'login', 'login'],
    [refused('invalidArgument', 'etcdserver: user name is empty'), 'login', 'login'],
    [refused('resourceExhausted', 'etcdserver: too many requests'), 'fail overloaded', 'fail overloaded'],
    // Quorate's outcome decides.
    [refused('deadlineExceeded', 'quorate: records follow', 'applied'), 'elsewhere', 'fail records-pending'],
    [refused('unknown', 'quorate: no topic', 'none'), 'fail topic-not-found', 'fail topic-not-found'],
    [refused('unavailable', 'etcdserver: leader changed', 'none'), 'elsewhere', 'elsewhere'],
    [refused('unavailable', 'etcdserver: server stopped', 'unknown'), 'elsewhere', 'fail outcome-unknown'],
    [
      refused('dataLoss', 'etcdserver: corrupt cluster', 'unknown'),
      'fail data-damaged',
      'fail outcome-unknown',
    ],
  ]
  const outcomeOf = (end: CallEnd, isWrite: boolean): string => {
    const step = nextStep(end, isWrite)
    return step === 'fail' ? `fail ${errorOf(end, isWrite, 'a').code}` : step
  }
  for (const [end, read, write] of cases) {
    assert.deepEqual([outcomeOf(end, false), outcomeOf(end, true)], [read, write], end.text)
  }
})

test('addresses have the forms of the tools of etcd', () => {
  const read = (given: unknown): string[] =>
    readEndpoints(given, false).map(({ text, isSecure }) => `${text}${isSecure ? ' with TLS' : ''}`)
  assert.deepEqual(read('a'), ['a:2379'])
  assert.deepEqual(read('10.0.0.1:80, https://b:443/'), ['10.0.0.1:80', 'b:443 with TLS'])
  assert.deepEqual(read([new URL('http://[::1]:2379'), 'unix:/run/a.sock']), ['[::1]:2379', '/run/a.sock'])
  for (const given of ['', 'http://a/b', 'http://u:p@a', 'a b', 'ftp://a', [], 5, undefined, 'a,']) {
    assert.throws(() => readEndpoints(given, false), { code: 'address-invalid' }, String(given))
  }
})
