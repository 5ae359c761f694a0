import type { Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { isQuorateError, type NodeId, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type UnfinishedChanges, unfinishedPrefix } from '../../cluster/placement/index.ts'
import {
  type Codec,
  callNode,
  encodeJson,
  type Method,
  type NodeRpc,
  type RpcKind,
  rpcKinds,
  serve,
} from '../../cluster/rpc/index.ts'
import {
  decidesAboutData,
  decodeSettings,
  encodeSettings,
  type Settings,
  type SettingTexts,
  withChanges,
} from '../admin-rules/index.ts'

/** A request between nodes, which begins with its name, or its response. Format: docs/internals/formats/redis.md. */
export type Strings = readonly string[]

export type Responder = (request: Strings) => Strings | Promise<Strings>

/** The cluster, as administrative commands use it. */
export interface AdminCluster {
  /** Keeps `settings` up to date, and has `respond` handle the requests of other nodes. Call it once. */
  join(settings: Settings, respond: Responder): void
  /** Whether, as far as this node knows, a change of the settings has not reached all groups yet. */
  isChanging(): boolean
  /**
   * Resolves when the change is durable, in force on all nodes that respond, and in the logs of all groups if it decides about
   * data. Errors: those of `Catalog.update` and `UnfinishedChanges.finish`.
   */
  changeSettings(changes: SettingTexts, guard?: WriteGuard): Promise<void>
  /** Sends a request to all other nodes, and returns their responses. Nodes that are down or slow are left out. */
  askOthers(request: Strings): Promise<readonly Strings[]>
  /** Returns a number below 2^20 that no other node has. */
  nodeNumber(): number
}

interface AdminClusterOptions {
  readonly self: NodeId
  readonly time: Time
  readonly catalog: Catalog
  readonly unfinished: Pick<UnfinishedChanges, 'finish'>
  readonly nodes: Pick<NodeTable, 'list'>
  readonly rpc: NodeRpc
  /**
   * The kind of RPC. Default: `redisAdmin`. The servers of the sharded database have their own, so they reach only each other.
   */
  readonly kind?: RpcKind
}

/** The name of the catalog entry with the settings. */
export const settingsName = 'redis/settings'
/** The name of the catalog entry that exists while a change of the settings has not reached all groups. */
export const unfinishedSettingsName: string = `${unfinishedPrefix}${settingsName}`

const stringsCodec: Codec<Strings> = { encode: encodeJson, decode }
const changeTimeoutMs = 5_000
const askTimeoutMs = 1_000
const nodeNumberCount = 2 ** 20

/** For a server without a cluster. Its settings are not durable. */
export function noCluster(): AdminCluster {
  let own: Settings | undefined
  return {
    join: (settings) => {
      own = settings
    },
    isChanging: () => false,
    changeSettings: async (changes) => own?.adopt(withChanges(own.stored, changes)),
    askOthers: async () => [],
    nodeNumber: () => 0,
  }
}

/** Stores the settings in the catalog, and reaches the other nodes by RPC. */
export class CatalogCluster implements AdminCluster {
  readonly #options: AdminClusterOptions
  readonly #method: Method<'node', Strings, Strings>
  #settings: Settings | undefined

  constructor(options: AdminClusterOptions) {
    this.#method = {
      kind: options.kind ?? rpcKinds.redisAdmin,
      target: 'node',
      idempotency: 'once',
      request: stringsCodec,
      response: stringsCodec,
    }
    this.#options = options
  }

  join(settings: Settings, respond: Responder): void {
    const { catalog, rpc } = this.#options
    const read = (): void => settings.adopt(decodeSettings(catalog.get(settingsName)?.value))
    this.#settings = settings
    read()
    catalog.onChange((names) => {
      if (names === undefined || names.has(settingsName)) read()
    })
    serve(rpc, this.#method, async (request) => {
      const [name, json = ''] = request
      if (name === 'settings') settings.adopt(decodeSettings(utf8Encode(json)))
      // Only a data member of 0.3.0 sends this, because it cannot commit to the catalog.
      else if (name === 'change-settings')
        await this.changeSettings(
          decodeSettings(utf8Encode(json)).values,
          WriteGuard.ofForwarded(this.#options.time),
        )
      else return await respond(request)
      return []
    })
  }

  isChanging(): boolean {
    return this.#options.catalog.get(unfinishedSettingsName) !== undefined
  }

  async askOthers(request: Strings): Promise<readonly Strings[]> {
    const responses = await Promise.all(this.#others().map((id) => this.#ask(id, request)))
    return responses.filter((response) => response !== undefined)
  }

  nodeNumber(): number {
    const { self } = this.#options
    return nodeNumbers([...this.#others(), self]).get(self) ?? 0
  }

  async changeSettings(changes: SettingTexts, guard?: WriteGuard): Promise<void> {
    const { time, catalog, unfinished } = this.#options
    const endMs = time.monotonicMs() + changeTimeoutMs
    const isLogged = decidesAboutData(changes)
    const marks = isLogged
      ? [{ name: unfinishedSettingsName, value: utf8Encode('{}'), expected: undefined }]
      : []
    const plan = () => {
      const entry = catalog.get(settingsName)
      const value = withChanges(decodeSettings(entry?.value), changes)
      return {
        value,
        changes: [
          { name: settingsName, value: encodeSettings(value), expected: entry?.version ?? 0 },
          ...marks,
        ],
      }
    }
    const stored = await catalog.update(changeTimeoutMs, plan, guard)
    this.#settings?.adopt(stored)
    await Promise.all([
      // The other nodes get the catalog entry only later. This message updates their CONFIG GET and their local settings at once.
      this.askOthers(['settings', JSON.stringify(stored)]),
      isLogged && unfinished.finish(unfinishedSettingsName, endMs - time.monotonicMs()),
    ])
  }

  #others(): readonly NodeId[] {
    const { nodes, self } = this.#options
    return nodes.list().ids.filter((id) => id !== self)
  }

  async #ask(id: NodeId, request: Strings): Promise<Strings | undefined> {
    try {
      return await callNode(this.#options.rpc, id, this.#method, request, askTimeoutMs)
    } catch (error) {
      if (isQuorateError(error)) return undefined
      throw error
    }
  }
}

/**
 * Returns each node's number: its id modulo 2^20. In a collision, the node with the higher id takes the next free number. The
 * number 0 is used only by a cluster of one node.
 */
export function nodeNumbers(ids: readonly NodeId[]): ReadonlyMap<NodeId, number> {
  const numbers = new Map<NodeId, number>()
  const taken = new Set([0])
  for (const id of ids.toSorted((a, b) => Number(a - b))) {
    let number = Number(id % BigInt(nodeNumberCount))
    while (taken.has(number)) number = (number + 1) % nodeNumberCount
    taken.add(number)
    numbers.set(id, ids.length === 1 ? 0 : number)
  }
  return numbers
}

function decode(bytes: Uint8Array): Strings {
  try {
    const json: unknown = JSON.parse(utf8Decode(bytes) ?? '')
    if (Array.isArray(json) && json.every((item) => typeof item === 'string')) return json
  } catch {
    // The error is thrown below.
  }
  throw new QuorateError('format-unsupported', 'an administrative message that is no list of strings')
}
