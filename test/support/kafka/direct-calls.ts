// Calls handlers of the Kafka server without a connection, for requests that are too large or too odd for a case file.
import assert from 'node:assert/strict'
import { unlimitedBudget } from '../../../src/base/io/index.ts'
import type { Topic, TopicConfiguration } from '../../../src/kafka/broker/index.ts'
import type { ProduceResponsePartition } from '../../../src/kafka/codec/index.ts'
import { ClientSession } from '../../../src/kafka/server/access/client-session.ts'
import { everything } from '../../../src/kafka/server/access/permissions.ts'
import { FetchMemory } from '../../../src/kafka/server/connections/fetch-memory.ts'
import type { Call, Handler } from '../../../src/kafka/server/handlers/call.ts'
import { produce } from '../../../src/kafka/server/handlers/produce.ts'
import { defaultKafkaLimits } from '../../../src/kafka/server/requests/limits.ts'
import { defaultBrokerSettings } from '../../../src/kafka/server/settings/broker-settings.ts'
import { ManualTime } from './manual-time.ts'
import { MemoryBroker } from './memory-broker.ts'
import { messageFromText } from './message-text.ts'

class CountingTime extends ManualTime {
  turns = 0

  override yieldTurn(): Promise<void> {
    this.turns++
    return super.yieldTurn()
  }
}

export class DirectCalls {
  readonly broker: MemoryBroker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  readonly time: CountingTime = new CountingTime()
  /** How long the handlers have paused the connection. */
  readonly pausesMs: number[] = []
  readonly call: Call

  constructor(differences: Partial<Call> = {}) {
    const call = {
      version: 12,
      clientId: 'test',
      remote: 'client:1',
      session: new ClientSession({ isLoginRequired: false, certificateName: undefined }),
      broker: this.broker,
      time: this.time,
      limits: defaultKafkaLimits,
      settings: defaultBrokerSettings,
      permissions: everything,
      budget: unlimitedBudget,
      fetchMemory: new FetchMemory(differences.budget ?? unlimitedBudget),
      groups: { fetches: { add: () => () => undefined } },
      passOn: () => undefined,
      hasTurn: () => true,
      freeAfterResponse: () => undefined,
      onWanted: () => () => undefined,
      pause: (ms: number) => this.pausesMs.push(ms),
    }
    this.call = { ...(call as unknown as Call), ...differences }
  }

  createTopic(name: string, configuration: TopicConfiguration = {}, partitions = 1): Promise<Topic> {
    return this.broker.createTopic({ name, partitions, configuration })
  }

  /** `text` is a request as in a case file. `change` adds what is too long for that. */
  async ask<Request, Response>(
    handler: Handler<Request, Response>,
    text: string,
    change: (request: Request) => Partial<Request> = () => ({}),
  ): Promise<Response> {
    const [, name = '', fields = ''] = /^(\w+) ?(.*)$/.exec(text) ?? []
    const request = messageFromText(`${name}Request`, fields, this.time.wallMs()) as Request
    return (await handler.handle(this.call, { ...request, ...change(request) })) ?? assert.fail('no response')
  }

  async produce(name: string, batch: Uint8Array, index = 0): Promise<ProduceResponsePartition> {
    const topicData = [{ name, partitionData: [{ index, records: [batch] }] }]
    const { responses } = await this.ask(produce, 'Produce', () => ({ topicData }))
    return responses[0]?.partitionResponses[0] ?? assert.fail('no partition')
  }
}

/** `count` times the first element. */
export function repeated<T>(list: readonly T[], count: number): T[] {
  return new Array<T>(count).fill(list[0] as T)
}
