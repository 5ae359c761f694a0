import { schedulerOf, type Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { assert, type LeaseId, QuorateError } from '../../base/util/index.ts'
import {
  type Applied,
  checkOperation,
  currentAccessVersion,
  encodeCommand,
  type Operation,
  type RangeOperation,
  type Refusal,
  type TransactionOperation,
  type WriteCommand,
} from '../../etcd/mvcc/index.ts'
import { askAboutLeases } from '../../etcd/server/index.ts'
import type { TopicRecord } from '../../kafka/broker/index.ts'
import type { ProposeOptions } from '../../replication/groups/index.ts'
import type { Server } from '../../server/main/index.ts'
import { type Calls, cancelled, stopped } from './calls.ts'
import type { Settings } from './settings.ts'

/** Attempts of a write while users and permissions change. */
const attemptsMax = 10

/** `CallOptions` with defaults. */
export interface WaitOptions {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

export type Outcome = Exclude<Applied['result'], Refusal>

/** Runs reads and writes on the group and its state machine, and converts refusals to errors. */
export class Requests {
  readonly #settings: Settings
  readonly #time: Time
  readonly #server: Server
  readonly #calls: Calls
  #isStoreClosing = false

  constructor(settings: Settings, time: Time, server: Server, calls: Calls) {
    this.#settings = settings
    this.#time = time
    this.#server = server
    this.#calls = calls
  }

  /** Called before the store closes. Pending reads fail with `stopped` at their next slice. */
  endReads(): void {
    this.#isStoreClosing = true
  }

  /** Proposes a command. Resolves with its result and the revision after it, once this node has applied it. */
  write<Kind extends Outcome['kind']>(
    { signal, timeoutMs }: WaitOptions,
    write: WriteCommand,
    kind: Kind,
  ): Promise<{ revision: number; result: Extract<Outcome, { kind: Kind }> }> {
    return this.#calls.run(signal, async () => {
      this.#noteRequest()
      if (isOperation(write)) this.check(write)
      const guard = this.guardOf(signal)
      for (let attempt = 1; ; attempt++) {
        const { result: applied } = await this.#propose(write, { timeoutMs, guard })
        const { revision, result } = applied
        // The program needs no permission. The command only carried an outdated access version, so it is proposed again.
        if (result.kind === 'refused' && result.code === 'access-changed' && attempt < attemptsMax) continue
        if (result.kind === 'refused') throw errorOf(result)
        assert(isOfKind(result, kind), 'the result has the kind of the command')
        return { revision, result }
      }
    })
  }

  #noteRequest(): void {
    schedulerOf(this.#time).etcd.noteRequest(this.#time.monotonicMs())
  }

  /** Returns a guard that drops a waiting write once `signal` is aborted, so that it cannot undo the program's later writes. */
  guardOf(signal: AbortSignal | undefined): WriteGuard | undefined {
    return signal && WriteGuard.ofLocalCall(this.#time, () => signal.aborted)
  }

  #propose(write: WriteCommand, options: ProposeOptions): Promise<{ readonly result: Applied }> {
    const { node, core } = this.#server
    const accessVersion = currentAccessVersion(core.catalog)
    const command = encodeCommand({ session: undefined, accessVersion, write })
    const sizeMax = this.#settings.requestBytesMax ?? Infinity
    if (command.length > sizeMax) {
      const text = `the write has ${command.length} bytes; the flag max-request-bytes allows ${sizeMax}`
      throw new QuorateError('request-too-large', text)
    }
    this.#server.reserveSpace(write)
    return node.group.propose(command, options)
  }

  /** Changes keys and appends records to topics. */
  transact(
    { signal, timeoutMs }: WaitOptions,
    transaction: TransactionOperation,
    records: readonly TopicRecord[],
  ): ReturnType<Server['transact']> {
    return this.#calls.run(signal, () => {
      this.check(transaction)
      const commandBytesMax = this.#settings.requestBytesMax ?? Infinity
      return this.#server.transact(transaction, records, {
        timeoutMs,
        commandBytesMax,
        guard: this.guardOf(signal),
      })
    })
  }

  /** Throws if an operation is invalid for any state. */
  check(operation: Operation): void {
    const refusal = checkOperation(operation, this.#settings.config)
    if (refusal !== undefined) throw errorOf(refusal)
  }

  /**
   * Reads the state in slices and yields to other work between them. The read is linearizable unless `isLocal`. `revision` is the
   * revision of the store when the read began.
   */
  read<Result extends object>(
    { signal, timeoutMs }: WaitOptions,
    isLocal: boolean,
    open: () => Generator<void, Result | Refusal, void>,
  ): Promise<{ revision: number; result: Result }> {
    return this.#calls.run(signal, async () => {
      const { core, node } = this.#server
      this.#noteRequest()
      if (!isLocal) await node.group.readBarrier({ timeoutMs })
      const { revision } = core
      const slices = open()
      for (;;) {
        const slice = slices.next()
        if (slice.done === true) {
          if (isRefusal(slice.value)) throw errorOf(slice.value)
          return { revision, result: slice.value }
        }
        await this.#time.yieldTurn()
        if (signal?.aborted === true) slices.throw(cancelled(signal))
        if (this.#isStoreClosing) slices.throw(stopped('the node stopped while this was read'))
      }
    })
  }

  /** Renews a lease or gets its remaining time from the leader. Returns seconds; undefined if the lease does not exist. */
  async askAboutLease(
    request: 'renew' | 'remaining',
    id: LeaseId,
    timeoutMs: number,
  ): Promise<number | undefined> {
    const { core, node } = this.#server
    const from = { group: node.group, core, time: this.#time }
    const [seconds] = await askAboutLeases(from, request, [id], { timeoutMs })
    return seconds
  }
}

function isOperation(write: WriteCommand): write is Exclude<Operation, RangeOperation> {
  return write.kind === 'put' || write.kind === 'deleteRange' || write.kind === 'transaction'
}

function isOfKind<Kind extends Outcome['kind']>(
  outcome: Outcome,
  kind: Kind,
): outcome is Extract<Outcome, { kind: Kind }> {
  return outcome.kind === kind
}

function isRefusal(result: object): result is Refusal {
  return 'kind' in result && result.kind === 'refused'
}

function errorOf(refusal: Refusal): QuorateError {
  return new QuorateError(refusal.code, refusal.detail)
}
