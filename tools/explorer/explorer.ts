/**
 * Visits every state of a model, breadth first, and checks the rules of src/replication/raft/invariants.ts in each.
 *
 * Nodes run the real raft code (nodes.ts). A state is a row of numbers: one for the state of each node, one for the
 * history and one for the set of messages. States that differ only in the names of the nodes count as one. A visited
 * state is stored as a 64-bit fingerprint: the sum of the hashes of its parts, minimized over all renamings.
 */
import { AssertionError, type NodeId, present } from '../../src/base/util/index.ts'
import { checkCommitted, checkPair } from '../../src/replication/raft/invariants.ts'
import { Histories } from './history.ts'
import type { Model } from './model.ts'
import { isDead, Networks } from './network.ts'
import { type AtCrash, argumentOf, budgetSlotOf, inputOf, kindOf, Nodes, type StepResult } from './nodes.ts'
import type { Renaming } from './state.ts'
import { FingerprintSet, PairTable, Rows } from './tables.ts'

export interface Violation {
  readonly rule: string
  /** The steps from the initial state to the violation. */
  readonly path: readonly PathStep[]
}

export interface PathStep {
  readonly node: NodeId
  readonly kind: ReturnType<typeof kindOf>
  readonly argument: number
  /** The message of a `deliver` step. */
  readonly message: string | undefined
}

export interface Progress {
  readonly states: number
  readonly transitions: number
  readonly depth: number
  readonly violations: readonly Violation[]
  /** Whether every state of the model was visited. */
  readonly isExhausted: boolean
  /** Numbers of distinct node states, message sets and histories. */
  readonly parts: { readonly nodes: number; readonly networks: number; readonly histories: number }
}

/** The same violation is reached on many paths. Only the first one, which is the shortest, is reported. */
const violationsMax = 1

export class Explorer {
  readonly #model: Model
  readonly #nodes: Nodes
  readonly #histories: Histories
  readonly #networks: Networks
  readonly #count: number
  readonly #seen = new FingerprintSet(1 << 16)
  /** The rows of states that are not visited yet. */
  readonly #states: Rows
  /** For each state: the previous state, the node and its input. */
  readonly #origins = new Rows(3)
  readonly #pairs = new PairTable(1 << 12)
  readonly #commits = new PairTable(1 << 12)
  /** Node states for which `#checkDeadMessages` has run. */
  readonly #checkedStates = new Set<number>()
  readonly #violations: Violation[] = []
  readonly #row: Int32Array
  readonly #nextRow: Int32Array
  readonly #origin = new Int32Array(3)
  readonly #deliverable: number[][]
  #visited = 0
  #transitions = 0
  #depth = 0
  #levelEnd = 1

  /** `atCrash` changes a node while it is down. Tests use it to plant a disk that loses data. */
  constructor(model: Model, atCrash: AtCrash = () => undefined) {
    this.#model = model
    const renamings = renamingsOf(model)
    this.#nodes = new Nodes(model, renamings, atCrash)
    this.#histories = new Histories(renamings)
    this.#networks = new Networks(this.#nodes.messages, this.#nodes.messageHashes)
    this.#count = model.nodes.length
    this.#states = new Rows(this.#count + 2)
    this.#row = new Int32Array(this.#count + 2)
    this.#nextRow = new Int32Array(this.#count + 2)
    this.#deliverable = model.nodes.map(() => [])
    model.nodes.forEach((id, slot) => {
      this.#nextRow[slot] = this.#nodes.first(id)
    })
    this.#nextRow[this.#count] = this.#histories.first(model)
    this.#nextRow[this.#count + 1] = 0
    this.#origin.set([-1, 0, 0])
    this.#addState()
  }

  /** Visits up to `count` more states. Returns false when there is nothing left to do. */
  advance(count: number): boolean {
    for (let i = 0; i < count; i++) {
      if (this.#visited === this.#states.length || this.#violations.length >= violationsMax) return false
      if (this.#visited === this.#levelEnd) {
        this.#depth++
        this.#levelEnd = this.#states.length
        this.#states.releaseBefore(this.#visited)
      }
      this.#visit(this.#visited)
      this.#visited++
    }
    return true
  }

  get progress(): Progress {
    return {
      states: this.#seen.size,
      transitions: this.#transitions,
      depth: this.#depth,
      violations: this.#violations,
      isExhausted: this.#visited === this.#states.length,
      parts: { nodes: this.#nodes.size, networks: this.#networks.size, histories: this.#histories.size },
    }
  }

  #visit(index: number): void {
    const row = this.#row
    this.#states.read(index, row)
    this.#origin[0] = index
    this.#networks.groupByReceiver(row[this.#count + 1] as number, this.#model.nodes, this.#deliverable)
    for (let slot = 0; slot < this.#count; slot++) {
      const local = row[slot] as number
      const menu = this.#nodes.menu(local)
      for (let i = 0; i < menu.length; i++) this.#take(slot, menu[i] as number)
      if (!this.#nodes.takesInput(local)) continue
      const messages = this.#deliverable[slot] as number[]
      for (let i = 0; i < messages.length; i++)
        this.#take(slot, deliverInput | ((messages[i] as number) << 4))
    }
  }

  /** Applies one input to one node of the state in `row`. */
  #take(slot: number, input: number): void {
    const history = this.#row[this.#count] as number
    if (!this.#histories.has(history, budgetSlotOf(input))) return
    const step = this.#nodes.step(this.#row[slot] as number, input)
    if (step === undefined) return
    this.#transitions++
    this.#origin[1] = slot
    this.#origin[2] = input
    if (step.broken !== undefined) {
      this.#report(step.broken)
      return
    }
    const next = this.#nextRow
    next.set(this.#row)
    next[slot] = step.next
    if (!this.#follow(step, slot, history)) return
    if (this.#addState()) this.#check(slot, next[this.#count] !== history)
  }

  /** Applies the step to the history and to the set of messages. Returns false when it broke a rule. */
  #follow(step: StepResult, moved: number, history: number): boolean {
    const next = this.#nextRow
    if (step.effect !== -1) {
      const after = this.#histories.step(
        history,
        step.effect,
        present(this.#nodes.effects[step.effect], 'known'),
      )
      if (after < -1) {
        this.#report(present(this.#histories.broken[-2 - after], 'a violation has a name'))
        return false
      }
      next[this.#count] = after
    }
    let network = next[this.#count + 1] as number
    for (let i = 0; i < step.sent.length; i++) network = this.#networks.add(network, step.sent[i] as number)
    for (let slot = 0; slot < this.#count; slot++) {
      if (slot === moved || step.sent.length > 0)
        network = this.#dropDeadMessages(network, slot, next[slot] as number)
    }
    next[this.#count + 1] = network
    return true
  }

  /** Removes responses of terms before the durable term of node state `local`, because the node will ignore them. */
  #dropDeadMessages(network: number, slot: number, local: number): number {
    const { id, disk } = this.#nodes.state(local)
    const { term } = disk.hardState
    return term === 0 ? network : this.#networks.dropDead(network, id, slot, term)
  }

  /** Stores the state in `nextRow`. Returns whether it is new. */
  #addState(): boolean {
    const row = this.#nextRow
    const { width, values: ofNodes } = this.#nodes.hashes
    const ofHistories = this.#histories.hashes.values
    const ofNetworks = this.#networks.hashes.values
    const history = (row[this.#count] as number) * width
    const network = (row[this.#count + 1] as number) * width
    let bestHigh = 0x1_0000_0000
    let bestLow = 0
    for (let column = 0; column < width; column += 2) {
      let high = (ofHistories[history + column] as number) + (ofNetworks[network + column] as number)
      let low = (ofHistories[history + column + 1] as number) + (ofNetworks[network + column + 1] as number)
      for (let slot = 0; slot < this.#count; slot++) {
        const at = (row[slot] as number) * width + column
        high += ofNodes[at] as number
        low += ofNodes[at + 1] as number
      }
      high >>>= 0
      low >>>= 0
      if (high < bestHigh || (high === bestHigh && low < bestLow)) {
        bestHigh = high
        bestLow = low
      }
    }
    if (!this.#seen.add(bestHigh, bestLow)) return false
    this.#states.push(row)
    this.#origins.push(this.#origin)
    return true
  }

  /** Checks the node that moved against the others and against the history. */
  #check(slot: number, isHistoryNew: boolean): void {
    const row = this.#nextRow
    const moved = row[slot] as number
    this.#checkDeadMessages(moved)
    try {
      for (let other = 0; other < this.#count; other++) {
        const local = row[other] as number
        if (other !== slot) this.#checkPair(Math.min(moved, local), Math.max(moved, local))
        if (other === slot || isHistoryNew) this.#checkCommitted(local, row[this.#count] as number)
      }
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error
      this.#report(error.message)
    }
    const contradiction = this.#networks.broken(row[this.#count + 1] as number)
    if (contradiction !== undefined) this.#report(contradiction)
  }

  /** Verifies the assumption of `#dropDeadMessages`: the removed messages change nothing, whenever they arrive. */
  #checkDeadMessages(local: number): void {
    if (this.#checkedStates.has(local)) return
    this.#checkedStates.add(local)
    const { id, disk } = this.#nodes.state(local)
    const { messages } = this.#nodes
    for (let message = 0; message < messages.length; message++) {
      const sent = present(messages[message], 'the message is known')
      if (sent.to !== id || !isDead(sent, disk.hardState.term)) continue
      const hasEffect = this.#nodes.step(local, deliverInput | (message << 4)) !== undefined
      if (hasEffect)
        this.#report(`node ${id} ignores responses of earlier terms: ${this.#nodes.describe(message)}`)
    }
  }

  #checkPair(one: number, other: number): void {
    if (this.#pairs.get(one, other) !== -1) return
    const [left, right] = [this.#nodes.state(one).running, this.#nodes.state(other).running]
    checkPair(left.raft, right.raft, 1)
    this.#pairs.set(one, other, 1)
  }

  #checkCommitted(local: number, history: number): void {
    if (this.#commits.get(local, history) !== -1) return
    const { running } = this.#nodes.state(local)
    checkCommitted(running.raft, this.#histories.committed(history))
    this.#commits.set(local, history, 1)
  }

  /** Reports that the step in `origin` broke `rule`. */
  #report(rule: string): void {
    if (this.#violations.length >= violationsMax) return
    const path: PathStep[] = []
    const origin = Int32Array.from(this.#origin)
    while ((origin[0] as number) >= 0) {
      path.unshift(this.#pathStep(origin[1] as number, origin[2] as number))
      this.#origins.read(origin[0] as number, origin)
    }
    this.#violations.push({ rule, path })
  }

  #pathStep(slot: number, input: number): PathStep {
    const kind = kindOf(input)
    const argument = argumentOf(input)
    const message = kind === 'deliver' ? this.#nodes.describe(argument) : undefined
    return { node: present(this.#model.nodes[slot], 'a node of the model'), kind, argument, message }
  }
}

const deliverInput = inputOf('deliver')

/**
 * The renamings of nodes that do not change the model. The first one is the identity. Models with configuration changes
 * have no other one, because their entries contain node ids.
 */
export function renamingsOf(model: Model): Renaming[] {
  const { nodes, voters, learners, logs } = model
  const roleOf = (id: NodeId): string =>
    `${voters.includes(id)} ${learners.includes(id)} ${logs[nodes.indexOf(id)]}`
  if (model.budgets.changes > 0) return [(id) => id]
  return permutationsOf(nodes)
    .filter((names) => nodes.every((id, slot) => roleOf(id) === roleOf(names[slot] as NodeId)))
    .map((names) => (id) => (id === 0n ? id : present(names[nodes.indexOf(id)], 'a node of the model')))
}

function permutationsOf(ids: readonly NodeId[]): NodeId[][] {
  if (ids.length <= 1) return [[...ids]]
  return ids.flatMap((id) => permutationsOf(ids.filter((other) => other !== id)).map((rest) => [id, ...rest]))
}
