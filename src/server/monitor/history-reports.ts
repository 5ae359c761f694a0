import type { Time } from '../../base/io/index.ts'
import {
  isQuorateError,
  type JsonShape,
  type NodeId,
  parseShaped,
  utf8Decode,
} from '../../base/util/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import {
  callNode,
  emptyCodec,
  encodeJson,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../../cluster/rpc/index.ts'
import type { HistoryReport, NodeHistory } from '../console/index.ts'
import type { History } from './history.ts'

interface HistoryReportsOptions {
  readonly self: NodeId
  readonly nodes: Pick<NodeTable, 'all'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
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

/** The histories of all nodes, for the web console. The RPCs are sent only while a console shows charts. */
export class HistoryReports {
  readonly #options: HistoryReportsOptions
  readonly #latest = new Map<number, { readonly startedMs: number; readonly all: Promise<Response[]> }>()

  constructor(options: HistoryReportsOptions) {
    this.#options = options
    for (const minutes of [1, 60] as const)
      serve(options.rpc, historyMethod(minutes), () => options.history.read(minutes * 60_000))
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

  async #ask(id: NodeId, name: string, minutes: 1 | 60): Promise<Response> {
    const { self, rpc, history, time } = this.#options
    if (id === self) return { name, history: history.read(minutes * 60_000), atMs: time.monotonicMs() }
    try {
      const told = await callNode(rpc, id, historyMethod(minutes), undefined, responseMsMax)
      return { name, history: told, atMs: time.monotonicMs() }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { name, atMs: time.monotonicMs() }
    }
  }
}

/** Returns the method that reads the last minutes of a node. Their number is its tag. */
function historyMethod(minutes: 1 | 60): Method<'node', void, NodeHistory> {
  return {
    kind: rpcKinds.report,
    tag: minutes,
    target: 'node',
    idempotency: 'once',
    request: emptyCodec,
    response: { encode: encodeJson, decode: decodeHistory },
  }
}

/** Error: `frame-malformed`. */
export function decodeHistory(response: Uint8Array): NodeHistory {
  const shape: JsonShape = { measures: ['string'], samples: [['number']] }
  const { measures, samples } = parseShaped<NodeHistory>(utf8Decode(response), shape, 'history')
  return { measures, samples }
}
