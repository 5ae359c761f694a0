import type { SeededRandom } from '../../../base/util/index.ts'
import type { Violation } from '../checkers/index.ts'
import {
  type CallResult,
  type ClientPaths,
  type ClusterNode,
  type ListedMember,
  type MembersRequest,
  peerPort,
  type ServerMember,
  type SimulatedCluster,
} from '../cluster/index.ts'

/** Longest pause between two reads of the member list. */
const pauseMsMax = 800
/** A member moves between these peer ports. */
const peerPorts = [peerPort, peerPort + 1]
/** How long a removed or wiped member may take to stop after everything is healed. */
const noticeMs = 15_000

/** Actions to choose from. Duplicates raise the chance of an action. */
const actions = [
  'add',
  'add',
  'promote',
  'promote',
  'remove',
  'remove',
  'update',
  'transfer',
  'wipe',
  'damage',
  'removeAfterDeath',
  'loseMajority',
] as const
type Action = (typeof actions)[number]
const damageKinds = ['rot', 'lostWrite', 'misdirectedWrite'] as const

/**
 * Changes the members while load and faults continue. It makes one change at a time, through any server, based on the current
 * member list. The next list shows whether a change without a response has happened.
 *
 * Sometimes a member loses its disk. It returns with its old identity, the others must reject it, and the operator replaces
 * it. Or the files of a member are damaged; the operator replaces that member too, whether it noticed the damage or not.
 *
 * The operator is careful: it allows one lost or damaged disk at a time, and only if a majority remains. There are two
 * exceptions. It may remove a running member right after another one lost its disk; the cluster must reject that if it would
 * cost the majority. And it may destroy the disks of a majority; a member with all committed data then forces a new cluster.
 */
export class Operator {
  readonly violations: Violation[] = []
  /** Answered changes, by kind. */
  readonly counts: Map<string, number> = new Map()
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #random: SeededRandom
  /** Removals that may still happen, or that may have happened in the groups beside group 0. */
  readonly #maybeRemoved = new Set<bigint>()
  /** Answered changes. Every later list must show them. */
  readonly #added = new Set<bigint>()
  readonly #removed = new Set<bigint>()
  readonly #promoted = new Set<bigint>()
  #isStopped = false

  constructor(setup: { cluster: SimulatedCluster; paths: ClientPaths; random: SeededRandom }) {
    this.#cluster = setup.cluster
    this.#paths = setup.paths
    this.#random = setup.random
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the operator was stopped and its last change has ended. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#cluster.scheduler.wait(pauseMsMax * this.#random.unit())
      const members = await this.#list()
      this.#moveMembers()
      if (members === undefined || this.#isStopped) continue
      this.#startAdded(members)
      const broken = members.find((member) => this.#needsReplacement(member))
      if (broken === undefined) await this.#act(members, this.#random.pick(actions))
      else if (this.#random.chance(0.3)) await this.#remove(broken)
    }
  }

  /** After the faults: replaces wiped members, and waits until new members have joined and removed ones have stopped. */
  async settle(deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    const startedAt = scheduler.now
    while (scheduler.now < deadline) {
      const members = await this.#list()
      this.#moveMembers()
      if (members !== undefined) {
        this.#startAdded(members)
        const broken = members.find((member) => this.#needsReplacement(member))
        if (broken !== undefined) await this.#replace(broken, scheduler.now < startedAt + noticeMs)
        else if (this.#isSettled(members, scheduler.now < startedAt + noticeMs)) return
      }
      await scheduler.wait(200)
    }
    this.#report(
      'membership settles after the faults',
      'the cluster is healed, but its members are not in their final state',
    )
  }

  /** Adds a member on this machine. `#startAdded` starts it after the next list. */
  async add(node: ClusterNode, isLearner: boolean): Promise<void> {
    // A server that has not stored its identity yet would be taken for the new member, because it has the same address. The
    // operator would then wipe the disk of a member. Therefore that server ends first.
    if (node.membership !== undefined && !hasStoredIdentity(node)) this.#cluster.retire(node)
    const peer = { name: node.name, host: node.name, port: peerPort }
    const result = await this.#change({ kind: 'memberAdd', peer, isLearner })
    if (result?.kind !== 'answered' || result.answer.added === undefined) return
    this.#added.add(result.answer.added)
    if (this.#removed.has(result.answer.added)) {
      this.#report('a removed member never comes back', `${node.name} was added as ${result.answer.added}`)
    }
  }

  // ---- the member list ------------------------------------------------------------------------------------------

  /** Reads the member list and checks it against the answered changes. Undefined if the server does not respond. */
  async #list(): Promise<readonly ListedMember[] | undefined> {
    const result = await this.#call({ kind: 'memberList' })
    const members = result?.kind === 'answered' ? result.answer.members : undefined
    if (members === undefined) return undefined
    for (const id of this.#added) this.#expect(members, id, 'a member that was added stays')
    for (const id of this.#removed) {
      if (members.some((member) => member.id === id))
        this.#report('a removed member never comes back', `${id}`)
    }
    for (const { id, isLearner } of members) {
      if (isLearner && this.#promoted.has(id)) this.#report('a promoted member stays a voter', `${id}`)
    }
    for (const id of this.#maybeRemoved) {
      if (!members.some((member) => member.id === id)) this.#maybeRemoved.delete(id)
    }
    return members
  }

  #expect(members: readonly ListedMember[], id: bigint, promise: string): void {
    if (!members.some((member) => member.id === id)) this.#report(promise, `${id}`)
  }

  /** Starts added members. A member that has not joined yet gets the current peers for its next start. */
  #startAdded(members: readonly ListedMember[]): void {
    for (const member of members) {
      const node = this.#nodeOf(member)
      if (node.membership?.memberId === 0n) node.membership.memberId = member.id
      if (node.membership?.memberId !== member.id) this.#cluster.join(node, member.id, peersOf(members, node))
      else if (node.membership.isJoining) node.membership.members = peersOf(members, node)
    }
  }

  /**
   * Restarts members whose address changed. It uses the newest list of any server, without a call: until the members have
   * moved, there may be no majority to serve one.
   */
  #moveMembers(): void {
    const statuses = this.#cluster.serving.flatMap(({ server }) =>
      server === undefined ? [] : [server.status()],
    )
    const newest = statuses.reduce((best, one) => (one.appliedIndex > best.appliedIndex ? one : best), {
      appliedIndex: 0,
      members: undefined as readonly ListedMember[] | undefined,
    })
    for (const member of newest.members ?? []) {
      const node = this.#nodeOf(member)
      if (node.membership?.memberId === member.id && node.membership.port !== member.port)
        this.#move(node, member.port)
    }
  }

  #move(node: ClusterNode, port: number): void {
    if (node.membership === undefined) return
    node.membership.port = port
    if (node.life === undefined) return
    this.#cluster.kill(node)
    this.#cluster.start(node)
  }

  #nodeOf(member: ListedMember): ClusterNode {
    const node = this.#cluster.nodes.find(({ name }) => name === member.host)
    if (node === undefined) throw new RangeError(`no machine ${member.host}`)
    return node
  }

  /** Whether the member's disk was lost or damaged, so that it must be replaced. */
  #needsReplacement(member: ListedMember): boolean {
    const { membership, isDamaged } = this.#nodeOf(member)
    return membership?.memberId === member.id && (membership.wipe !== 'none' || isDamaged)
  }

  // ---- changes --------------------------------------------------------------------------------------------------

  async #act(members: readonly ListedMember[], action: Action): Promise<void> {
    const voters = members.filter(({ isLearner }) => !isLearner)
    switch (action) {
      case 'add': {
        const free = this.#cluster.nodes.filter(({ name }) => members.every(({ host }) => host !== name))
        if (free.length > 0) await this.add(this.#random.pick(free), this.#random.chance(0.4))
        break
      }
      case 'promote': {
        const learners = members.filter(({ isLearner }) => isLearner)
        if (learners.length > 0) await this.#promote(this.#random.pick(learners))
        break
      }
      case 'remove':
        await this.#remove(this.#pickToRemove(members))
        break
      case 'update': {
        const member = this.#random.pick(members)
        // A member that has not stored its identity yet finds its id by the address with which it was added.
        if (!member.isPublished) break
        const port = peerPorts.find((other) => other !== member.port) ?? peerPort
        const peer = { name: member.host, host: member.host, port }
        await this.#change({ kind: 'memberUpdate', id: member.id, peer })
        break
      }
      case 'transfer':
        await this.#change({ kind: 'transferLeadership', to: this.#random.pick(voters).id })
        break
      case 'wipe':
        this.#wipe(members, this.#random.pick(members))
        break
      case 'damage':
        this.#damage(members, this.#random.pick(members))
        break
      case 'removeAfterDeath': {
        const dead = this.#random.pick(voters)
        this.#wipe(members, dead)
        if (!this.#needsReplacement(dead)) break
        await this.#cluster.scheduler.wait(500 * this.#random.unit() * this.#random.between(0, 2))
        await this.#remove(this.#random.pick(members.filter((member) => member !== dead)))
        break
      }
      case 'loseMajority':
        this.#loseMajority(members)
    }
  }

  /** Picks the leader or a stopped member more often than others. */
  #pickToRemove(members: readonly ListedMember[]): ListedMember {
    const isLeading = (member: ListedMember): boolean => this.#nodeOf(member) === this.#cluster.leader
    const isDown = (member: ListedMember): boolean => this.#nodeOf(member).life === undefined
    const marked = members.filter(this.#random.chance(0.5) ? isLeading : isDown)
    return this.#random.pick(marked.length > 0 ? marked : members)
  }

  async #promote({ id }: ListedMember): Promise<void> {
    const result = await this.#change({ kind: 'memberPromote', id })
    if (result?.kind !== 'answered') return
    this.#promoted.add(id)
    this.#cluster.mark('learner-promoted')
  }

  async #remove(member: ListedMember): Promise<void> {
    const { id } = member
    const { membership } = this.#nodeOf(member)
    if (membership === undefined) return
    // From now on the member may stop by itself. If the removal fails, it must run as before.
    const wasRemoved = membership.isRemoved
    membership.isRemoved = true
    this.#added.delete(id)
    const result = await this.#change({ kind: 'memberRemove', id })
    if (result?.kind === 'answered') this.#removed.add(id)
    else if (result?.kind === 'unknown') this.#maybeRemoved.add(id)
    else membership.isRemoved = wasRemoved
    // The other groups drop the member's vote first. After a failed removal, the simulator cannot tell when it is back.
    if (result?.kind === 'failed' && this.#cluster.hasOtherGroups) this.#maybeRemoved.add(id)
  }

  /** Replaces a member with a bad disk. While `mayNotice`, a wiped server gets time to learn that it is rejected. */
  async #replace(member: ListedMember, mayNotice: boolean): Promise<void> {
    const node = this.#nodeOf(member)
    if (node.life !== undefined && node.membership?.wipe === 'wiped') {
      if (mayNotice) return
      this.#report('a member that lost its data is rejected', `${node.name} runs with its old identity`)
    }
    await this.#remove(member)
    const members = await this.#list()
    if (members?.every(({ host }) => host !== node.name)) await this.add(node, false)
  }

  /** Wipes a disk, if the others do not need it. The member restarts only if all others know its identity. */
  #wipe(members: readonly ListedMember[], victim: ListedMember): void {
    // An abandoned removal leaves the other groups one vote short for a time that the simulator cannot see.
    if (this.#cluster.hasOtherGroups) return
    const node = this.#nodeOf(victim)
    const { membership } = node
    if (membership === undefined || !this.#canSpare(members, victim)) return
    const isKnown = this.#isKnownToAll(members, victim)
    this.#cluster.wipe(node)
    this.#count('wipe')
    if (!isKnown || this.#random.chance(0.3)) return
    if (membership.isJoining) membership.members = peersOf(members, node)
    this.#cluster.scheduler.after(2_000 * this.#random.unit(), () => {
      const isAwaited = node.membership === membership && membership.wipe === 'wiped' && !membership.isRemoved
      if (isAwaited && node.life === undefined) this.#cluster.start(node)
    })
  }

  /** Loses the disks of all members but a survivor. A minority returns later. The survivor has all acknowledged writes. */
  #loseMajority(members: readonly ListedMember[]): void {
    // The survivor may lack records of topics, and what a majority has decided for Redis clients.
    if (this.#cluster.topics !== undefined || this.#cluster.shared !== undefined) return
    const voters = members.filter(({ isLearner }) => !isLearner).map((member) => this.#nodeOf(member))
    const survivor = voters.find(({ life, membership }) => {
      const isComplete = life?.raft !== undefined && this.#cluster.checker.isComplete(life.raft)
      return isComplete && membership?.isForced === false
    })
    // No membership change may be in progress, because the returning members might form a majority of its configuration.
    const changes = new Set(voters.map(({ life }) => life?.raft?.configurations.at(-1)?.index))
    const isQuiet = changes.size === 1 && !changes.has(undefined) && voters.every(hasSettled)
    if (survivor === undefined || !isQuiet || voters.length < 2 || this.#cluster.hasDamage) return
    const rest = voters.filter((node) => node !== survivor)
    const returning = rest.slice(0, this.#random.between(0, Math.floor(voters.length / 2) + 1))
    if (this.#cluster.groups.hasMajority(returning.map(({ membership }) => membership?.memberId))) return
    this.#cluster.loseMajority(survivor, returning)
    this.#count('loseMajority')
    for (const { id } of members) {
      if (id === survivor.membership?.memberId) continue
      this.#added.delete(id)
      this.#removed.add(id)
    }
    for (const node of returning) {
      const { membership } = node
      this.#cluster.scheduler.after(3_000 * this.#random.unit(), () => {
        if (node.membership === membership) this.#cluster.restart(node)
      })
    }
  }

  /** Damages files of a member, if the others do not need them. */
  #damage(members: readonly ListedMember[], victim: ListedMember): void {
    const node = this.#nodeOf(victim)
    const kinds = damageKinds.filter((kind) => this.#cluster.options.faults.includes(kind))
    if (kinds.length === 0 || !this.#canSpare(members, victim) || !this.#cluster.mayDamage(node)) return
    const kind = this.#random.pick(kinds)
    this.#count(kind)
    if (kind === 'rot') this.#cluster.rot(node, this.#random)
    else {
      this.#cluster.stray(node, kind === 'lostWrite' ? 'lost' : 'misdirected', this.#random)
      const { membership } = node
      this.#cluster.scheduler.after(2_000 * this.#random.unit(), () => {
        if (node.membership !== membership || this.#isStopped) return
        this.#cluster.crash(node)
        this.#cluster.restart(node)
      })
    }
  }

  /** Whether the others have all acknowledged writes and a majority without the disk of this member. */
  #canSpare(members: readonly ListedMember[], victim: ListedMember): boolean {
    const certain = members.filter(({ id, isLearner }) => !isLearner && !this.#maybeRemoved.has(id))
    return certain.length >= 3 && victim.isPublished && !this.#cluster.hasDamage
  }

  /** Whether every other voter has applied the identity that `member` published. Only then can it reject an empty disk. */
  #isKnownToAll(members: readonly ListedMember[], member: ListedMember): boolean {
    return members.every((other) => {
      if (other.isLearner || other.id === member.id) return true
      const known = this.#nodeOf(other).life?.server?.status().members
      return known?.some(({ id, isPublished }) => id === member.id && isPublished) === true
    })
  }

  async #change(request: MembersRequest): Promise<CallResult | undefined> {
    const result = await this.#call(request)
    if (result?.kind === 'answered') this.#count(request.kind)
    return result
  }

  async #call(request: MembersRequest): Promise<CallResult | undefined> {
    const { serving, leader } = this.#cluster
    const isForLeader = request.kind === 'transferLeadership'
    const life = isForLeader ? serving.find(({ node }) => node === leader) : this.#paths.pickServer()
    return life && this.#paths.call(life, request)
  }

  // ---- after the faults -----------------------------------------------------------------------------------------

  /** Whether all future voters vote and no removed member runs. */
  #isSettled(members: readonly ListedMember[], mayNotice: boolean): boolean {
    if (members.some(({ isBecomingVoter }) => isBecomingVoter)) return false
    const removed = this.#cluster.nodes.filter(
      ({ name, membership }) => membership !== undefined && members.every(({ host }) => host !== name),
    )
    if (mayNotice && removed.some((node) => canReachMember(node, members))) return false
    for (const node of removed) {
      if (canReachMember(node, members)) {
        this.#report('a removed member ends', `${node.name} runs, although it can reach a member`)
      }
      this.#cluster.retire(node)
    }
    return true
  }

  #count(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
  }

  #report(promise: string, facts: string): void {
    this.violations.push({ promise, facts })
  }
}

/** Whether the disk of this machine holds the id of its member. A joining member stores it before it serves. */
function hasStoredIdentity({ membership, life }: ClusterNode): boolean {
  return membership?.wipe === 'none' && (!membership.isJoining || life?.server !== undefined)
}

/** Whether the newest configuration of this member is not a joint one. */
function hasSettled({ life }: ClusterNode): boolean {
  return life?.raft?.configuration.outgoing.length === 0
}

/** Whether a removed member that still runs knows the current address of a member. */
function canReachMember(node: ClusterNode, members: readonly ListedMember[]): boolean {
  const known = node.life?.server?.status().members ?? []
  return known.some((old) =>
    members.some(({ id, host, port }) => id === old.id && host === old.host && port === old.port),
  )
}

function peersOf(members: readonly ListedMember[], self: ClusterNode): ServerMember[] {
  const others = members.filter(({ host }) => host !== self.name)
  return others.map(({ host, port }) => ({ name: host, host, port }))
}
