import assert from 'node:assert/strict'
import test from 'node:test'
import { candidatesOf, entityOf, readEntity } from './quota-entities.ts'

test("quotas have Kafka's order of precedence, and a default is not shared between names", () => {
  assert.deepEqual(candidatesOf('ann', 'web'), [
    ['user=ann&client-id=web', 'user=ann&client-id=web'],
    ['user=ann&client-id', 'user=ann&client-id=web'],
    ['user=ann', 'user=ann'],
    ['user&client-id=web', 'user=ann&client-id=web'],
    ['user&client-id', 'user=ann&client-id=web'],
    ['user', 'user=ann'],
    ['client-id=web', 'client-id=web'],
    ['client-id', 'client-id=web'],
  ])
})

test('a name can have the characters that separate the parts of an entity', () => {
  const entity = [
    { entityType: 'user', entityName: 'CN=Zoë&client-id=x' },
    { entityType: 'client-id', entityName: '' },
  ]
  assert.deepEqual(entityOf(String(readEntity(entity))), entity)
})
