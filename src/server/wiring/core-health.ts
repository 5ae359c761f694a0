import { isQuorateError } from '../../base/util/index.ts'
import type { CoreCalls } from '../../cluster/feed/index.ts'
import type { VoterLiveness } from '../../cluster/liveness/index.ts'
import {
  booleanCodec,
  emptyCodec,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../../cluster/rpc/index.ts'

const spaceTimeoutMs = 500

/** Asks a voter whether the cluster refuses writes to keys for lack of space. */
const isCoreFull: Method<'voter', void, boolean> = {
  kind: rpcKinds.coreSpace,
  target: 'voter',
  idempotency: 'safe',
  request: emptyCodec,
  response: booleanCodec,
}

/** On a data node, whose own group 0 is private: the health of the voters to which it forwards etcd calls. */
export class CoreHealth {
  readonly #core: Pick<CoreCalls, 'at'>
  readonly #voters: VoterLiveness

  constructor(core: Pick<CoreCalls, 'at'>, voters: VoterLiveness) {
    this.#core = core
    this.#voters = voters
  }

  /** Whether the core has a leader. */
  get hasLeader(): boolean {
    return !this.#voters.isLost
  }

  checkSerializableRead(): string | undefined {
    return this.#voters.reachable().length > 0 ? undefined : 'this data node reaches no voter'
  }

  async checkLinearizableRead(timeoutMs: number): Promise<string | undefined> {
    const isCurrent = await this.#voters.isAnyCurrent(this.#voters.reachable(), timeoutMs)
    return isCurrent ? undefined : 'no voter that this data node reaches has a majority'
  }

  /** Whether the voters refuse writes for lack of space. A voter that is silent does not count. */
  async isFull(): Promise<boolean> {
    const responses = this.#voters.reachable().map((id) =>
      this.#core.at(id, isCoreFull, undefined, spaceTimeoutMs).catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        return false
      }),
    )
    return (await Promise.all(responses)).includes(true)
  }
}

/** On a voter: responds to `CoreHealth.isFull`. */
export function serveCoreSpace(rpc: Pick<NodeRpc, 'handle'>, isFull: () => boolean): void {
  serve(rpc, isCoreFull, isFull)
}
