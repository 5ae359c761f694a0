import assert from 'node:assert/strict'
import test from 'node:test'
import { Replica } from '../../../../test/support/redis-replica.ts'
import { checkDocument, commandsFor, documentKey, documentPromises } from './check-documents.ts'

test('each version of a document passes, and half of a change, a lost one and one that was not sent do not', () => {
  const replica = new Replica()
  const verdictOf = (known: number, sent: number): number | string => {
    const verdict = checkDocument(replica.reply('JSON.GET', documentKey) as string | null, { known, sent })
    return typeof verdict === 'number' ? verdict : verdict.promise
  }
  assert.deepEqual([verdictOf(0, 1), verdictOf(1, 1)], [0, documentPromises.kept])
  for (let version = 1; version <= 60; version++) {
    for (const command of commandsFor(version)) replica.reply(...command)
    assert.equal(verdictOf(version - 1, version), version)
  }
  assert.deepEqual([verdictOf(61, 61), verdictOf(59, 59)], [documentPromises.kept, documentPromises.kept])
  for (const command of commandsFor(61).slice(0, -1)) replica.reply(...command)
  assert.equal(verdictOf(60, 61), documentPromises.whole)
})
