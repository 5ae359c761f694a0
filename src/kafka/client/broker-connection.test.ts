import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryAccess } from '../../../test/support/kafka/memory-access.ts'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeNetwork, createNodeTime } from '../../base/platform/index.ts'
import { createKafkaServer } from '../server/index.ts'
import { BrokerConnection } from './broker-connection.ts'
import { calls } from './calls.ts'
import { tokenLogin } from './login.ts'

const timeoutMs = 30_000

test('a connection outlives its token if it renews its login, which waiting calls share', async (t) => {
  const [time, network] = [createNodeTime(), createNodeNetwork({ logger: silentLogger })]
  let nowMs = 0
  for (const clock of ['monotonicMs', 'wallMs'] as const) t.mock.method(time, clock, () => nowMs)
  const access = new MemoryAccess(time)
  await access.addUser('ann', 'pencil', [])
  const place = { host: '127.0.0.1', port: 0 }
  const broker = new MemoryBroker({ id: 1, ...place })
  const server = createKafkaServer({
    broker,
    access,
    network,
    time: createNodeTime(),
    entropy: createNodeEntropy(),
    logger: silentLogger,
  })
  t.after(() => server.stop())
  const { address } = await server.listen(place, true)
  const token = t.mock.fn(
    async () => await access.authenticator.issueToken('ann', access.users.user('ann')?.credentials ?? {}),
  )
  const open = (isRenewed: boolean) =>
    BrokerConnection.open(
      { network, time, clientId: 'test', login: () => ({ ...tokenLogin(token), isRenewed }) },
      address,
      timeoutMs,
    )
  const ask = (connection: BrokerConnection) =>
    connection.call(calls.listGroups, { statesFilter: [], typesFilter: [] }, timeoutMs)

  const [renewing, other] = [await open(true), await open(false)]
  nowMs = 400_000
  await assert.rejects(ask(other), { code: 'connection-lost' })
  await Promise.all([ask(renewing), ask(renewing)])
  await ask(renewing)
  assert.equal(token.mock.callCount(), 3)
  renewing.close()
})
