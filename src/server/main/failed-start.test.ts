import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { CrdtMachine } from '../../redis-leaderless/store/crdt-machine.ts'
import { WiredNode } from '../wiring/index.ts'
import { configFromFlags, createEnvironment, parseFlags, startServer } from './index.ts'

async function start(t: TestContext): Promise<void> {
  const flags = [
    '--data-dir',
    temporaryDirectory(t),
    '--listen-kafka-urls=',
    '--listen-redis-urls=127.0.0.1:0',
  ]
  const config = { ...configFromFlags(parseFlags(flags, {})), clientAddresses: [], peerAddresses: [] }
  const environment = { ...createEnvironment(config), logger: silentLogger }
  const server = await startServer(config, { failed: () => undefined }, environment)
  await server.stop()
}

test('the start ends with an error when only the group of the Redis data fails', async (t) => {
  if (isLeftOut(t)) return
  t.mock.method(CrdtMachine.prototype, 'applyNothing', () => assert.fail('a bug'))
  await assert.rejects(start(t), { code: 'stopped' })
})

test('a node that fails at the end of its start also stops the parts that have started since', async (t) => {
  if (isLeftOut(t)) return
  const { serve } = WiredNode.prototype
  const latePart = { stop: t.mock.fn(() => undefined) }
  t.mock.method(WiredNode.prototype, 'serve', async function (this: WiredNode) {
    const served = await serve.call(this)
    const stopParts = this.parts.stop.bind(this.parts)
    const stopped = Promise.withResolvers<void>()
    t.mock.method(this.parts, 'stop', () => stopParts().then(stopped.resolve))
    this.node.fail(new QuorateError('disk-failed', 'input/output error'))
    await stopped.promise
    this.parts.add(latePart)
    return served
  })
  await assert.rejects(start(t), { code: 'disk-failed' })
  assert.equal(latePart.stop.mock.callCount(), 1)
})
