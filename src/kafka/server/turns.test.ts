// Requests that name very many things, or the same one many times.
import assert from 'node:assert/strict'
import test, { mock } from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { MemoryNetwork } from '../../../test/support/kafka/memory-network.ts'
import { silentLogger } from '../../base/io/index.ts'
import { concatBytes } from '../../base/util/index.ts'
import * as codec from '../codec/index.ts'
import type { Call } from './handlers/call.ts'
import { guardEach } from './handlers/guard.ts'
import { refusal } from './requests/error-map.ts'
import { mapInTurns, sortInTurns } from './requests/turns.ts'
import { createKafkaServer } from './server.ts'

const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i)

test('a long list lets the event loop turn', async () => {
  const time = new ManualTime()
  let hasTurned = false
  setImmediate(() => {
    hasTurned = true
  })
  const seen = await mapInTurns(time, numbers(4), () => {
    time.advance(1)
    return hasTurned
  })
  assert.deepEqual(seen, [false, false, true, true])
})

test('few actions are pending at a time, their results keep their order, and an error starts no further one', async () => {
  const time = new ManualTime()
  const started: number[] = []
  let [pending, pendingMax] = [0, 0]
  const action = async (item: number): Promise<number> => {
    started.push(item)
    pendingMax = Math.max(pendingMax, ++pending)
    for (let i = 0; i < 3 - (item % 3); i++) await time.yieldTurn()
    pending--
    return item < 10 ? item : assert.fail('ten')
  }
  assert.deepEqual(await mapInTurns(time, numbers(10), action, 3), numbers(10))
  assert.equal(pendingMax, 3)
  await assert.rejects(mapInTurns(time, numbers(20), action), /ten/)
  assert.equal(started.at(-1), 10)
})

test('a long list of names is sorted', async () => {
  const names = numbers(5_000).map((i) => String((i * 7_919) % 4_999))
  assert.deepEqual(await sortInTurns(new ManualTime(), names), names.toSorted())
})

test('served and refused items keep their places', async () => {
  type List = { readonly items: readonly number[] }
  const handler = { handle: async (_: Call, list: List) => list, fail: (): List => ({ items: [-1] }) }
  const odd = refusal('invalidRequest', 'odd')
  const guarded = guardEach<List, List, 'items', 'items'>(handler, 'items', 'items', (_, item) =>
    item % 2 === 1 ? odd : undefined,
  )
  const call = { time: new ManualTime() } as Partial<Call> as Call
  assert.deepEqual(await guarded.handle(call, { items: numbers(5) }), { items: [0, -1, 2, -1, 4] })
})

test('a large request waits for the turns of bulk work, and a huge subscription is refused', async () => {
  const [time, network, address] = [new ManualTime(), new MemoryNetwork(), { host: 'localhost', port: 9092 }]
  const bulkTurns = mock.method(time, 'yieldBulkTurn')
  const broker = new MemoryBroker({ id: 1, ...address })
  const server = createKafkaServer({
    broker,
    network,
    time,
    entropy: { fill: () => undefined },
    logger: silentLogger,
  })
  await server.listen(address)
  const header = { apiKey: codec.apiKeys.shareGroupHeartbeat, apiVersion: 1, correlationId: 1, clientId: '' }
  const subscribedTopicNames = numbers(10_001).map((i) => `topic-${i}`)
  const writer = new codec.KafkaWriter()
  writer.begin()
  codec.writeRequestHeader(writer, header)
  codec.writeShareGroupHeartbeatRequest(
    writer,
    { groupId: 'g', memberId: 'm', memberEpoch: 0, rackId: undefined, subscribedTopicNames },
    1,
  )
  const connection = await network.connect(address)
  const response = await new Promise<Uint8Array>((onData) => {
    connection.setHandlers({ onData, onDrain: () => undefined, onClose: () => undefined })
    connection.write(concatBytes(writer.finish().parts))
  })
  const reader = new codec.KafkaReader(response, 4)
  codec.readResponseHeader(reader, header)
  assert.equal(codec.readShareGroupHeartbeatResponse(reader, 1).errorCode, codec.errorCodes.invalidRequest)
  assert.equal(bulkTurns.mock.callCount(), 1 + Math.floor(10_001 / codec.elementsPerSlice))
  await server.stop()
})
