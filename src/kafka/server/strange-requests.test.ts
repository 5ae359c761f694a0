// Every API in every version, with values that make no sense. SEED=n repeats a run.
import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { MemoryNetwork } from '../../../test/support/kafka/memory-network.ts'
import { strangeMessage } from '../../../test/support/kafka/strange-message.ts'
import type { Logger } from '../../base/io/index.ts'
import { concatBytes, SeededRandom } from '../../base/util/index.ts'
import * as codec from '../codec/index.ts'
import { servedApis } from './handlers/served-apis.ts'
import { createKafkaServer } from './index.ts'

type WriteMessage = (writer: codec.KafkaWriter, message: object, version: number) => void
const functions = codec as unknown as Readonly<Record<string, WriteMessage>>

const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
const requestsPerVersion = 6
const address = { host: 'localhost', port: 9092 }

test('a strange request gets a response or ends its connection, and never finds a bug', async (t) => {
  t.diagnostic(`seed ${seed}`)
  const random = new SeededRandom(seed)
  const time = new ManualTime()
  const network = new MemoryNetwork()
  const broker = new MemoryBroker({ id: 1, ...address })
  const bugs: string[] = []
  const logger: Logger = {
    log: (level, event, fields) => {
      if (level === 'error') bugs.push(`${event} ${fields?.error}`)
    },
  }
  const entropy = { fill: (target: Uint8Array) => target.fill(random.between(0, 256)) }
  const server = createKafkaServer({ broker, network, time, entropy, logger })
  await server.listen(address)
  const ends = { response: 0, close: 0 }
  for (const { key, name, versionMin, versionMax } of servedApis.values()) {
    for (let version = versionMin; version <= versionMax; version++) {
      if (broker.topic('orders') === undefined)
        await broker.createTopic({ name: 'orders', partitions: 2, configuration: {} })
      for (let i = 0; i < requestsPerVersion; i++) {
        const connection = await network.connect(address)
        let end: 'response' | 'close' | undefined
        connection.setHandlers({
          onData: () => {
            end = 'response'
          },
          onDrain: () => undefined,
          onClose: () => {
            end ??= 'close'
          },
        })
        const message = strangeMessage(`${name}Request`, version, random)
        // This gets no response, so it would wait without end.
        if ('acks' in message && message.acks === 0) continue
        const writer = new codec.KafkaWriter()
        writer.begin()
        codec.writeRequestHeader(writer, {
          apiKey: key,
          apiVersion: version,
          correlationId: i,
          clientId: 'strange',
        })
        functions[`write${name}Request`]?.(writer, message, version)
        connection.write(concatBytes(writer.finish().parts))
        for (let turns = 1; end === undefined; turns++) {
          await time.yieldTurn()
          // Some requests wait for records or for other members.
          if (turns % 20 === 0) time.advance(10_000)
        }
        ends[end]++
        connection.destroy()
      }
    }
  }
  assert.deepEqual(bugs, [])
  assert.ok(ends.response > 500 && ends.close < ends.response / 10, `${JSON.stringify(ends)}`)
  await server.stop()
  assert.equal(broker.listeners, 0, 'no long poll is left')
})
