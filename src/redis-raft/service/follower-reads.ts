import type { Time } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  type Engine,
  PipelineRun,
  type RedisServer,
  type Replies,
  type Request,
  WatchedKeys,
  type Work,
} from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'
import { type Call, hasMissedSplit, whileValid } from './call.ts'
import type { IndexWork } from './index-work.ts'
import type { Replica } from './replica.ts'

interface FollowerReadsOptions {
  readonly replica: Replica
  readonly machine: RedisMachine
  readonly indexWork: IndexWork
  readonly server: RedisServer
  readonly time: Time
  /** Whether this node is the only voter and its disk is full, so that no leader can take a call. */
  isStalled(): boolean
}

export const diskFull: Reply = {
  error: 'MISCONF The disk is full. Changes are refused until there is space, reads work.',
}

/**
 * Runs reads on the committed data of this node: for READONLY clients of a follower, which may be behind the leader, and for all
 * clients of a group's only voter if its disk is full.
 */
export class FollowerReads {
  readonly engine: Engine
  /** Always empty: a client with a watch reads at the leader. */
  readonly #watched: WatchedKeys
  readonly #replica: Replica
  readonly #machine: RedisMachine
  readonly #time: Time
  readonly #options: FollowerReadsOptions

  constructor(options: FollowerReadsOptions) {
    const { replica, machine, server, time } = options
    this.#options = options
    this.#replica = replica
    this.#machine = machine
    this.#time = time
    this.#watched = new WatchedKeys(server.state.turns)
    this.engine = server.engineOn({
      databaseOf: replica.databases(({ command }) => (command.access === 'write' ? diskFull : undefined)),
      watch: () => replica.dataset.watch(() => time.wallMs()),
      search: options.indexWork.backend(),
      peers: {
        isAlone: () => false,
        isSharded: () => false,
        isLoading: () => false,
        broadcast: () => undefined,
        waitForReplicas: () => 0,
      },
    })
  }

  /**
   * Whether the call can run on this replica. `isStalled` says that this node is the only voter and its disk is full: a single
   * write then gets its error here, and the caller refuses a transaction with a write as a whole.
   */
  canRun(call: Call, isStalled: boolean): boolean {
    const { batches, watchCount } = call
    if (watchCount > 0 || !this.#machine.isExact) return false
    return batches.every(({ requests, isTransaction }) =>
      requests.every(isStalled && !isTransaction ? isDataOrScript : isRead),
    )
  }

  /** Returns the replies, or `retry` if an entry was applied while the reads paused, or if a query needs the leader. */
  run(call: Call): Replies | 'retry' | Promise<readonly Reply[] | 'retry'> {
    return call.client.server.turns.runIsolated<Replies | 'retry'>(() => this.#run(call))
  }

  #run(call: Call): Replies | 'retry' | Steps<Replies | 'retry'> {
    const machine = this.#machine
    const { changeCount } = machine
    const isValid = (): boolean =>
      machine.isExact && machine.changeCount === changeCount && !hasMissedSplit(call, machine)
    if (machine.isExact) this.#replica.begin(Math.max(machine.timeMs, Math.floor(this.#time.wallMs())), false)
    const { indexWork, isStalled } = this.#options
    if (machine.isExact && !isStalled() && !indexWork.canRunAtFollower(call, this.#replica.nowMs))
      return 'retry'
    return whileValid<Replies>(() => this.start(call, () => true), isValid)
  }

  /** Begins a call on the data as it is. See `PipelineRun`. */
  start(call: Call, goesOn: () => boolean): Work {
    return new PipelineRun(call, {
      engine: this.engine,
      watched: this.#watched,
      waiter: undefined,
      goesOn,
    }).start()
  }
}

export function isRead({ command: { kind, access } }: Request): boolean {
  return kind === 'data' && access === 'read'
}

function isDataOrScript({ command: { kind } }: Request): boolean {
  return kind === 'data' || kind === 'script'
}
