// Whole nodes in virtual time with data of all three kinds, and the means to damage their files.
import assert from 'node:assert/strict'
import { present, utf8Encode } from '../../src/base/util/index.ts'
import type { Topic } from '../../src/kafka/broker/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { recordBatch } from './events/batches.ts'
import { type StoryNode, WiredCluster } from './wired-cluster.ts'

const timeoutMs = 10_000

export class DamagedCluster extends WiredCluster {
  /** "NODE EVENT" for each line of the logs. */
  readonly events: string[] = []
  /** Each is the name of a catalog entry and of a Redis key, and has one record. */
  readonly written: string[] = []
  #topic: Topic | undefined

  constructor(count: number, flags: readonly string[] = [], seed = 1) {
    super(count, ['--redis-mode=consistent', ...flags], seed)
    this.logged = ({ name }, event) => this.events.push(`${name} ${event}`)
  }

  count({ name }: StoryNode, event: string): number {
    return this.events.filter((line) => line === `${name} ${event}`).length
  }

  /** Writes to group 0, to a partition group and to the consistent Redis group. */
  async write(node: StoryNode, count: number, bytes = 100): Promise<void> {
    const { catalog, broker } = wiredOf(node)
    const topic = { name: 'orders', partitions: 1, configuration: { 'segment.bytes': '20000' } }
    this.#topic ??= await this.scheduler.complete(broker.createTopic(topic, timeoutMs))
    for (let left = count; left > 0; left--) {
      const name = `value-${this.written.length}-`
      const batch = recordBatch({ records: 1, bytes, content: 0x41 + (this.written.length % 26) })
      const change = { name, value: new Uint8Array(bytes).fill(1), expected: undefined }
      await this.scheduler.complete(catalog.commit([change], { timeoutMs }))
      await this.scheduler.complete(
        broker.appendAnywhere({ topic: this.#topic, partition: 0, batch }, timeoutMs),
      )
      await this.run(node, `SET ${name} 1`)
      this.written.push(name)
    }
  }

  /** Waits until the replicas on this node have everything. */
  async assertWhole(node: StoryNode): Promise<void> {
    const wired = wiredOf(node)
    const { written } = this
    const records = (): number =>
      [...wired.broker.partitionGroups].flatMap(({ log }) =>
        [...log.partitions()].map((name) => log.partition(name)?.endOffset ?? 0),
      )[0] ?? 0
    const isWhole = (): boolean =>
      wired.node.damage.incompleteGroups.length === 0 &&
      written.every((name) => wired.catalog.get(name) !== undefined) &&
      records() === written.length &&
      wired.redis?.status().group?.keys[0] === written.length
    await this.until(isWhole, `${node.name} has everything`)
  }

  paths({ machine }: StoryNode, pattern: RegExp): string[] {
    return machine.disk.paths('cached').filter((path) => pattern.test(path))
  }

  /** Flips bits in the log, from the first place with this text on. */
  rotLog(node: StoryNode, text: string, bytes = 1): string {
    const { disk } = node.machine
    for (const path of this.paths(node, /\.wal$/)) {
      const first = Buffer.from(disk.cachedBytes(path) ?? []).indexOf(utf8Encode(text))
      if (first === -1) continue
      disk.rot(path, { first, end: first + bytes })
      return path
    }
    return assert.fail(`the log of ${node.name} lacks ${text}`)
  }

  rotMiddle({ machine: { disk } }: StoryNode, path: string): void {
    const first = Math.floor((disk.cachedBytes(path)?.length ?? 0) / 2)
    disk.rot(path, { first, end: first + 1 })
  }
}

export function wiredOf({ wired, name }: StoryNode): WiredNode {
  return present(wired, `${name} runs`)
}
