import assert from 'node:assert/strict'
import test from 'node:test'
import { usersOfClaims } from './provider-tokens.ts'

test('the name of a claim may have dots at any depth', () => {
  const claims = {
    'kubernetes.io': { namespace: 'shop', serviceaccount: { name: 'billing' } },
    resource_access: { shop: {}, 'shop.example.com': { roles: ['reader'] } },
  }
  const names = [
    'kubernetes.io.namespace',
    'kubernetes.io.serviceaccount.name',
    'resource_access.shop.example.com.roles',
    'kubernetes.io',
    'kubernetes.io.pod.name',
  ]
  assert.deepEqual(usersOfClaims(claims, names), [
    'kubernetes.io.namespace=shop',
    'kubernetes.io.serviceaccount.name=billing',
    'resource_access.shop.example.com.roles=reader',
  ])
})

test('a claim with the whole name comes first, and then the path with the shortest names', () => {
  const paths = { 'a.b': { c: 'longer' }, a: { 'b.c': 'longer', b: { c: 'shortest' } } }
  assert.deepEqual(usersOfClaims({ ...paths, 'a.b.c': 'whole' }, ['a.b.c']), ['a.b.c=whole'])
  assert.deepEqual(usersOfClaims(paths, ['a.b.c']), ['a.b.c=shortest'])
})
