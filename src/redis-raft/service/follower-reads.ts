import type { Time } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { RedisServer, Replies, ServerState, StandIn } from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'
import { type Call, whileValid } from './call.ts'
import type { Replica } from './replica.ts'

const readOnly: Reply = { error: "READONLY You can't write against a read only replica." }

/** Runs the reads of READONLY clients on the replica of a follower, which may be behind the leader. */
export class FollowerReads {
  /** For their stand-ins. */
  readonly server: ServerState
  readonly #replica: Replica
  readonly #machine: RedisMachine
  readonly #time: Time

  constructor(options: { replica: Replica; machine: RedisMachine; server: RedisServer; time: Time }) {
    const { replica, machine, server, time } = options
    this.#replica = replica
    this.#machine = machine
    this.#time = time
    this.server = server.stateOn({
      databaseOf: replica.databases(({ command }) => (command.access === 'write' ? readOnly : undefined)),
      watch: () => replica.dataset.watch(() => time.wallMs()),
      peers: {
        isAlone: () => false,
        isSharded: () => false,
        isLoading: () => false,
        broadcast: () => undefined,
        waitForReplicas: () => 0,
      },
    })
  }

  canRun({ batches, watchCount }: Call): boolean {
    if (watchCount > 0 || !this.#machine.isExact) return false
    return batches.every(({ requests }) =>
      requests.every(({ command }) => command.access === 'read' && command.kind === 'data'),
    )
  }

  /** `retry`: an entry was applied while the reads paused. */
  run(call: Call, standIn: StandIn): Replies | 'retry' | Promise<readonly Reply[] | 'retry'> {
    return this.server.turns.run(() => this.#run(call, standIn))
  }

  #run(call: Call, standIn: StandIn): Steps<Replies | 'retry'> {
    const machine = this.#machine
    const { changeCount } = machine
    if (machine.isExact) this.#replica.begin(Math.max(machine.timeMs, Math.floor(this.#time.wallMs())), false)
    const steps = standIn.run(call, () => true)
    return whileValid(steps, () => machine.isExact && machine.changeCount === changeCount)
  }
}
