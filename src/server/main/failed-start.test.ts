import assert from 'node:assert/strict'
import test from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { CrdtMachine } from '../../redis-leaderless/store/crdt-machine.ts'
import { configFromFlags, createEnvironment, parseFlags, startServer } from './index.ts'

test('the start ends with an error when only the group of the Redis data fails', async (t) => {
  if (isLeftOut(t)) return
  const flags = [
    '--data-dir',
    temporaryDirectory(t),
    '--listen-kafka-urls=',
    '--listen-redis-urls=127.0.0.1:0',
  ]
  const config = { ...configFromFlags(parseFlags(flags, {})), clientAddresses: [], peerAddresses: [] }
  t.mock.method(CrdtMachine.prototype, 'applyNothing', () => assert.fail('a bug'))
  const environment = { ...createEnvironment(config), logger: silentLogger }
  await assert.rejects(startServer(config, { failed: () => undefined }, environment), { code: 'stopped' })
})
