/**
 * Finds anomalies of transactions as Elle does (Kingsbury and Alvaro 2020; names from Adya 1999). Every call is a transaction
 * that reads and writes versions of keys. Dependencies between transactions are edges of a graph. A cycle is an anomaly, and the
 * kinds of its edges give it a name. The check does not use revisions of responses as the serial order. It only orders the
 * versions of each key, by the revision at which each was written.
 *
 * Edges from S to T:
 * - `ww`: T wrote the version after that of S.
 * - `wr`: T read what S wrote.
 * - `rw`: T wrote the version after the one that S read.
 * - `process`: a server answered S before the same client called T at the same server.
 * - `realtime`: S was answered before T was called.
 * Serializable reads have no `realtime` edges, and reads at an older revision have neither of the last two. A call with unknown
 * outcome never returns, but it takes part through the values that others read.
 *
 * Anomalies:
 * - `G0`: a cycle of `ww` only
 * - `G1a`: a read of a write that failed or was never executed
 * - `G1b`: a read of a value that its own transaction replaced
 * - `G1c`: a cycle of `ww` and `wr`
 * - `G-single`, `G2`: a cycle with one `rw`, or with several
 * - with the suffix `-process` or `-realtime`: the cycle needs such edges
 * - `internal`: a transaction does not see its own writes
 * - `version`: one write has two revisions
 *
 * Values of puts must be unique in the history. Doubtful cases are never reported: if a missing key was deleted before, the read
 * may belong to several versions and gives no edge. Only for puts that keep the existing value, the writer is found by the
 * revision of its response. Cost: linear in the calls and in the pairs and missing keys that they read, except for sorting. In a
 * component with cycles, the search visits the edges of the component for each of its edges.
 */
import { present } from '../../../base/util/index.ts'
import { saysItChanged } from './check-kv.ts'
import { type Edge, Graph } from './cycles.ts'
import { describeCall, type RecordedCall, type Violation } from './history.ts'
import { isInSpan, type RevisionRecord } from './kv-model.ts'
import { type PutState, stepsOfCall, type TransactionSteps } from './transaction-steps.ts'

export interface TransactionHistory {
  readonly calls: readonly RecordedCall[]
  /** Events that watchers received. They may be incomplete, and show when keys were deleted. */
  readonly log: readonly RevisionRecord[]
}

type EdgeKind = 'ww' | 'wr' | 'rw' | 'process' | 'realtime'

interface Version {
  readonly revision: number
  /** Node of the transaction that wrote it. */
  readonly writer: number
  readonly isDeletion: boolean
  /** The next version of the key. */
  next?: Version
}

/** Cycles in order of severity. A component gets the name of the first kind that it contains. */
const cycleNames: readonly { name: string; first: EdgeKind; others: readonly EdgeKind[] }[] = [
  { name: 'G0', first: 'ww', others: ['ww'] },
  { name: 'G1c', first: 'wr', others: ['ww', 'wr'] },
  { name: 'G-single', first: 'rw', others: ['ww', 'wr'] },
  { name: 'G2', first: 'rw', others: ['ww', 'wr', 'rw'] },
]
const extensions: readonly { suffix: string; kinds: readonly EdgeKind[] }[] = [
  { suffix: '', kinds: [] },
  { suffix: '-process', kinds: ['process'] },
  { suffix: '-realtime', kinds: ['process', 'realtime'] },
]

export function checkTransactions(history: TransactionHistory): Violation[] {
  const checker = new TransactionChecker(history)
  return checker.check()
}

interface Transaction {
  readonly call: RecordedCall
  readonly node: number
  readonly steps: TransactionSteps
}

interface Write {
  readonly transaction: Transaction
  readonly state: PutState
  /** The revision at which some call or watch saw the value. */
  revision: number | undefined
}

class TransactionChecker {
  readonly #log: readonly RevisionRecord[]
  readonly #graph = new Graph<EdgeKind>()
  /** Functions that name each node, for violations. Undefined for an auxiliary node that only stands for a time. */
  readonly #names: ((() => string) | undefined)[] = []
  readonly #transactions: readonly Transaction[]
  /** Nodes for writes that no recorded call explains, such as the end of a lease, by revision. */
  readonly #unrecorded = new Map<number, number>()
  /** Writes by key and value. */
  readonly #writes = new Map<string, Write>()
  /** Versions by key and revision. */
  readonly #versions = new Map<string, Map<number, Version>>()
  readonly #deletedKeys = new Set<string>()
  /** Keys for which several versions may have the same value. */
  readonly #keptKeys = new Set<string>()
  readonly #writersByRevision = new Map<number, number>()
  /** Versions of each key, in order. */
  readonly #orders = new Map<string, Version[]>()
  readonly #violations: Violation[] = []

  constructor({ calls, log }: TransactionHistory) {
    this.#log = log
    this.#transactions = calls.map((call) => {
      return { call, node: this.#addNode(() => describeCall(call)), steps: stepsOfCall(call) }
    })
    for (const transaction of this.#transactions) {
      for (const key of transaction.steps.keeps) this.#keptKeys.add(key)
      for (const { key, value, state } of transaction.steps.puts) {
        this.#writes.set(nameOf(key, value), { transaction, state, revision: undefined })
      }
    }
  }

  check(): Violation[] {
    this.#findVersions()
    this.#orderVersions()
    for (const transaction of this.#transactions) this.#linkReads(transaction)
    const isTimed = ({ call }: Transaction): boolean => !call.isSerializable && call.atRevision === 0
    this.#linkTime('realtime', this.#transactions.filter(isTimed))
    for (const session of this.#sessions()) this.#linkTime('process', session)
    for (const component of this.#graph.components()) this.#nameCycle(component)
    return this.#violations
  }

  #addNode(name?: () => string): number {
    this.#names.push(name)
    return this.#graph.addNode()
  }

  #report(name: string, facts: string): void {
    this.#violations.push({ promise: `transactions: ${name}`, facts })
  }

  /** Finds the revision of each write: from reads if possible, then from the log, then from the response of the writer. */
  #findVersions(): void {
    for (const { call, node, steps } of this.#transactions) {
      const { outcome } = call
      if (outcome.kind !== 'answered' || !saysItChanged(outcome.result)) continue
      this.#writersByRevision.set(outcome.revision, node)
      for (const key of steps.keeps) {
        this.#addVersion(key, { revision: outcome.revision, writer: node, isDeletion: false })
      }
    }
    for (const { call, steps } of this.#transactions) {
      for (const fault of steps.faults) this.#report('internal', `${describeCall(call)} ${fault}`)
      for (const { key, revision, value } of steps.reads) {
        if (value === undefined) continue
        this.#checkRead(call, key, value)
        if (revision !== undefined) this.#recordValue(key, value, revision, () => describeCall(call))
      }
    }
    for (const { revision, events } of this.#log) {
      for (const event of events) {
        if (event.kind === 'put')
          this.#recordValue(event.pair.key, event.pair.value, revision, () => 'the watchers')
      }
    }
    const deleters = new Map<number, Transaction>()
    for (const transaction of this.#transactions) {
      const { call, node, steps } = transaction
      if (call.outcome.kind !== 'answered') continue
      const { revision } = call.outcome
      for (const { key, value, state } of steps.puts) {
        if (state === 'written') this.#recordValue(key, value, revision, () => 'the client that wrote it')
      }
      if (steps.deletions.length > 0) deleters.set(revision, transaction)
      for (const { key, end } of steps.deletions) {
        if (end === '') this.#addVersion(key, { revision, writer: node, isDeletion: true })
      }
    }
    for (const { revision, events } of this.#log) {
      for (const event of events) {
        if (event.kind === 'put') continue
        const writer = deleters.get(revision)?.node ?? this.#unrecordedWriter(revision)
        this.#addVersion(event.key, { revision, writer, isDeletion: true })
      }
    }
  }

  #checkRead(call: RecordedCall, key: string, value: string): void {
    const write = this.#writes.get(nameOf(key, value))
    if (write === undefined || write.state === 'written') return
    const facts = `${describeCall(call)} read ${key}=${value} of ${describeCall(write.transaction.call)}`
    if (write.state === 'replaced') this.#report('G1b', `${facts}, which replaced it at once`)
    else this.#report('G1a', `${facts}, which did not happen`)
  }

  /** Records that `seenBy` saw this value with this revision. */
  #recordValue(key: string, value: string, revision: number, seenBy: () => string): void {
    if (this.#keptKeys.has(key)) {
      const writer = this.#writersByRevision.get(revision) ?? this.#unrecordedWriter(revision)
      this.#addVersion(key, { revision, writer, isDeletion: false })
      return
    }
    const write = this.#writes.get(nameOf(key, value))
    if (write?.revision !== undefined) {
      if (write.revision === revision) return
      const facts = `${key}=${value} has revision ${write.revision}, but ${revision} for ${seenBy()}`
      this.#report('version', facts)
      return
    }
    if (write !== undefined) write.revision = revision
    const writer = write?.transaction.node ?? this.#unrecordedWriter(revision)
    this.#addVersion(key, { revision, writer, isDeletion: false })
  }

  #addVersion(key: string, version: Version): void {
    const versions = this.#versions.get(key) ?? new Map<number, Version>()
    this.#versions.set(key, versions)
    const other = versions.get(version.revision)
    if (other === undefined) versions.set(version.revision, version)
    else if (other.writer !== version.writer) {
      const names = [other.writer, version.writer].map((node) => this.#names[node]?.())
      this.#report('version', `${key} at ${version.revision} is of ${names.join(' and of ')}`)
    }
    if (version.isDeletion) this.#deletedKeys.add(key)
  }

  #unrecordedWriter(revision: number): number {
    const node = this.#unrecorded.get(revision) ?? this.#addNode(() => `the writer of revision ${revision}`)
    this.#unrecorded.set(revision, node)
    return node
  }

  #orderVersions(): void {
    for (const [key, versions] of this.#versions) {
      const order = [...versions.values()].sort((left, right) => left.revision - right.revision)
      this.#orders.set(key, order)
      for (const [i, version] of order.entries()) {
        const next = order[i + 1]
        if (next === undefined) continue
        version.next = next
        this.#link('ww', version.writer, next.writer, `${key} at ${version.revision}, then ${next.revision}`)
      }
    }
  }

  #link(kind: EdgeKind, from: number, to: number, label: string): void {
    if (from !== to) this.#graph.addEdge({ kind, from, to, label, cost: 1 })
  }

  #linkReads({ node, steps }: Transaction): void {
    for (const { key, revision, value } of steps.reads) {
      const isKnown = value !== undefined && !this.#keptKeys.has(key)
      const written = isKnown ? this.#writes.get(nameOf(key, value))?.revision : undefined
      const version = this.#versions.get(key)?.get(revision ?? written ?? 0)
      if (version === undefined) continue
      this.#link('wr', version.writer, node, `${key} at ${version.revision}`)
      const { next } = version
      if (next !== undefined)
        this.#link('rw', node, next.writer, `${key} at ${version.revision}, then ${next.revision}`)
    }
    for (const { span, present: seen } of steps.absences) {
      const keys = span.end === '' ? [span.key] : this.#orders.keys()
      for (const key of keys) {
        if (seen.has(key) || !isInSpan(key, span)) continue
        const [first] = this.#orders.get(key) ?? []
        // After a deletion, the read may belong to several versions, so it gives no edge.
        if (first === undefined || this.#deletedKeys.has(key)) continue
        this.#link('rw', node, first.writer, `${key} missing, then ${first.revision}`)
      }
    }
  }

  /** Groups calls by client and life of a server. Only groups with serializable reads need `process` edges. */
  #sessions(): Transaction[][] {
    const sessions = new Map<string, Transaction[]>()
    for (const transaction of this.#transactions) {
      const { call } = transaction
      if (call.atRevision !== 0) continue
      const name = `${call.client} ${call.server}`
      const session = sessions.get(name) ?? []
      session.push(transaction)
      sessions.set(name, session)
    }
    return [...sessions.values()].filter((session) => session.some(({ call }) => call.isSerializable))
  }

  /**
   * Adds edges from each answered call to all calls that began after its return. One auxiliary node for each return keeps the
   * number of edges linear.
   */
  #linkTime(kind: 'process' | 'realtime', transactions: readonly Transaction[]): void {
    const returns: { node: number; returnedAt: number; moment: number }[] = []
    for (const { call, node } of transactions) {
      if (call.outcome.kind !== 'answered') continue
      returns.push({ node, returnedAt: call.outcome.returnedAt, moment: this.#addNode() })
    }
    returns.sort((left, right) => left.returnedAt - right.returnedAt)
    for (const [i, { node, moment }] of returns.entries()) {
      this.#graph.addEdge({ kind, from: node, to: moment, label: 'answered before', cost: 1 })
      const next = returns[i + 1]
      if (next !== undefined) this.#graph.addEdge({ kind, from: moment, to: next.moment, label: '', cost: 0 })
    }
    let passed = 0
    for (const { call, node } of transactions.toSorted(
      (left, right) => left.call.calledAt - right.call.calledAt,
    )) {
      while ((returns[passed]?.returnedAt ?? Number.POSITIVE_INFINITY) < call.calledAt) passed++
      const last = returns[passed - 1]
      if (last !== undefined) this.#graph.addEdge({ kind, from: last.moment, to: node, label: '', cost: 0 })
    }
  }

  #nameCycle(component: readonly number[]): void {
    for (const { suffix, kinds } of extensions) {
      for (const { name, first, others } of cycleNames) {
        const cycle = this.#graph.smallestCycle(component, first, new Set([...others, ...kinds]))
        if (cycle === undefined) continue
        this.#report(`${name}${suffix}`, this.#describeCycle(cycle))
        return
      }
    }
  }

  /** Example: `T1 -rw k at 2, then 3-> T2 -realtime answered before-> T1; T1 is call 5 ...; T2 is call 6 ...` */
  #describeCycle(cycle: readonly Edge<EdgeKind>[]): string {
    const names = new Map<number, string>()
    const shortNameOf = (node: number): string => {
      const name = names.get(node) ?? `T${names.size + 1}`
      names.set(node, name)
      return name
    }
    let path = shortNameOf(present(cycle[0], 'a cycle has edges').from)
    let label = ''
    for (const edge of cycle) {
      if (edge.cost === 1) label = `${edge.kind} ${edge.label}`
      if (this.#names[edge.to] !== undefined) path += ` -${label}-> ${shortNameOf(edge.to)}`
    }
    const calls = [...names].map(([node, name]) => `${name} is ${this.#names[node]?.()}`)
    return `${path}; ${calls.join('; ')}`
  }
}

function nameOf(key: string, value: string): string {
  return `${key.length} ${key}${value}`
}
