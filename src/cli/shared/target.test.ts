import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Context } from './contexts.ts'
import { chooseTarget } from './target.ts'

const login = { user: 'root', 'password-file': '/word', 'ca-file': '/ca' }
const byName = new Map<string, Context>([
  ['prod', { endpoints: 'prod:2379', ...login }],
  ['kafka', { brokers: 'kafka:9092' }],
])

/** Settings in upper case are variables, and the others flags. */
function choose(settings: Record<string, string>, takesBrokers = false): [string | undefined, Context] {
  const saved = () => ({ current: 'prod', byName })
  const { servers, defaults } = chooseTarget({
    flag: (name) => settings[name],
    variables: settings,
    takesBrokers,
    saved,
  })
  return [servers && `${servers.kind} ${servers.text}`, defaults]
}

test('the current context gives the address and the credentials', () => {
  assert.deepEqual(choose({}), ['endpoints prod:2379', login])
  assert.deepEqual(choose({ QUORATE_BROKERS: 'a' }), ['endpoints prod:2379', login])
  assert.deepEqual(choose({ QUORATE_CONTEXT: 'kafka' }, true), ['brokers kafka:9092', {}])
  assert.deepEqual(choose({ context: 'default' }), [undefined, {}])
})

test('flags win over variables, and another server gets nothing of the current context', () => {
  assert.deepEqual(choose({ endpoints: 'a', QUORATE_ENDPOINTS: 'b' }), ['endpoints a', {}])
  assert.deepEqual(choose({ ETCDCTL_ENDPOINTS: 'b' }), ['endpoints b', {}])
  assert.deepEqual(choose({ endpoints: 'a', brokers: 'b' }, true), ['brokers b', {}])
  assert.deepEqual(choose({ endpoints: 'a', QUORATE_BROKERS: 'b' }, true), ['endpoints a', {}])
  assert.deepEqual(choose({ QUORATE_ENDPOINTS: 'a', QUORATE_BROKERS: 'b' }, true), ['brokers b', {}])
})

test('a context that is named lends its credentials to an address flag', () => {
  assert.deepEqual(choose({ context: 'prod', endpoints: 'a' }), ['endpoints a', login])
})

test('another user does not get the saved password', () => {
  assert.deepEqual(choose({ QUORATE_USER: 'bob' })[1], { 'ca-file': '/ca' })
  assert.deepEqual(choose({ user: 'root' })[1], { 'ca-file': '/ca', 'password-file': '/word' })
  assert.deepEqual(choose({ QUORATE_PASSWORD: 'new' })[1], { 'ca-file': '/ca', user: 'root' })
})

test('a command never guesses between two clusters, or falls back to this machine', () => {
  assert.throws(() => choose({ context: 'prod', QUORATE_ENDPOINTS: 'b' }), /both name a cluster/)
  assert.throws(() => choose({ context: 'kafka' }), /"kafka" has no endpoints/)
  assert.throws(() => choose({ QUORATE_CONTEXT: 'prd' }), /no context "prd"; there are: default, prod, kafka/)
})
