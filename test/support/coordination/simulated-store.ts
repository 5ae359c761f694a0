// The real state machine on one simulated server, and programs that use it from machines of their own. Time is virtual.
import assert from 'node:assert/strict'
import { emptyBytes, keyAfter, QuorateError, SeededRandom } from '../../../src/base/util/index.ts'
import {
  type Applied,
  type ConsistentCore,
  currentAccessVersion,
  encodeCommand,
  type KeyValue,
  plainRange,
  type RangeResult,
  type Refusal,
  type TransactionResult,
  type WatchEvent,
  type WriteCommand,
} from '../../../src/etcd/mvcc/index.ts'
import type {
  CallOptions,
  DeleteOptions,
  Key,
  KeyStore,
  KeyValueList,
  LeaseReference,
  ListOptions,
  PutOptions,
  ReadOptions,
  TransactionInput,
  WatchOptions,
} from '../../../src/sdk/api/index.ts'
import { bytes, leaseId, optionalBytes } from '../../../src/sdk/arguments/index.ts'
import type { Calls } from '../../../src/sdk/embedded/calls.ts'
import { copyEvent, copyPair, copyTransactionResult } from '../../../src/sdk/embedded/copies.ts'
import { intervalOf, isReadOnly, transactionOperation } from '../../../src/sdk/embedded/operations.ts'
import { openWatch } from '../../../src/sdk/embedded/watch.ts'
import {
  type Coordination,
  type CoordinationEnvironment,
  createCoordination,
} from '../../../src/sdk/recipes/index.ts'
import {
  type MachineWorld,
  Scheduler,
  SimulatedMachine,
  SimulatedNetwork,
} from '../../../src/testing/simulator/index.ts'
import { openTestCore } from '../etcd-core.ts'

const tickMs = 100
const callTimeoutMs = 7_000
const delayMsMax = 10

/** Runs `work` in virtual time, with a program on a machine of its own. */
export async function run(
  work: (recipes: Coordination, program: SimulatedProgram, server: SimulatedStore) => Promise<void>,
): Promise<void> {
  const server = new SimulatedStore(1)
  const program = server.open('a')
  await server.scheduler.complete(work(createCoordination(program.environment), program, server))
}

/** Pauses or cuts off one program after the other until `endMs`. `favourite` names the one that is hit most often. */
export async function disturb(
  { scheduler, random }: SimulatedStore,
  programs: readonly SimulatedProgram[],
  endMs: number,
  favourite: () => SimulatedProgram | undefined = () => undefined,
): Promise<void> {
  while (scheduler.now < endMs) {
    const program = (random.chance(0.7) ? favourite() : undefined) ?? random.pick(programs)
    if (random.chance(0.5)) program.machine.pause()
    else program.isCut = true
    await scheduler.wait(10_000 * random.unit())
    program.machine.resume()
    program.isCut = false
    await scheduler.wait(2_000 * random.unit())
  }
}

/** One server. Its clock is exact. */
export class SimulatedStore {
  readonly scheduler: Scheduler = new Scheduler()
  readonly random: SeededRandom
  readonly core: ConsistentCore = openTestCore()
  readonly #network: SimulatedNetwork

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
    this.#network = new SimulatedNetwork({ scheduler: this.scheduler, random: this.random.fork() })
    this.core.leaderTasks.start(0)
    const tick = (): void => {
      for (const command of this.core.leaderTasks.tick(this.scheduler.now)) this.#apply(command)
      this.scheduler.after(tickMs, tick)
    }
    tick()
  }

  /** Starts a program on a machine whose clock is up to two percent too fast or too slow. */
  open(name: string): SimulatedProgram {
    const { scheduler, random } = this
    const machine = new SimulatedMachine({ name, scheduler, network: this.#network, random: random.fork() })
    machine.clock.setRate(0.98 + 0.04 * random.unit())
    return new SimulatedProgram(this, machine)
  }

  write(write: WriteCommand): Applied & { readonly result: Exclude<Applied['result'], Refusal> } {
    const accessVersion = currentAccessVersion(this.core.catalog)
    const { result, ...applied } = this.#apply(encodeCommand({ session: undefined, accessVersion, write }))
    if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
    return { ...applied, result }
  }

  #apply(command: Uint8Array): Applied {
    const index = this.core.appliedIndex + 1
    return this.core.apply({ index, term: 1, timeMs: this.scheduler.now, command })
  }
}

/** A program with its connection to the server. */
export class SimulatedProgram implements KeyStore {
  readonly machine: SimulatedMachine
  readonly environment: CoordinationEnvironment
  /** No message reaches the other side. Watches continue after it. */
  isCut = false
  /** The share of calls whose request or answer is lost. */
  lossRate = 0
  /** Time that each answer takes in addition. */
  responseMs = 0
  watchCount = 0
  readonly closing: AbortController = new AbortController()
  readonly #server: SimulatedStore
  readonly #world: MachineWorld
  readonly #breakWatch = new Set<() => void>()

  constructor(server: SimulatedStore, machine: SimulatedMachine) {
    this.#server = server
    this.machine = machine
    this.#world = machine.boot()
    const { time, entropy } = this.#world
    this.environment = { store: this, time, backgroundTime: time, entropy, closing: this.closing.signal }
  }

  async put(
    key: Key,
    value: Key,
    options: PutOptions = {},
  ): Promise<{ revision: number; previous?: KeyValue }> {
    const { revision } = await this.transaction(
      { success: [{ kind: 'put', key, value, lease: options.lease }] },
      options,
    )
    return { revision }
  }

  async get(key: Key, options: ReadOptions = {}): Promise<KeyValue | undefined> {
    const range = { ...plainRange({ key: bytes(key, 'key'), rangeEnd: emptyBytes }) }
    const { pairs } = await this.#read(options, { ...range, revision: options.revision ?? 0 })
    return pairs[0] === undefined ? undefined : copyPair(pairs[0])
  }

  async list(prefix: Key, options: ListOptions = {}): Promise<KeyValueList> {
    const { revision = 0, limit = 0, keysOnly = false, after } = options
    const interval = intervalOf('list', { key: bytes(prefix, 'prefix'), rangeEnd: emptyBytes, prefix: true })
    const key = after === undefined ? interval.key : keyAfter(bytes(after, 'after'))
    const found = await this.#read(options, {
      ...plainRange({ ...interval, key }),
      revision,
      limit,
      keysOnly,
    })
    const { count, more } = found
    return Object.assign(found.pairs.map(copyPair), { revision: revision || found.revision, count, more })
  }

  async count(prefix: Key, options?: ReadOptions): Promise<number> {
    return (await this.list(prefix, options)).count
  }

  async delete(key: Key, options: DeleteOptions = {}): Promise<{ deleted: number; revision: number }> {
    const { prefix } = options
    const { results, revision } = await this.transaction(
      { success: [{ kind: 'deleteRange', key, prefix }] },
      options,
    )
    const [result] = results
    assert.equal(result?.kind, 'deleteRange')
    return { deleted: result.deleted, revision }
  }

  transaction(given: TransactionInput, options?: CallOptions): Promise<TransactionResult> {
    const { transaction } = transactionOperation(given)
    return this.#call(options, () => {
      const result = isReadOnly(transaction)
        ? finish(this.#server.core.readTransaction(transaction))
        : this.#server.write(transaction).result
      assert.equal(result.kind, 'transaction')
      return copyTransactionResult(result)
    })
  }

  async compact(revision: number, options?: CallOptions): Promise<void> {
    await this.#call(options, () => this.#server.write({ kind: 'compact', revision }))
  }

  grantLease(ttlSeconds: number, options?: CallOptions): Promise<bigint> {
    return this.#call(options, () => {
      const id = BigInt(this.#server.random.between(1, 2 ** 40))
      this.#server.write({ kind: 'leaseGrant', id, ttlSeconds })
      return id
    })
  }

  renewLease(lease: LeaseReference, options?: CallOptions): Promise<{ ttlSeconds: number }> {
    return this.#call(options, () => {
      const ttlSeconds = this.#server.core.renewLease(leaseId(lease, 'lease'), this.#server.scheduler.now)
      if (ttlSeconds === 0) throw new QuorateError('lease-not-found', 'it has ended')
      return { ttlSeconds }
    })
  }

  async revokeLease(lease: LeaseReference, options?: CallOptions): Promise<void> {
    const id = leaseId(lease, 'lease')
    await this.#call(options, () => this.#server.write({ kind: 'leaseRevoke', id, expired: false }))
  }

  async *watch(key: Key, options: WatchOptions = {}): AsyncGenerator<WatchEvent, undefined> {
    const { prefix = false, fromRevision = 0, signal, rangeEnd } = options
    const interval = intervalOf('watch', {
      key: bytes(key, 'key'),
      rangeEnd: optionalBytes(rangeEnd, 'rangeEnd'),
      prefix,
    })
    const kinds = { noPut: false, noDelete: false, progressNotify: false, fragment: false, previous: false }
    // Nothing else of it is used. A real one would keep this process alive.
    const calls = { track: <T>(work: Promise<T>): Promise<T> => work } as unknown as Calls
    this.watchCount++
    const watch = openWatch(
      this.#server.core,
      { ...interval, ...kinds, startRevision: fromRevision, watchId: 0 },
      calls,
      () => undefined,
    )
    const isAborted = (): boolean => signal?.aborted === true
    const end = (): void => watch.end()
    signal?.addEventListener('abort', end)
    const fail = (): void => watch.end(new QuorateError('connection-lost', 'by the test'))
    this.#breakWatch.add(fail)
    try {
      while (!isAborted()) {
        const next = await watch.next()
        await this.#arrive()
        if (next.done === true || isAborted()) return
        yield copyEvent(next.value)
      }
    } finally {
      signal?.removeEventListener('abort', end)
      this.#breakWatch.delete(fail)
      watch.end()
      this.watchCount--
    }
  }

  /** Ends all watches with an error that passes. */
  breakWatches(): void {
    for (const fail of this.#breakWatch) fail()
  }

  holdLease(): Promise<never> {
    throw new Error('the recipes hold their leases themselves')
  }

  getLease(): Promise<never> {
    throw new Error('no recipe needs it')
  }

  async close(): Promise<void> {}
  async [Symbol.asyncDispose](): Promise<void> {}

  #read(
    options: CallOptions,
    range: ReturnType<typeof plainRange>,
  ): Promise<RangeResult & { readonly revision: number }> {
    return this.#call(options, () => {
      const { core } = this.#server
      return { ...finish(core.range(range)), revision: core.revision }
    })
  }

  /** Runs `work` on the server. Its answer may be lost, and the work then happened or not. */
  #call<T>({ signal, timeoutMs = callTimeoutMs }: CallOptions = {}, work: () => T): Promise<T> {
    const { scheduler, random } = this.#server
    const { process } = this.machine
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(new QuorateError('cancelled', 'by its signal'))
      if (signal?.aborted === true) return abort()
      signal?.addEventListener('abort', abort, { once: true })
      process.after(timeoutMs, () =>
        reject(new QuorateError('outcome-unknown', `no answer in ${timeoutMs} ms`)),
      )
      const isLost = (): boolean => this.isCut || random.chance(this.lossRate / 2)
      const answer = (settle: () => void): void => {
        if (!isLost()) process.after(this.responseMs + delayMsMax * random.unit(), settle)
      }
      scheduler.after(delayMsMax * random.unit(), () => {
        if (isLost()) return
        try {
          const result = work()
          answer(() => resolve(result))
        } catch (error) {
          answer(() => reject(error))
        }
      })
    })
  }

  /** Resolves when a message that the server sends now has arrived. */
  #arrive(): Promise<void> {
    return new Promise((resolve) => {
      const send = (): void => {
        if (this.isCut) this.#server.scheduler.after(tickMs, send)
        else this.machine.process.after(delayMsMax * this.#server.random.unit(), resolve)
      }
      send()
    })
  }
}

function finish<Result extends object>(slices: Generator<void, Result | Refusal, void>): Result {
  for (;;) {
    const { done, value } = slices.next()
    if (done !== true) continue
    if ('code' in value) throw new QuorateError(value.code, value.detail)
    return value
  }
}
