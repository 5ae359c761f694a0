// The way from a simulated program to whole nodes. It stands for a gRPC connection, which the simulator does not have.
import { type Entropy, randomUnit, sleep, type Time } from '../../../src/base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../src/base/util/index.ts'
import type { Feed, Sink } from '../../../src/etcd/job-service/index.ts'
import type { StreamHandlers } from '../../../src/sdk/jobs/index.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import type { SimulatedNetwork } from '../../../src/testing/simulator/index.ts'

/** A call without a response fails after this time. */
const callMs = 7_000
/** A stream gets a ping at this interval, and ends at both sides after three without one. */
const pingMs = 1_500
const silenceMsMax = 3 * pingMs

export interface LineEnds {
  readonly name: string
  readonly time: Time
  readonly entropy: Entropy
  readonly network: Pick<SimulatedNetwork, 'isBlocked'>
  isAlive(): boolean
  /** The voters. `wired` is undefined, or of a life that is over, while one is down. */
  nodes(): readonly { readonly name: string; readonly wired: WiredNode | undefined }[]
}

export interface LineFaults {
  /** Of one message. */
  delayMs(): number
  losesResponse(): boolean
}

interface Target {
  readonly name: string
  readonly wired: WiredNode
}

/** The timers of its receiver carry each message, so a program or node that is paused or dead does nothing. */
export class ProgramLine {
  faults: LineFaults = { delayMs: () => 1, losesResponse: () => false }
  /** While it is set, each call fails with it. */
  refusal: QuorateError | undefined
  /** The functions that break its open streams. */
  readonly streams: Set<() => void> = new Set()
  readonly #ends: LineEnds
  /** It stays with a node until that fails, as a client does. */
  #target: Target | undefined

  constructor(ends: LineEnds) {
    this.#ends = ends
  }

  /** Breaks its streams, and goes on at any node. */
  cut(): void {
    this.#target = undefined
    for (const end of this.streams) end()
  }

  /** Errors: those of `work`, `connection-lost` if it has not run, and `outcome-unknown`. */
  async call<Result>(work: (wired: WiredNode) => Promise<Result>): Promise<Result> {
    const { time } = this.#ends
    await time.yieldTurn()
    if (this.refusal !== undefined) throw this.refusal
    const target = this.#choose()
    if (target === undefined) {
      await sleep(time, 100)
      throw new QuorateError('connection-lost', 'no node can be reached')
    }
    const { promise, resolve, reject } = Promise.withResolvers<Result>()
    const fail = (error: unknown): void => {
      if (isQuorateError(error) && error.retriable) this.#avoid(target)
      reject(error)
    }
    const unknown = (text: string): void => {
      this.#avoid(target)
      reject(new QuorateError('outcome-unknown', text))
    }
    const timer = time.startTimer(callMs, () => unknown('no response'))
    const respond = (act: () => void): void =>
      this.#toProgram(target, this.faults.losesResponse() ? () => unknown('the response was lost') : act)
    this.#toNode(target, () =>
      work(target.wired).then(
        (result) => respond(() => resolve(result)),
        (error: unknown) =>
          respond(() =>
            isQuorateError(error, 'stopped', 'disk-failed') ? unknown(error.message) : fail(error),
          ),
      ),
    )
    return await promise.finally(() => timer.cancel())
  }

  /** Its messages keep their order. It ends when its node is dead, cut off or without a leader. */
  stream<Response, Opened extends Feed>(
    { onResponse, onEnd }: StreamHandlers<Response>,
    open: (wired: WiredNode, sink: Sink<Response>) => Opened,
  ): { send(act: (feed: Opened) => void): void; close(): void } {
    const { time, isAlive } = this.#ends
    const target = this.refusal === undefined ? this.#choose() : undefined
    let feed: Opened | undefined
    let heardMs = time.monotonicMs()
    let isOver = false
    const lost = (text: string): QuorateError => new QuorateError('connection-lost', text)
    const [up, down] = [new Lane(), new Lane()]
    const send = (act: () => void): void => target && this.#toNode(target, up.add(act))
    const close = (): void => {
      isOver = true
      this.streams.delete(cut)
      send(() => feed?.close())
    }
    const end = (error: unknown): void => {
      if (isOver) return
      if (!isQuorateError(error, 'lease-not-found')) this.#avoid(target)
      close()
      onEnd(isQuorateError(error, 'stopped', 'disk-failed') ? lost(error.message) : error)
    }
    const cut = (): void => void time.startTimer(0, () => end(lost('the connection was cut')))
    const listen = (): void => {
      if (time.monotonicMs() - heardMs > silenceMsMax) end(lost('the node is silent'))
      else if (!isOver) time.startTimer(pingMs, listen)
    }
    this.streams.add(cut)
    if (target === undefined) time.startTimer(100, () => end(this.refusal ?? lost('no node can be reached')))
    else {
      const { wired } = target
      const reply = (act: () => void): void =>
        this.#toProgram(
          target,
          down.add(() => {
            heardMs = time.monotonicMs()
            if (!isOver) act()
          }),
        )
      const ping = (failedCount: number): void => {
        const isWell = !this.#isCut(target) && wired.node.raft.leader !== 0n
        if (isOver || !isAlive() || failedCount > silenceMsMax / pingMs) {
          feed?.close()
          reply(() => end(lost('the node has ended the stream')))
          return
        }
        reply(() => undefined)
        wired.platform.time.startTimer(pingMs, () => ping(isWell ? 0 : failedCount + 1))
      }
      send(() => {
        feed = open(wired, {
          send(response) {
            reply(() => onResponse(response))
            return true
          },
          fail: (error) => reply(() => end(error)),
        })
        ping(0)
      })
      listen()
    }
    return { send: (act) => send(() => feed && act(feed)), close }
  }

  #choose(): Target | undefined {
    const reachable = this.#ends
      .nodes()
      .flatMap(({ name, wired }) => (wired ? { name, wired } : []))
      .filter((node) => !this.#isCut(node))
    if (!reachable.some(({ wired }) => wired === this.#target?.wired))
      this.#target = reachable[Math.floor(randomUnit(this.#ends.entropy) * reachable.length)]
    return this.#target
  }

  #avoid(target: Target | undefined): void {
    if (this.#target === target) this.#target = undefined
  }

  #isCut(node: Target): boolean {
    const { network, name } = this.#ends
    return network.isBlocked(name, node.name) || network.isBlocked(node.name, name)
  }

  #toNode(target: Target, act: () => void): void {
    if (this.#ends.isAlive() && !this.#isCut(target))
      target.wired.platform.time.startTimer(this.faults.delayMs(), act)
  }

  #toProgram(target: Target, act: () => void): void {
    if (!this.#isCut(target)) this.#ends.time.startTimer(this.faults.delayMs(), act)
  }
}

/** One direction of a stream. Each message that arrives brings all earlier ones with it, as with TCP after a loss. */
class Lane {
  readonly #waiting: (() => void)[] = []

  add(act: () => void): () => void {
    this.#waiting.push(act)
    return () => {
      for (const each of this.#waiting.splice(0, this.#waiting.indexOf(act) + 1)) each()
    }
  }
}
