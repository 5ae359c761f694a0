// The calls of a restore to whole nodes in virtual time, with the faults that its command can meet.
import assert from 'node:assert/strict'
import type { Time } from '../../../src/base/io/index.ts'
import { QuorateError, SeededRandom } from '../../../src/base/util/index.ts'
import { GrpcError, type GrpcServices, grpcStatus } from '../../../src/net/grpc/index.ts'
import { type Rooms, roomsOf } from '../../../src/server/backup/part-plans/index.ts'
import type { PartCluster, PartRestore } from '../../../src/server/backup/parts/index.ts'
import { etcdServicesOf, type WiredNode } from '../../../src/server/wiring/index.ts'
import { callUnary } from '../../../src/testing/simulator/quorate/in-process-grpc.ts'
import type { StoryNode, WiredCluster } from '../wired-cluster.ts'

/** How often a call meets each fault. */
export interface Faults {
  readonly killed?: number
  readonly lostReply?: number
  /** It also arrives a second time, seconds later. */
  readonly repeated?: number
  /** Any node loses its power, for ten seconds. One is down at a time. */
  readonly crash?: number
}

/** A fault that chance has not brought by this call comes then. */
const dueCalls: Required<Faults> = { repeated: 5, lostReply: 7, crash: 10, killed: 13 }
const silenceMsMax = 30_000
const runMsMax = 3_600_000
const services = new WeakMap<WiredNode, GrpcServices>()

export class Killed extends Error {}

export class FaultyCalls implements PartCluster {
  readonly time: Time
  rooms: Rooms = roomsOf(undefined)
  faults: Faults = {}
  readonly met: Record<keyof Faults, number> = { killed: 0, lostReply: 0, repeated: 0, crash: 0 }
  /** Runs before each call, and may throw `Killed`. */
  before: (path: string, request: Uint8Array) => Promise<void> | void = () => undefined
  readonly #cluster: WiredCluster
  readonly #endpoints: () => readonly StoryNode[]
  readonly #random: SeededRandom
  #place = 0
  #callCount = 0
  #lastCall = -1
  #isKilled = false
  #isNodeDown = false

  constructor(cluster: WiredCluster, seed = 1, endpoints: () => readonly StoryNode[] = () => cluster.nodes) {
    this.#cluster = cluster
    this.#endpoints = endpoints
    this.#random = new SeededRandom(seed)
    this.time = cluster.createMachine('command').boot().time
  }

  async call(path: string, request: Uint8Array, metadata?: readonly string[]): Promise<Uint8Array> {
    await this.before(path, request)
    return await this.attempt(() => this.send(path, request, metadata))
  }

  /** Sends something with the faults. */
  async attempt<Response>(send: () => Promise<Response>): Promise<Response> {
    if (this.#callCount++ === this.#lastCall) this.#isKilled = true
    if (this.#isKilled) throw new Killed()
    const sendLater = (): void =>
      void send().catch((error: unknown) => assert.ok(error instanceof QuorateError, `${error}`))
    if (this.#meets('repeated')) this.#cluster.scheduler.after(this.#random.between(1, 3_000), sendLater)
    if (!this.#isNodeDown && this.#meets('crash')) this.#crashSoon()
    if (this.#meets('killed')) {
      this.#isKilled = true
      sendLater()
      throw new Killed()
    }
    try {
      const response = await send()
      if (this.#meets('lostReply')) throw new QuorateError('connection-lost', 'the reply is lost')
      return response
    } catch (error) {
      this.#place++
      throw error
    }
  }

  /** The command is killed before it can make one more call than this. */
  killAfter(count: number): void {
    this.#lastCall = this.#callCount + count
  }

  get endpoint(): StoryNode {
    const endpoints = this.#endpoints()
    return endpoints[this.#place % endpoints.length] as StoryNode
  }

  /** Without faults. It has the errors of `MemberClient`. */
  send(
    path: string,
    request: Uint8Array,
    [name = 'none', value = '']: readonly string[] = [],
  ): Promise<Uint8Array> {
    const { wired } = this.endpoint
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    const lose = (): void => reject(new QuorateError('connection-lost', 'the node does not respond'))
    this.#cluster.scheduler.after(wired?.served ? silenceMsMax : 1, lose)
    if (!wired?.served) return promise
    const downloads = { openSnapshot: () => assert.fail(), createSha256: () => assert.fail() }
    const own = services.get(wired) ?? etcdServicesOf(wired, downloads)
    services.set(wired, own)
    const terms = { timeoutMs: silenceMsMax, onCancel: () => undefined }
    callUnary(own, path, request, new Map([[name, value]]), terms).then(resolve, (error: unknown) => {
      if (!(error instanceof GrpcError)) return reject(error)
      reject(
        new QuorateError(
          error.status === grpcStatus.unavailable ? 'connection-lost' : 'invalid-argument',
          error.message,
        ),
      )
    })
    return promise
  }

  /** Runs the command once. Returns its refusal, or `killed`. */
  async once(prepare: () => Promise<PartRestore>): Promise<string | undefined> {
    this.#isKilled = false
    const run = async (): Promise<string | undefined> => {
      const restore = await prepare()
      if (restore.plan.refusal !== undefined || restore.plan.isDone) return restore.plan.refusal
      await restore.run()
      await restore.removeMarker?.()
      return undefined
    }
    try {
      return await this.#cluster.scheduler.complete(run(), runMsMax)
    } catch (error) {
      if (error instanceof Killed) return 'killed'
      throw error
    }
  }

  /** Runs it until it is not killed, and then lets the faults end. Returns its refusal. */
  async repeat(prepare: () => Promise<PartRestore>): Promise<string | undefined> {
    let outcome = await this.once(prepare)
    while (outcome === 'killed') outcome = await this.once(prepare)
    await this.#cluster.until(() => !this.#isNodeDown, 'the node is back')
    await this.#cluster.scheduler.run(5_000)
    return outcome
  }

  #meets(fault: keyof Faults): boolean {
    const chance = this.faults[fault] ?? 0
    const isDue = chance > 0 && this.met[fault] === 0 && this.#callCount >= dueCalls[fault]
    const isMet = isDue || this.#random.chance(chance)
    if (isMet) this.met[fault]++
    return isMet
  }

  #crashSoon(): void {
    const cluster = this.#cluster
    const node = this.#random.pick(cluster.nodes)
    this.#isNodeDown = true
    cluster.scheduler.after(this.#random.between(0, 5), () => cluster.crash(node))
    const restart = async (): Promise<void> => {
      await cluster.start(node)
      this.#isNodeDown = false
    }
    cluster.scheduler.after(10_000, () => void restart())
  }
}
