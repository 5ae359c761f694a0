import { sleep, type Time } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { encodeQuestion } from './question.ts'

export interface DiskCheckOptions {
  readonly copy: Pick<LocalReplica, 'identity'>
  readonly members: Members
  readonly time: Time
  /** The disk is an old copy. */
  readonly found: () => void
}

const answerMsMax = 1_000
const retryMs = 250

/** Asks all other members after a start whether they know later writes of this one. Then its disk is an old copy. */
export class DiskCheck {
  readonly #options: DiskCheckOptions
  readonly #answered = new Set<NodeId>()
  /** At least one other member has answered, or nobody needs to. */
  hasAnswer = false
  #isStopped = false

  constructor(options: DiskCheckOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    const { copy, members, time, found } = this.#options
    const { identity } = copy
    while (!this.#isStopped) {
      const { ids } = members.cluster()
      const others = ids.filter((id) => id !== members.self && !this.#answered.has(id))
      // A new disk is no copy.
      if (identity.startedAt === 0 || (ids.includes(members.self) && others.length === 0)) {
        this.hasAnswer = true
        identity.confirm()
        return
      }
      const latest = await Promise.all(others.map((id) => this.#ask(id)))
      if (latest.some((timestamp) => timestamp > identity.startedAt)) {
        identity.replace()
        this.hasAnswer = true
        found()
        return
      }
      this.hasAnswer = this.#answered.size > 0
      // Outside of the cluster, nobody confirms anything, and the loop must not take the whole process.
      const isOutside = !ids.includes(members.self)
      if (isOutside || others.some((id) => !this.#answered.has(id))) await sleep(time, retryMs)
    }
  }

  /** The last write of this member that the other one knows. 0 without an answer. */
  async #ask(member: NodeId): Promise<number> {
    const { copy, members, time } = this.#options
    const request = { kind: 'known', actor: copy.identity.actor } as const
    const question = encodeQuestion({ request, keys: [], epoch: 0, wallMs: time.wallMs() })
    try {
      const answer = await members.ask(member, question, { timeoutMs: answerMsMax })
      const timestamp = decodeKnown(answer)
      this.#answered.add(member)
      return timestamp
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return 0
    }
  }
}

/** Shape: `u53 stamp`. */
export function encodeKnown(timestamp: Timestamp): Uint8Array {
  const writer = new ByteWriter(8)
  writer.u53(timestamp)
  return writer.copy()
}

function decodeKnown(bytes: Uint8Array): Timestamp {
  return new ByteReader(bytes).u53()
}
