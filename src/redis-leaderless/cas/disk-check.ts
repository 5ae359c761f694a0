import { sleep, type Time } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { encodeRpc } from './rpc-codec.ts'

export interface DiskCheckOptions {
  readonly local: Pick<LocalReplica, 'identity'>
  readonly members: Members
  readonly time: Time
  /** Called if the disk turns out to be an old copy. */
  readonly found: () => void
}

const responseMsMax = 1_000
const retryMs = 250

/** Detects a disk that was restored from an old copy: after a restart, a peer knows later writes of this node. */
export class DiskCheck {
  readonly #options: DiskCheckOptions
  readonly #responded = new Set<NodeId>()
  /** True once a peer has responded, or no response is needed. */
  hasResponse = false
  #isStopped = false

  constructor(options: DiskCheckOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    const { local, members, time, found } = this.#options
    const { identity } = local
    while (!this.#isStopped) {
      const { ids } = members.cluster()
      const others = ids.filter((id) => id !== members.self && !this.#responded.has(id))
      // The disk is confirmed if it is new, or if all peers have responded and none knows a later write.
      if (identity.startedAt === 0 || (ids.includes(members.self) && others.length === 0)) {
        this.hasResponse = true
        identity.confirm()
        return
      }
      const latest = await Promise.all(others.map((id) => this.#ask(id)))
      if (latest.some((timestamp) => timestamp > identity.startedAt)) {
        identity.replace()
        this.hasResponse = true
        found()
        return
      }
      this.hasResponse = this.#responded.size > 0
      // A removed node gets no confirmation, and must not spin.
      const isOutside = !ids.includes(members.self)
      if (isOutside || others.some((id) => !this.#responded.has(id))) await sleep(time, retryMs)
    }
  }

  /** Returns the timestamp of this node's last write that the peer knows, or 0 without a response. */
  async #ask(member: NodeId): Promise<number> {
    const { local, members, time } = this.#options
    const request = { kind: 'known', actor: local.identity.actor } as const
    const rpc = encodeRpc({ request, keys: [], epoch: 0, wallMs: time.wallMs() })
    try {
      const response = await members.ask(member, rpc, { timeoutMs: responseMsMax })
      const timestamp = decodeKnown(response)
      this.#responded.add(member)
      return timestamp
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return 0
    }
  }
}

/** Shape: `u53 timestamp`. */
export function encodeKnown(timestamp: Timestamp): Uint8Array {
  const writer = new ByteWriter(8)
  writer.u53(timestamp)
  return writer.copy()
}

function decodeKnown(bytes: Uint8Array): Timestamp {
  return new ByteReader(bytes).u53()
}
