import {
  emptyBytes,
  isQuorateError,
  type LeaseId,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  encodeCommand,
  type PutOperation,
  type SessionStamp,
  type WriteCommand,
} from '../../etcd/mvcc/index.ts'
import type { Action } from './action.ts'
import { type PlaygroundNode, type RunningNode, valueOfKey } from './node.ts'

/** A client gives up after this time, if its scene says nothing else. */
export const usualCallMs = 3_000
const usualLeaseSeconds = 60
const watchBytesMax = 64 * 1024
/** The lease under which a client numbers its requests. */
const sessionId: LeaseId = 1n
const leaseIdFirst = 100n

/** A request of a client. */
export interface Call {
  readonly node: string
  readonly text: string
  readonly calledMs: number
  /** Undefined while the client waits. */
  outcome: { readonly isOk: boolean; readonly atMs: number } | undefined
}

export interface ClientsSetup {
  readonly callMs: number
  nowMs(): number
  /** Called when a client has got its response or an error, or has lost its connection. */
  ended(text: string): void
}

/** The clients of all nodes. Each request has a client of its own. */
export class Clients {
  readonly calls: Call[] = []
  /** The keys that were written, in the order of their first write. */
  readonly keys: Set<string> = new Set()
  readonly #setup: ClientsSetup
  readonly #leases = new Map<string, LeaseId>()
  #lastLease = leaseIdFirst

  constructor(setup: ClientsSetup) {
    this.#setup = setup
  }

  /** Sends what the action says. Must be called in an event. */
  send(node: PlaygroundNode, { verb, words: [key = '', value = '', number = ''] }: Action): void {
    if (verb === 'watch') {
      if (node.running !== undefined) node.ask((running) => this.#watch(node.name, running, key))
    } else if (verb === 'read') {
      this.#call(node, `${key}?`, async (running) => {
        await running.node.group.readBarrier({ timeoutMs: this.#setup.callMs })
        return `${key} = ${valueOfKey(running, key) ?? 'nothing'}`
      })
    } else if (verb === 'renew') {
      this.#call(node, `renew ${key}`, (running) => this.#renew(running, key))
    } else {
      this.keys.add(key)
      const text = `${key} = ${value}`
      if (verb === 'lease')
        this.#call(node, text, (running) => this.#lease(running, key, value, Number(number)))
      else if (verb === 'once')
        this.#call(node, text, (running) => this.#writeOnce(running, key, value, Number(number)))
      else {
        this.#call(node, text, async (running) => {
          await this.#propose(running, put(key, value))
          return `${text} is written.`
        })
      }
    }
  }

  /** Fails the pending calls to a node whose program has ended. */
  disconnected(name: string): void {
    for (const call of this.calls) {
      if (call.node !== name || call.outcome !== undefined) continue
      this.#end(
        call,
        false,
        `The client of ${name} gets no answer. It does not know what became of "${call.text}".`,
      )
    }
  }

  /** The node tells its client of each change of the key, until its program ends. */
  #watch(node: string, { core }: RunningNode, key: string): void {
    const tell = (): void => {
      for (
        let output = stream.next(watchBytesMax);
        output !== undefined;
        output = stream.next(watchBytesMax)
      ) {
        if (output.kind !== 'events') continue
        for (const { pair } of output.events) {
          const text = `${key} = ${utf8Decode(pair.value) ?? ''}`
          const atMs = this.#setup.nowMs()
          this.calls.push({ node, text, calledMs: atMs, outcome: { isOk: true, atMs } })
          this.#setup.ended(`${node} tells its client: ${text}.`)
        }
      }
    }
    // The stream must not be read inside its own callback, so the read follows in a promise job.
    const stream = core.openWatchStream(() => void Promise.resolve().then(tell))
    const flags = { previous: false, noPut: false, noDelete: false, progressNotify: false, fragment: false }
    stream.create({ key: utf8Encode(key), rangeEnd: emptyBytes, startRevision: 0, watchId: 0, ...flags })
    tell()
  }

  async #lease(running: RunningNode, key: string, value: string, ttlSeconds: number): Promise<string> {
    const id = ++this.#lastLease
    this.#leases.set(key, id)
    await this.#propose(running, { kind: 'leaseGrant', id, ttlSeconds })
    await this.#propose(running, put(key, value, id))
    return `${key} = ${value}, as long as the lease is renewed within ${ttlSeconds} s.`
  }

  async #renew({ node, core, nowMs }: RunningNode, key: string): Promise<string> {
    await node.group.confirmLeadership({ timeoutMs: this.#setup.callMs })
    const seconds = core.renewLease(this.#leases.get(key) ?? 0n, nowMs())
    if (seconds === 0) throw new QuorateError('lease-not-found', `the lease of ${key} has ended`)
    return `the lease of ${key} has ${seconds} s again.`
  }

  /** Writes with a request number in a session. A retry with the same number gets the first response. */
  async #writeOnce(running: RunningNode, key: string, value: string, request: number): Promise<string> {
    if (running.core.lease(sessionId, running.nowMs()) === undefined) {
      await this.#propose(running, { kind: 'leaseGrant', id: sessionId, ttlSeconds: usualLeaseSeconds })
    }
    await this.#propose(running, put(key, value), { session: sessionId, request, answeredBelow: 0 })
    return `request ${request} (${key} = ${value}) is done.`
  }

  async #propose({ node }: RunningNode, write: WriteCommand, session?: SessionStamp): Promise<void> {
    await node.group.propose(encodeCommand({ session, write }), { timeoutMs: this.#setup.callMs })
  }

  #call(node: PlaygroundNode, text: string, act: (running: RunningNode) => Promise<string>): void {
    const call: Call = { node: node.name, text, calledMs: this.#setup.nowMs(), outcome: undefined }
    this.calls.push(call)
    if (node.running === undefined) {
      this.#end(call, false, `${node.name} does not answer its client.`)
      return
    }
    node.ask((running) => {
      act(running).then(
        (answer) => this.#end(call, true, `${node.name} answers its client: ${answer}`),
        (error: unknown) =>
          this.#end(
            call,
            false,
            `The client of ${node.name} gets an error for "${text}": ${reasonOf(error)}`,
          ),
      )
    })
  }

  #end(call: Call, isOk: boolean, text: string): void {
    if (call.outcome !== undefined) return
    call.outcome = { isOk, atMs: this.#setup.nowMs() }
    this.#setup.ended(text)
  }
}

function put(key: string, value: string, lease: LeaseId = 0n): PutOperation {
  const flags = { previous: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'put', key: utf8Encode(key), value: utf8Encode(value), lease, ...flags }
}

function reasonOf(error: unknown): string {
  if (!isQuorateError(error)) return String(error)
  if (error.code === 'outcome-unknown') return 'it may be done, or not.'
  if (error.code === 'timeout') return 'no majority confirms in time who leads.'
  return `${error.message}.`
}
