// The steps of a story about the workers of a stream program, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { isQuorateError } from '../../../src/base/util/index.ts'
import type { KafkaClient } from '../../../src/kafka/client/index.ts'
import { type Program, type ProgramOptions, planOf, program } from '../../../src/streams/program/index.ts'
import { type ProgramStatus, removeProgram, type WorkerSettings } from '../../../src/streams/worker/index.ts'
import { StreamHost } from './stream-programs.ts'
import { WiredBrokers } from './wired-brokers.ts'

/** A cluster with the topic `words`. */
export class Story {
  readonly cluster: WiredBrokers
  readonly user: StreamHost

  static async begin(partitions: number, nodes = 1): Promise<Story> {
    const story = new Story(await WiredBrokers.start(nodes))
    await story.do(story.user.topic('words').create({ partitions }))
    return story
  }

  constructor(cluster: WiredBrokers) {
    this.cluster = cluster
    this.user = new StreamHost(cluster)
  }

  do<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.scheduler.complete(work)
  }

  admin<Result>(work: (client: KafkaClient) => Promise<Result>): Promise<Result> {
    return this.do(this.user.link.client().then(work))
  }

  publish(text: string, partition = 0): Promise<unknown> {
    return this.do(
      this.user.topic<string>('words').publishAll(text.split(' ').map((value) => ({ value, partition }))),
    )
  }

  start(given: Program = counting(), settings?: Partial<WorkerSettings>, before?: StreamHost): StreamHost {
    const host = new StreamHost(this.cluster)
    host.directory = before?.directory ?? host.directory
    return host.start(given, settings)
  }

  async status(host: StreamHost): Promise<ProgramStatus> {
    await this.cluster.until(() => (host.worker ?? host.failure) !== undefined, 'the worker starts')
    assert.ifError(host.failure)
    return await this.do(host.worker?.status() ?? assert.fail())
  }

  async catchUp(host: StreamHost): Promise<void> {
    await this.cluster.eventually(async () => (await this.status(host)).lag === 0, 'there is no lag')
  }

  /** Runs a worker until it has processed everything. */
  async runOnce(given?: Program, before?: StreamHost): Promise<StreamHost> {
    const host = this.start(given, {}, before)
    await this.catchUp(host)
    await this.do(host.worker?.stop() ?? assert.fail())
    return host
  }

  reset(given: Program = counting()): Promise<void> {
    const { decompress } = this.user.link.compression
    return this.admin((client) => removeProgram({ client, decompress }, planOf(given)))
  }

  async topicNames(): Promise<string[]> {
    const topics = await this.admin((client) => client.topics())
    return topics.filter(({ isInternal }) => !isInternal).map(({ name }) => name)
  }

  async counts(): Promise<Record<string, number>> {
    return Object.fromEntries((await this.user.read<number>('counts')).map(({ key, value }) => [key, value]))
  }

  async fails(host: StreamHost, code: string, message: RegExp): Promise<void> {
    await this.cluster.until(() => host.failure !== undefined, 'the worker fails', 20_000)
    assert.ok(isQuorateError(host.failure), String(host.failure))
    assert.match(`${host.failure.code}: ${host.failure.message}`, new RegExp(`^${code}: .*${message.source}`))
  }
}

export function counting(seen: (word: string) => unknown = () => true, options?: ProgramOptions): Program {
  const count = program('count', options)
  count
    .stream<string>('words')
    .filter(seen)
    .groupBy((word) => word)
    .count({ name: 'counts' })
    .to('counts')
  return count
}
