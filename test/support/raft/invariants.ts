import { assert, type NodeId, present } from '../../../src/base/util/index.ts'
import type { Entry, Message } from '../../../src/replication/raft/contract.ts'
import {
  candidateOf,
  checkMessage,
  checkSentMessage,
  InvariantChecker,
} from '../../../src/replication/raft/invariants.ts'
import type { Observer, TestNode } from './cluster.ts'

/** Checks every step of a test cluster. A violation throws an AssertionError that names the rule. */
export class Invariants implements Observer {
  readonly #checker: InvariantChecker
  readonly #reads = new Map<string, number>()
  /** Nodes that a test damaged on purpose. They are not compared with others. */
  readonly #damaged = new Set<NodeId>()

  constructor(inflightMax: number) {
    this.#checker = new InvariantChecker(inflightMax)
  }

  stepped(node: TestNode, running: Iterable<TestNode>): void {
    if (this.#damaged.has(node.id)) return
    const whole = Array.from(running, ({ raft }) => raft).filter(({ id }) => !this.#damaged.has(id))
    this.#checker.observe(node.raft, node.life, whole)
  }

  damaged(id: NodeId): void {
    this.#damaged.add(id)
  }

  left(node: TestNode, message: Message): void {
    checkMessage(message, node.disk)
    checkSentMessage(message, node.raft)
    const candidate = candidateOf(message)
    if (candidate !== undefined) this.#checker.voted(node.id, message.term, candidate)
  }

  /** State machine safety: all nodes apply the same entries in the same order, from their own disks. */
  applied(node: TestNode, entry: Entry): void {
    if (this.#damaged.has(node.id)) return
    checkApplied(node, entry)
    assert(entry.index <= this.#checker.lastIndex, `node ${node.id} applies only committed entries`)
    const chain = present(
      this.#checker.chainAt(entry.index),
      'a leader has the entries that it commits in memory',
    )
    assert(chain === entry.chain, `entry ${entry.index} is the same on all nodes`)
  }

  readAsked(node: TestNode, request: number): void {
    this.#reads.set(`${node.id}.${request}`, this.#checker.lastIndex)
  }

  /** A read sees everything that was committed anywhere before it was requested. */
  readAnswered(node: TestNode, read: { readonly request: number; readonly index: number }): void {
    const least = this.#reads.get(`${node.id}.${read.request}`)
    assert(least !== undefined, `read ${read.request} of node ${node.id} was requested`)
    checkRead(read, least)
    this.readEnded(node, read.request)
  }

  readEnded(node: TestNode, request: number): void {
    const wasOpen = this.#reads.delete(`${node.id}.${request}`)
    assert(wasOpen, 'a read ends once')
  }
}

/** An entry is applied in order and only when it is durable on this node. */
export function checkApplied(node: TestNode, entry: Entry): void {
  const isInOrder = node.state.length === entry.index && node.state.at(-1) === entry
  assert(isInOrder, `node ${node.id} applies in order`)
  const durable = node.disk.entryAt(entry.index)
  assert(durable?.chain === entry.chain, `node ${node.id} applies ${entry.index} only once it is durable`)
}

/** `least` is the commit index at the time of the request. */
export function checkRead(read: { readonly request: number; readonly index: number }, least: number): void {
  assert(read.index >= least, `read ${read.request} at ${read.index} misses entries committed up to ${least}`)
}
