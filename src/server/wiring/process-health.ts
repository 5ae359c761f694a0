import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import {
  callNode,
  emptyCodec,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
  textCodec,
} from '../../cluster/rpc/index.ts'

interface ProcessHealthOptions {
  readonly self: NodeId
  /** The names of the role processes that this member wants. */
  readonly wanted: readonly string[]
  readonly nodes: Pick<NodeTable, 'all'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  isConnected(id: NodeId): boolean
  /** Why this node cannot serve its clients, if it is a role process. */
  ownProblem(): Promise<string | undefined>
}

export interface OwnProcess {
  readonly name: string
  /** Undefined until it has joined. */
  readonly id: NodeId | undefined
}

/** The check of a replica takes up to two seconds, and a script can delay its start. */
const responseMsMax = 3_000

/** Asks a role process why it cannot serve its clients. The response is empty if it can. */
const askForProblem: Method<'node', void, string> = {
  kind: rpcKinds.processHealth,
  target: 'node',
  idempotency: 'once',
  request: emptyCodec,
  response: textCodec,
}

/** How the role processes of this member are. */
export class ProcessHealth {
  readonly #options: ProcessHealthOptions
  #pending: Promise<string | undefined> | undefined

  constructor(options: ProcessHealthOptions) {
    this.#options = options
    serve(options.rpc, askForProblem, async () => (await options.ownProblem()) ?? '')
  }

  /** The wanted role processes, and then the retired ones, which may still hold the only copy of a group. */
  get all(): readonly OwnProcess[] {
    const { self, wanted, nodes } = this.#options
    const listed = new Map(
      nodes.all().flatMap(({ id, partOf, process = '' }) => (partOf === self ? [[process, id]] : [])),
    )
    return [...new Set([...wanted, ...listed.keys()])].map((name) => ({ name, id: listed.get(name) }))
  }

  /** The problems of the role processes that this process knows without asking them. */
  get problems(): readonly string[] {
    return this.all.flatMap(({ name, id }) => {
      if (id === undefined) return [notJoined(name)]
      return this.#options.isConnected(id) ? [] : [notRunning(name)]
    })
  }

  /** Asks each role process, and returns their problems. Undefined: all serve. Concurrent calls share the RPCs. */
  check(): Promise<string | undefined> {
    this.#pending ??= this.#askAll().finally(() => {
      this.#pending = undefined
    })
    return this.#pending
  }

  async #askAll(): Promise<string | undefined> {
    const problems = await Promise.all(this.all.map((process) => this.#ask(process)))
    return problems.filter((problem) => problem !== undefined).join('; ') || undefined
  }

  async #ask({ name, id }: OwnProcess): Promise<string | undefined> {
    const { rpc, isConnected } = this.#options
    if (id === undefined) return notJoined(name)
    if (!isConnected(id)) return notRunning(name)
    try {
      const problem = await callNode(rpc, id, askForProblem, undefined, responseMsMax)
      return problem ? `the process ${name}: ${problem}` : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return `the process ${name} does not respond`
    }
  }
}

function notJoined(name: string): string {
  return `the process ${name} has not joined the cluster yet`
}

function notRunning(name: string): string {
  return `the process ${name} does not run`
}
