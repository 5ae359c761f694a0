import assert from 'node:assert/strict'
import test from 'node:test'
import { parseIpNetwork } from '../../kafka/webhook-rules/index.ts'
import { migrateTargets } from './migrate-targets.ts'

test('MIGRATE reaches only listed networks, whatever a name resolves to', async () => {
  const names: Record<string, string[]> = { mixed: ['127.0.0.1', '10.1.0.2'], outside: ['10.2.0.1'] }
  const asked: string[] = []
  const resolve = async (name: string): Promise<string[]> => {
    asked.push(name)
    return names[name] ?? []
  }
  const open = () => ({ resolve, close: () => undefined })
  assert.match(JSON.stringify(await migrateTargets([], open)('mixed')), /start .* --webhook-allow-networks/)
  assert.deepEqual(asked, [])

  const rule = migrateTargets([parseIpNetwork('10.1.0.0/16') ?? assert.fail()], open)
  for (const host of ['10.1.0.2', 'mixed']) assert.deepEqual(await rule(host), ['10.1.0.2'])
  for (const host of ['outside', '127.0.0.1', '::ffff:10.1.0.2', '8.8.8.8'])
    assert.match(JSON.stringify(await rule(host)), /"problem":.*--webhook-allow-networks/, host)
})
