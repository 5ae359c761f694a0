import type { LogFields } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode, SeededRandom } from '../../base/util/index.ts'
import { type EntryId, entryKind, type Role } from '../../replication/raft/index.ts'
import type { LogWrite } from '../../replication/wal/index.ts'
import { Scheduler, SimulatedNetwork } from '../simulator/index.ts'
import type { Action } from './action.ts'
import { Clients, usualCallMs } from './clients.ts'
import { EntryTexts } from './entry-texts.ts'
import { Links } from './links.ts'
import { type MessageKind, shownMessage, type TravellingMessage } from './messages.ts'
import { PlaygroundNode, valueOfKey } from './node.ts'
import { type Sentence, sentenceOfAction, sentenceOfRole } from './sentences.ts'

/** A snapshot interval that no scene reaches. */
const neverMany = 1_000_000
/** The number of sentences to keep. Older ones are dropped. */
const sentencesMax = 500

export interface PlaygroundOptions {
  readonly nodes: number
  readonly seed: number
  /** The number of entries after which a node writes a snapshot and shortens its log. */
  readonly snapshotEntries?: number | undefined
  /** How long clients wait. */
  readonly callMs?: number | undefined
}

export interface ShownEntry {
  readonly index: number
  readonly term: number
  readonly text: string
  readonly isDurable: boolean
  readonly isCommitted: boolean
}

export interface ShownNode {
  readonly name: string
  readonly condition: 'runs' | 'starts' | 'frozen' | 'off'
  readonly role: Role
  readonly term: number
  /** The name of the leader, or undefined if the node knows none. */
  readonly leader: string | undefined
  readonly commitIndex: number
  /** The log on the disk begins after this index. */
  readonly lowWaterMark: number
  readonly lastIndex: number
  /** The newest entries, oldest first. */
  readonly entries: readonly ShownEntry[]
  /** How long it has not heard from a leader, as a fraction of the longest election timeout. */
  readonly silence: number
}

/**
 * A cluster in slow motion. It runs the production code on simulated disks, network and time. The seed and the actions with their
 * times define everything that happens.
 */
export class Playground {
  readonly names: readonly string[]
  readonly sentences: Sentence[] = []
  readonly clients: Clients
  readonly links: Links
  readonly #scheduler: Scheduler
  readonly #nodes = new Map<string, PlaygroundNode>()
  readonly #ids = new Map<NodeId, string>()
  readonly #texts = new EntryTexts()
  readonly #roles = new Map<string, Role>()
  /** The nodes that voted for a candidate in its present term. */
  readonly #votes = new Map<string, { readonly term: number; readonly from: Set<string> }>()
  readonly #heardMs = new Map<string, number>()
  /** For each node, the last term for which the rejection of its stale message was told. */
  readonly #outdated = new Map<string, number>()
  readonly #released = new Map<string, number>()
  /** Index and term of the committed entries, which are the same everywhere. A node keeps only the newest ones in memory. */
  readonly #committedEntries = new Map<number, Pick<EntryId, 'index' | 'term'>>()
  /** The highest commit index that any leader had. */
  #committed = 0

  constructor(
    { nodes, seed, snapshotEntries = neverMany, callMs = usualCallMs }: PlaygroundOptions,
    scheduler: Scheduler = new Scheduler(),
  ) {
    this.#scheduler = scheduler
    this.clients = new Clients({
      callMs,
      nowMs: () => scheduler.now,
      ended: (text) => {
        // Look first, so that the commit is told before the response.
        this.#look()
        this.#tell('write', text)
      },
    })
    const random = new SeededRandom(seed)
    const network = new SimulatedNetwork({ scheduler, random: random.fork() })
    this.names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`)
    const arrived = (message: TravellingMessage): void => this.#arrived(message)
    this.links = new Links({ network, nodes: this.names, random: random.fork(), arrived })
    for (const name of this.names) {
      const node = new PlaygroundNode({
        name,
        all: this.names,
        scheduler,
        network,
        random: random.fork(),
        snapshotEntries,
        sees: (to, message, connection) => {
          const shown = shownMessage(message)
          if (message.kind === 'appendRequest') this.#texts.note(message.entries)
          if (message.kind === 'voteRequest' && !message.pre) this.#campaigns(name, message.term)
          if (message.kind === 'installSnapshot') this.#offersSnapshot(name, to, message.snapshot.end.index)
          if (shown !== undefined) this.links.sent({ from: name, to }, shown, connection, scheduler.now)
        },
        writes: (write) => this.#written(name, write),
        logs: (event, fields) => this.#logged(name, event, fields),
        fails: (error) =>
          this.#tell('log', `${name} ends: ${error instanceof Error ? error.message : error}`),
      })
      this.#nodes.set(name, node)
      node.start()
    }
    scheduler.afterEach(() => this.#look())
  }

  get nowMs(): number {
    return this.#scheduler.now
  }

  /** Equal for two runs in which the same happened. */
  get digest(): number {
    return this.#scheduler.digest
  }

  /** Lets whole milliseconds pass. */
  async run(durationMs: number): Promise<void> {
    await this.#scheduler.run(durationMs)
    this.links.settle(this.nowMs)
  }

  /** The leader of the latest term. */
  get leader(): string | undefined {
    const leading = this.names.flatMap((name) => {
      const raft = this.#nodes.get(name)?.running?.node.raft
      return raft?.role === 'leader' ? [{ name, term: raft.term }] : []
    })
    return leading.sort((left, right) => right.term - left.term)[0]?.name
  }

  /** Whether all nodes agree about a leader and everything is applied everywhere. */
  get isQuiet(): boolean {
    const all = this.names.map((name) => this.#nodes.get(name)?.running)
    const first = all[0]?.node.raft
    return all.every((running) => {
      if (running === undefined || first === undefined) return false
      const { term, leader, lastIndex, appliedIndex } = running.node.raft
      const areMembersKnown = running.node.group.members().every(({ name }) => name !== '')
      const isEqual = term === first.term && leader === first.leader && lastIndex === first.lastIndex
      return leader !== noNode && areMembersKnown && isEqual && appliedIndex === lastIndex
    })
  }

  /** Does something to the cluster, now. Several actions happen at the same moment. */
  async perform(actions: readonly Action[]): Promise<void> {
    let isDone = false
    this.#scheduler.after(0, () => {
      for (const action of actions) {
        this.#tell('action', sentenceOfAction(action))
        this.#perform(action)
      }
      isDone = true
    })
    await this.#scheduler.runUntil(() => isDone, this.nowMs)
  }

  show(name: string, entriesMax: number): ShownNode {
    const node = this.#node(name)
    const condition = !node.hasProgram
      ? 'off'
      : node.isPaused
        ? 'frozen'
        : node.running === undefined
          ? 'starts'
          : 'runs'
    const last = node.last?.node
    if (last === undefined) return { ...unknownNode, name, condition }
    const { raft, marks } = last
    const { term, leader, commitIndex, durableIndex } = raft
    // Only what is on the disk is left of a program that has ended.
    const lastIndex = condition === 'off' || condition === 'starts' ? durableIndex : raft.lastIndex
    const entries: ShownEntry[] = []
    const first = Math.max(marks.lowWaterMark, lastIndex - entriesMax) + 1
    for (let index = first; index <= lastIndex; index++) {
      const end = raft.endAt(index) ?? (index <= commitIndex ? this.#committedEntries.get(index) : undefined)
      if (end === undefined) continue
      const isCommitted = index <= commitIndex
      entries.push({
        index,
        term: end.term,
        text: this.#texts.textOf(end),
        isDurable: index <= durableIndex,
        isCommitted,
      })
    }
    const silentMs = raft.role === 'leader' ? 0 : this.nowMs - (this.#heardMs.get(name) ?? this.nowMs)
    return {
      name,
      condition,
      role: raft.role,
      term,
      leader: this.#ids.get(leader),
      commitIndex,
      lowWaterMark: marks.lowWaterMark,
      lastIndex,
      entries,
      silence: silentMs / longestSilenceMs,
    }
  }

  /** The value of a key on this node. Undefined: it has none, does not run, or is just getting a snapshot. */
  valueOn(name: string, key: string): string | undefined {
    const { running } = this.#node(name)
    try {
      return running && valueOfKey(running, key)
    } catch (error) {
      if (isQuorateError(error, 'leader-changed')) return undefined
      throw error
    }
  }

  #node(name: string): PlaygroundNode {
    const node = this.#nodes.get(name)
    if (node === undefined) throw new RangeError(`there is no node ${name}`)
    return node
  }

  #perform(action: Action): void {
    const { verb } = action
    const [one = '', other = ''] = action.nodes
    const node = this.#node(one)
    const { links, nowMs } = this
    const others = this.names.filter((name) => name !== one)
    const both = (act: 'block' | 'open', from: string, to: string): void => {
      links[act](from, to, nowMs)
      links[act](to, from, nowMs)
    }
    if (verb === 'cut') both('block', one, other)
    else if (verb === 'block') links.block(one, other, nowMs)
    else if (verb === 'mend') both('open', one, other)
    else if (verb === 'isolate') for (const to of others) both('block', one, to)
    else if (verb === 'rejoin') for (const to of others) both('open', one, to)
    else if (verb === 'part') {
      for (const to of others.filter((name) => name !== other)) {
        both('block', one, to)
        both('block', other, to)
      }
    } else if (verb === 'pause') node.pause()
    else if (verb === 'start') {
      this.#heardMs.set(one, nowMs)
      if (node.isPaused) node.resume()
      else node.start()
    } else if (verb === 'stop' || verb === 'unplug') {
      if (verb === 'stop') node.kill()
      else node.cutPower()
      this.#roles.delete(one)
      this.clients.disconnected(one)
    } else this.clients.send(node, action)
  }

  // ---- what the nodes do --------------------------------------------------------------------------------------

  #tell(kind: Sentence['kind'], text: string): void {
    this.sentences.push({ atMs: this.nowMs, kind, text })
    if (this.sentences.length > sentencesMax) this.sentences.shift()
  }

  #offersSnapshot(from: string, to: string, index: number): void {
    const text = `${to} needs entries that ${from} has deleted. It gets the state as of entry ${index} instead.`
    if (!this.sentences.some((sentence) => sentence.text === text)) this.#tell('log', text)
  }

  #campaigns(name: string, term: number): void {
    if (this.#votes.get(name)?.term !== term) this.#votes.set(name, { term, from: new Set([name]) })
  }

  #arrived({ kind, from, to, term, isPreVote }: TravellingMessage): void {
    const votes = this.#votes.get(to)
    if (kind === 'vote-yes' && !isPreVote && votes?.term === term) votes.from.add(from)
    if (!leaderKinds.has(kind)) return
    const own = this.#nodes.get(to)?.running?.node.raft.term ?? 0
    // The parts of a snapshot have no term.
    if (term >= own || term === 0) this.#heardMs.set(to, this.nowMs)
    else if (this.#outdated.get(from) !== term) {
      this.#outdated.set(from, term)
      this.#tell(
        'election',
        `${to} rejects what ${from} sent as the leader of term ${term}, because it is term ${own} now.`,
      )
    }
  }

  #logged(name: string, event: string, fields: LogFields | undefined): void {
    if (event !== 'role') return
    this.links.settle(this.nowMs)
    const role = fields?.role as Role
    const term = Number(fields?.term)
    const before = this.#roles.get(name) ?? 'follower'
    this.#roles.set(name, role)
    const votes = this.#votes.get(name)?.from.size ?? 1
    const nodes = this.names.length
    const text = sentenceOfRole({ name, role, before, term, cause: String(fields?.cause), votes, nodes })
    if (text !== undefined) this.#tell('election', text)
  }

  #written(name: string, { entries, truncateAfter }: LogWrite): void {
    this.#texts.note(entries)
    if (truncateAfter !== undefined) {
      this.#tell('log', `${name} drops its entries after ${truncateAfter}: no majority ever had them.`)
    }
    const raft = this.#nodes.get(name)?.running?.node.raft
    if (raft?.role !== 'leader') return
    for (const entry of entries) {
      if (entry.kind !== entryKind.command) continue
      const text = this.#texts.textOf(entry)
      this.#tell('write', `${name} adds entry ${entry.index} to its log and sends it to the others: ${text}.`)
    }
  }

  /** Tells the commits and log truncations, which no message and no log line shows. */
  #look(): void {
    this.links.settle(this.nowMs)
    for (const name of this.names) {
      const node = this.#nodes.get(name)?.running?.node
      if (node === undefined) continue
      this.#ids.set(node.group.nodeId, name)
      const { role, commitIndex } = node.raft
      const { lowWaterMark } = node.marks
      if (lowWaterMark > (this.#released.get(name) ?? 0)) {
        this.#released.set(name, lowWaterMark)
        if (role === 'leader')
          this.#tell(
            'log',
            `${name} deletes its log up to entry ${lowWaterMark}: a snapshot has the effect of it.`,
          )
      }
      if (role !== 'leader' || commitIndex <= this.#committed) continue
      for (let index = this.#committed + 1; index <= commitIndex; index++) {
        const end = node.raft.endAt(index)
        if (end !== undefined) this.#committedEntries.set(index, end)
        const text = end && this.#texts.textOf(end)
        if (text) this.#tell('write', `Entry ${index} (${text}) is on a majority: it is committed.`)
      }
      this.#committed = commitIndex
    }
  }
}

const longestSilenceMs = 1_200

/** Messages that only a leader sends. */
const leaderKinds: ReadonlySet<MessageKind> = new Set(['heartbeat', 'entries', 'commit', 'snapshot'])

const unknownNode = {
  role: 'follower',
  term: 0,
  leader: undefined,
  commitIndex: 0,
  lowWaterMark: 0,
  lastIndex: 0,
  entries: [],
  silence: 0,
} as const
