import { assert, type NodeId, present } from '../../../src/base/util/index.ts'
import { decodeConfiguration } from '../../../src/replication/raft/configuration.ts'
import {
  type Configuration,
  type Entry,
  entryKind,
  type InstallOperation,
  type LogRead,
  type Message,
  type RaftNode,
  type RaftOptions,
  type ReadState,
  type Ready,
  type SnapshotMetadata,
  type StorageOperation,
} from '../../../src/replication/raft/contract.ts'
import type { Core } from '../../../src/replication/raft/core.ts'
import { raftFromCore, startCore } from '../../../src/replication/raft/node.ts'
import { type State, TestDisk } from './disk.ts'

export type TestOptions = Omit<RaftOptions, 'id' | 'seed'>

export const defaultTestOptions: TestOptions = {
  group: 7,
  electionTicks: 10,
  heartbeatTicks: 3,
  appendBytesMax: 4096,
  inflightMax: 4,
  windowBytesMax: 1 << 20,
  uncommittedBytesMax: 1 << 20,
}

/** A running node. A crash removes it; its disk stays. */
export interface TestNode {
  readonly id: NodeId
  /** Distinguishes the restarts of a node. */
  readonly life: number
  readonly core: Core
  readonly raft: RaftNode
  readonly disk: TestDisk
  /** Operations that are issued and not completed. */
  readonly storage: StorageOperation[]
  readonly reads: LogRead[]
  state: Entry[]
  isStateLost: boolean
  configuration: Configuration
  configurationIndex: number
}

/** Receives every step of the nodes, to check it. */
export interface Observer {
  /** The node processed an input or returned its outputs. */
  stepped(node: TestNode, running: Iterable<TestNode>): void
  left(node: TestNode, message: Message): void
  applied(node: TestNode, entry: Entry): void
  readAnswered(node: TestNode, read: ReadState): void
  readEnded(node: TestNode, request: number): void
}

/** The content of each announced snapshot. */
const snapshotContents = new WeakMap<SnapshotMetadata, State>()

export type Note = (level: 'story' | 'detail', text: string) => void

/**
 * A cluster with simulated disks and network, driven step by step. Nothing happens by itself: the caller decides when a
 * message arrives and when a storage operation is durable. The observer checks every step.
 */
export class Cluster {
  readonly disks: Map<NodeId, TestDisk> = new Map()
  readonly nodes: Map<NodeId, TestNode> = new Map()
  network: Message[] = []
  /** All messages ever sent. */
  readonly sent: Message[] = []
  readonly #options: TestOptions
  readonly #seed: number
  readonly #observer: Observer
  readonly #note: Note
  #starts = 0

  constructor(options: TestOptions, seed: number, observer: Observer, note: Note) {
    this.#options = options
    this.#seed = seed
    this.#observer = observer
    this.#note = note
  }

  add(id: NodeId, initial: Configuration): void {
    assert(!this.disks.has(id), 'a node is added once')
    this.disks.set(id, new TestDisk(initial))
    this.start(id, 0)
  }

  /** Starts a node from its disk. It gets `recentMax` more entries in memory than it needs. */
  start(id: NodeId, recentMax: number): TestNode {
    assert(!this.nodes.has(id), 'a running node is not started')
    const disk = present(this.disks.get(id), 'a node has a disk')
    const life = ++this.#starts
    const seed = this.#seed * 1000 + life
    const core = startCore({ ...this.#options, id, seed }, disk.restore(recentMax))
    disk.endBeforeCut = undefined
    const node: TestNode = {
      id,
      life,
      core,
      raft: raftFromCore(core),
      disk,
      storage: [],
      reads: [],
      state: [...disk.state],
      isStateLost: false,
      configuration: disk.configuration,
      configurationIndex: disk.configurationIndex,
    }
    this.nodes.set(id, node)
    return node
  }

  /** Stops a node. It loses everything that is not on disk. */
  crash(id: NodeId): void {
    const wasRunning = this.nodes.delete(id)
    assert(wasRunning, 'only a running node crashes')
  }

  node(id: NodeId): TestNode {
    return present(this.nodes.get(id), `node ${id} runs`)
  }

  /** Processes all outputs of a node. */
  pump(node: TestNode): void {
    for (let count = 0; node.raft.hasReady(); count++) {
      assert(count < 1000, 'a node runs out of outputs')
      const ready = node.raft.ready()
      this.#observer.stepped(node, this.nodes.values())
      this.#take(node, ready)
    }
    this.#observer.stepped(node, this.nodes.values())
  }

  /** Completes the oldest storage operation of a node. */
  completeStorage(node: TestNode): void {
    const operation = present(node.storage.shift(), 'an operation is in progress')
    const stateOf = (snapshot: SnapshotMetadata): State =>
      present(snapshotContents.get(snapshot), 'a snapshot has content')
    node.disk.perform(operation, stateOf)
    if (operation.kind === 'install') this.#installed(node, operation, stateOf(operation.snapshot))
    for (const message of node.raft.storageCompleted(operation.sequence)) this.#leave(node, message)
    this.pump(node)
  }

  /** Completes the oldest log read of a node. */
  completeRead(node: TestNode): void {
    const { to, first, end, bytesMax } = present(node.reads.shift(), 'a read is in progress')
    const entries: Entry[] = []
    let bytes = 0
    for (let index = first; index < end && index > node.disk.base.index; index++) {
      const entry = present(node.disk.entryAt(index), 'requested entries are in the log')
      bytes += entry.payload.length
      if (entries.length > 0 && bytes > bytesMax) break
      entries.push(entry)
    }
    const before = node.disk.entryAt(first - 1) ?? node.disk.base
    const previous = { index: before.index, term: before.term, chain: before.chain }
    node.raft.entriesRead({ to, entries, previous: entries.length === 0 ? undefined : previous })
    this.pump(node)
  }

  /** Delivers a message. The content of a snapshot arrives with its announcement. */
  arrive(message: Message): void {
    const node = this.nodes.get(message.to)
    if (node === undefined) {
      this.lose(message)
      return
    }
    node.raft.step(message)
    this.pump(node)
    if (message.kind !== 'installSnapshot') return
    node.raft.snapshotReceived(message.snapshot)
    this.pump(node)
    this.nodes.get(message.from)?.raft.snapshotSent(message.to, 'delivered', message.snapshot.end)
  }

  /** Loses a message. The sender of a snapshot is notified. */
  lose(message: Message): void {
    if (message.kind !== 'installSnapshot') return
    const sender = this.nodes.get(message.from)
    if (sender === undefined) return
    sender.raft.snapshotSent(message.to, 'failed', message.snapshot.end)
    this.pump(sender)
  }

  /** Creates a snapshot of the applied state and releases the log up to there. */
  compact(node: TestNode): void {
    const { state, configuration, configurationIndex, disk } = node
    if (state.length <= disk.base.index) return
    node.raft.released(disk.release([...state], configuration, configurationIndex))
    this.pump(node)
  }

  /** The state of a node is found to be wrong and is discarded. Its log is kept. */
  loseState(node: TestNode): void {
    node.state = []
    node.isStateLost = true
    node.raft.stateLost()
    this.pump(node)
  }

  /** The leader sends a snapshot of its applied state to a node that lost its own. */
  giveState(leader: TestNode, to: NodeId): void {
    this.compact(leader)
    this.#sendSnapshot(leader, to)
  }

  #take(node: TestNode, ready: Ready): void {
    for (const operation of ready.storage) this.#issue(node, operation)
    for (const change of ready.roleChanges) {
      const whom = change.leader === 0n || change.leader === node.id ? '' : ` of ${change.leader}`
      this.#note('story', `${node.id} ${change.role}${whom} at term ${change.term}: ${change.cause}`)
    }
    for (const message of ready.messages) this.#leave(node, message)
    for (const entry of ready.committed) this.#apply(node, entry)
    for (const read of ready.readStates) {
      this.#note('story', `${node.id} read ${read.request} at index ${read.index}`)
      this.#observer.readAnswered(node, read)
    }
    for (const request of ready.readFailures) {
      this.#note('story', `${node.id} read ${request} failed`)
      this.#observer.readEnded(node, request)
    }
    for (const read of ready.logReads) {
      this.#note('detail', `${node.id} reads entries [${read.first}, ${read.end}) for ${read.to}`)
      node.reads.push(read)
    }
    for (const to of ready.snapshotsWanted) this.#sendSnapshot(node, to)
    if (ready.configuration !== undefined) {
      this.#note('story', `${node.id} uses configuration ${describeConfiguration(ready.configuration)}`)
    }
    if (ready.corruption !== undefined) {
      const { peer, index, term } = ready.corruption
      this.#note('story', `${node.id} CORRUPTION: entry ${index}/${term} differs from that of ${peer}`)
    }
  }

  #issue(node: TestNode, operation: StorageOperation): void {
    this.#note('detail', `${node.id} ${describeOperation(operation)}`)
    node.storage.push(operation)
  }

  #apply(node: TestNode, entry: Entry): void {
    this.#note('story', `${node.id} applies ${describeEntry(entry)}`)
    node.state.push(entry)
    if (entry.kind === entryKind.configuration) {
      node.configuration = decodeConfiguration(entry.payload)
      node.configurationIndex = entry.index
    }
    this.#observer.applied(node, entry)
    node.raft.applied(entry.index)
  }

  #installed(node: TestNode, operation: InstallOperation, state: State): void {
    const { end, configuration, configurationIndex } = operation.snapshot
    assert(state.length === end.index, 'a snapshot has all entries up to its end')
    const what = operation.keepsLog ? 'the state of the snapshot' : 'the snapshot'
    this.#note('story', `${node.id} installs ${what} at ${end.index}/${end.term}`)
    node.state = [...state]
    node.isStateLost = false
    node.configuration = configuration
    node.configurationIndex = configurationIndex
  }

  #leave(node: TestNode, message: Message): void {
    this.#observer.left(node, message)
    this.#note('detail', describeMessage(message))
    this.network.push(message)
    this.sent.push(message)
  }

  #sendSnapshot(node: TestNode, to: NodeId): void {
    const snapshot = node.disk.mark()
    snapshotContents.set(snapshot, node.disk.state)
    this.#leave(node, { kind: 'installSnapshot', from: node.id, to, term: node.raft.term, snapshot })
  }
}

export function describeEntry(entry: Entry): string {
  const place = `${entry.index}/${entry.term}`
  if (entry.kind === entryKind.noop) return place
  if (entry.kind === entryKind.configuration) {
    return `${place}:${describeConfiguration(decodeConfiguration(entry.payload))}`
  }
  return `${place}:${String.fromCharCode(...entry.payload)}`
}

export function describeConfiguration(configuration: Configuration): string {
  const { voters, outgoing, learners, context } = configuration
  let text = `(${voters.join(' ')})`
  if (outgoing.length > 0) text += `&(${outgoing.join(' ')})`
  if (learners.length > 0) text += ` learners ${learners.join(' ')}`
  if (context.length > 0) text += ` context ${String.fromCharCode(...context)}`
  return text
}

function describeOperation(operation: StorageOperation): string {
  const { hardState, sequence } = operation
  let text = `writes #${sequence}`
  if (hardState !== undefined) text += ` term ${hardState.term} vote ${hardState.vote}`
  if (operation.kind === 'install') {
    const what = operation.keepsLog ? 'state of snapshot' : 'snapshot'
    return `${text} ${what} ${operation.end.index}/${operation.end.term}`
  }
  if (operation.truncateAfter !== undefined) text += ` cut after ${operation.truncateAfter}`
  if (operation.entries.length > 0) text += ` entries ${operation.entries.map(describeEntry).join(' ')}`
  return text
}

export function describeMessage(message: Message): string {
  return `${message.from}->${message.to} ${describeBody(message)} (term ${message.term})`
}

function describeBody(message: Message): string {
  switch (message.kind) {
    case 'voteRequest': {
      const { pre, transfer, end } = message
      return `${pre ? 'pre-vote?' : 'vote?'}${transfer ? ' transfer' : ''} log ends at ${end.index}/${end.term}`
    }
    case 'voteResponse':
      return `${message.pre ? 'pre-vote' : 'vote'} ${message.granted ? 'yes' : 'no'}`
    case 'appendRequest': {
      const { previous, entries, commit } = message
      const list = entries.length === 0 ? '' : ` ${entries.map(describeEntry).join(' ')}`
      return `append after ${previous.index}/${previous.term}${list} commit ${commit}`
    }
    case 'appendResponse': {
      if (message.accepted) return `accepted to ${message.index}`
      const { index, hint, forget } = message
      return `refused ${index}, hint ${hint.index}/${hint.term}${forget ? ', forget the rest' : ''}`
    }
    case 'heartbeat':
      return `heartbeat round ${message.round} commit ${message.commit}`
    case 'heartbeatResponse':
      return `heartbeat response round ${message.round}`
    case 'readIndexRequest':
      return 'read index?'
    case 'readIndexResponse':
      return `read index ${message.index}`
    case 'timeoutNow':
      return 'timeout now'
    case 'installSnapshot':
      return `snapshot ${message.snapshot.end.index}/${message.snapshot.end.term}`
  }
}
