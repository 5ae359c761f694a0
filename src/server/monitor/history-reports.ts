import type { Time } from '../../base/io/index.ts'
import {
  isQuorateError,
  type JsonShape,
  type NodeId,
  parseShaped,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../../cluster/rpc/index.ts'
import type { HistoryReport, NodeHistory } from '../console/index.ts'
import type { History } from './history.ts'

interface HistoryReportsOptions {
  readonly self: NodeId
  readonly nodes: Pick<NodeTable, 'all'>
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly history: Pick<History, 'read'>
  readonly time: Pick<Time, 'monotonicMs'>
}

interface Response {
  readonly name: string
  readonly history?: NodeHistory
  readonly atMs: number
}

const responseMsMax = 2_000
/** For this long, all open consoles share the responses to one round of requests. */
const shareMs = 1_000

/**
 * The histories of all nodes, for the web console. The RPCs are sent only while a console shows charts.
 *
 *   request   u8 version = 1 | u8 kind = 4 | u8 minutes
 *   response  a NodeHistory as JSON.
 */
export class HistoryReports {
  readonly #options: HistoryReportsOptions
  readonly #latest = new Map<number, { readonly startedMs: number; readonly all: Promise<Response[]> }>()

  constructor(options: HistoryReportsOptions) {
    this.#options = options
  }

  /** Handles the RPC of another node. Undefined: it asks for a report instead. */
  respond(request: Uint8Array): Uint8Array | undefined {
    const minutes = request[rpcHeaderBytes]
    if (minutes === undefined) return undefined
    return utf8Encode(JSON.stringify(this.#options.history.read(minutes * 60_000)))
  }

  async read(minutes: 1 | 60): Promise<HistoryReport> {
    const { nodes, time } = this.#options
    let latest = this.#latest.get(minutes)
    if (latest === undefined || time.monotonicMs() - latest.startedMs > shareMs) {
      const started = nodes.all().filter(({ name }) => name !== '')
      const all = Promise.all(started.map(({ id, name }) => this.#ask(id, name, minutes)))
      latest = { startedMs: time.monotonicMs(), all }
      this.#latest.set(minutes, latest)
    }
    const responses = await latest.all
    return { nodes: responses.map(({ atMs, ...node }) => ({ ...node, ageMs: time.monotonicMs() - atMs })) }
  }

  async #ask(id: NodeId, name: string, minutes: number): Promise<Response> {
    const { self, rpc, history, time } = this.#options
    if (id === self) return { name, history: history.read(minutes * 60_000), atMs: time.monotonicMs() }
    try {
      const request = requestOf(rpcKinds.report, Uint8Array.of(minutes))
      const response = await rpc.call(id, request, { timeoutMs: responseMsMax, isSentOnce: true })
      return { name, history: decodeHistory(response), atMs: time.monotonicMs() }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { name, atMs: time.monotonicMs() }
    }
  }
}

/** Error: `frame-malformed`. */
export function decodeHistory(response: Uint8Array): NodeHistory {
  const shape: JsonShape = { measures: ['string'], samples: [['number']] }
  const { measures, samples } = parseShaped<NodeHistory>(utf8Decode(response), shape, 'history')
  return { measures, samples }
}
