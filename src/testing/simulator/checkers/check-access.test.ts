import assert from 'node:assert/strict'
import test from 'node:test'
import { type AcceptedWrite, checkAccess, type Prohibition } from './check-access.ts'

const prohibitions: Prohibition[] = [
  { user: 'ann', protocols: ['etcd', 'redis'], change: 'UserRevokeRole', acknowledgedAt: 10 },
  { user: undefined, protocols: ['redis'], change: 'AuthEnable', acknowledgedAt: 5 },
]
const factsOf = (change: Partial<AcceptedWrite>): string[] => {
  const write = { user: 'ann', protocol: 'redis', node: 'n2', sentAt: 11, ...change } as const
  return checkAccess({ prohibitions, writes: [write] }).map(({ facts }) => facts)
}

test('a write is forbidden from the acknowledgement on, for its user and its protocol', () => {
  assert.deepEqual(factsOf({}), ['n2 took a redis write of ann from 11, after UserRevokeRole at 10'])
  assert.equal(factsOf({ user: undefined, sentAt: 6 }).length, 1)
  for (const allowed of [{ sentAt: 9 }, { user: 'bob' }, { protocol: 'kafka' }] as const)
    assert.deepEqual(factsOf(allowed), [])
})
