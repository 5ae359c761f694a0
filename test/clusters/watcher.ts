// A recorded watch. When its stream ends, it continues on a new one, starting after the last revision that it received
// completely. The checker gets a record of each stream.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SeededRandom } from '../../src/base/util/index.ts'
import { type WatchMessage, type WatchRequest, wholeSpan } from '../../src/testing/simulator/index.ts'
import type { GrpcStream } from '../support/grpc-client.ts'
import { messagesOf, numberOf, revisionOf } from '../support/keys.ts'
import type { Message } from '../support/protobuf.ts'
import type { Node } from './cluster.ts'
import { spanMessage, toldEventOf } from './messages.ts'
import { Connection, type Recorder } from './recorder.ts'

const reopenAfterMs = 50
const pollMs = 250

interface OpenWatch {
  readonly name: string
  readonly request: WatchRequest
  readonly messages: WatchMessage[]
  createdRevision: number | undefined
}

export class RecordedWatcher {
  readonly name: string
  readonly request: WatchRequest
  /** Number of events received so far. */
  eventCount = 0
  readonly #nodes: readonly Node[]
  readonly #recorder: Recorder
  readonly #random: SeededRandom
  readonly #requestsProgress: boolean
  #connection: Connection | undefined
  #next: number
  #opened = 0
  #isStopped = false
  #completeThrough = 0

  constructor(setup: {
    name: string
    request: WatchRequest
    /** The nodes at which the watch may be created. */
    nodes: readonly Node[]
    recorder: Recorder
    random: SeededRandom
    /** Whether to request progress messages. */
    requestsProgress: boolean
  }) {
    this.name = setup.name
    this.request = setup.request
    this.#nodes = setup.nodes
    this.#recorder = setup.recorder
    this.#random = setup.random
    this.#requestsProgress = setup.requestsProgress
    this.#next = setup.request.startRevision
  }

  /** All earlier revisions were received, or have no events for this watch. */
  get nextRevision(): number {
    return this.#next
  }

  /** Ends the watch. By now it must have received all events up to `completeThrough`; 0: no guarantee. */
  stop(completeThrough: number): void {
    this.#isStopped = true
    this.#completeThrough = completeThrough
    this.#connection?.close()
  }

  cut(): void {
    this.#connection?.close()
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const node = this.#random.pick(this.#nodes)
      if (!node.isDown) await this.#watchOnce(node)
      if (!this.#isStopped) await sleep(reopenAfterMs)
    }
  }

  async #watchOnce(node: Node): Promise<void> {
    const connection = new Connection(node)
    this.#connection = connection
    const request = { ...this.request, startRevision: this.#next }
    const watch: OpenWatch = {
      name: `${this.name}.${++this.#opened} at ${connection.life} from ${this.#next}`,
      request,
      messages: [],
      createdRevision: undefined,
    }
    const stream = connection.grpc.openStream('watch')
    stream.send({ create_request: createMessage(request) })
    await this.#listen(stream, watch)
    connection.close()
    if (watch.createdRevision === undefined) return
    this.#recorder.watches.push({
      name: watch.name,
      request,
      createdRevision: watch.createdRevision,
      messages: watch.messages,
      completeThrough: this.#isStopped ? this.#completeThrough : 0,
    })
  }

  async #listen(stream: GrpcStream, watch: OpenWatch): Promise<void> {
    while (!this.#isStopped && stream.ended === undefined) {
      const message = await stream.next(pollMs)
      if (message === undefined) {
        if (this.#requestsProgress) stream.send({ progress_request: {} })
        continue
      }
      if (!this.#receive(watch, message)) return
    }
  }

  /** Records a message. Returns false if it was the last one. */
  #receive(watch: OpenWatch, message: Message): boolean {
    const revision = revisionOf(message)
    if (message.canceled === true) {
      const compactRevision = numberOf(message.compact_revision)
      if (compactRevision === 0) return false
      watch.messages.push({ kind: 'compacted', compactRevision })
      this.#next = Math.max(this.#next, compactRevision + 1)
      return false
    }
    this.#recorder.collector.sightings.push({ revision, seenAt: this.#recorder.now })
    if (message.created === true) {
      watch.createdRevision = revision
      if (this.#next === 0) this.#next = revision + 1
      return true
    }
    const events = messagesOf(message.events).map(toldEventOf)
    if (events.length === 0) {
      watch.messages.push({ kind: 'progress', revision })
      this.#next = Math.max(this.#next, revision + 1)
      return true
    }
    this.eventCount += events.length
    const fragment = message.fragment === true
    watch.messages.push({ kind: 'events', revision, events, fragment })
    const last = events.at(-1)?.revision ?? 0
    // If this is a fragment, more events of the last revision follow.
    this.#next = Math.max(this.#next, fragment ? last : last + 1)
    if (this.#isWhole) this.#collect(watch, events)
    return true
  }

  get #isWhole(): boolean {
    const { key, end, noPut, noDelete, fragment } = this.request
    return key === wholeSpan.key && end === wholeSpan.end && !noPut && !noDelete && !fragment
  }

  /** Adds the events to the log. Without fragments, a message contains whole revisions. */
  #collect(watch: OpenWatch, told: readonly ReturnType<typeof toldEventOf>[]): void {
    for (const revision of new Set(told.map((one) => one.revision))) {
      const events = told.filter((one) => one.revision === revision).map((one) => one.event)
      this.#recorder.collector.add(watch.name, { revision, events })
    }
  }
}

function createMessage(request: WatchRequest): Message {
  const filters = [...(request.noPut ? [0] : []), ...(request.noDelete ? [1] : [])]
  return {
    ...spanMessage(request),
    start_revision: request.startRevision,
    prev_kv: request.previous,
    fragment: request.fragment,
    filters,
  }
}
