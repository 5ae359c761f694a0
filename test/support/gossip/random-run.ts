import assert from 'node:assert/strict'
import { compareIds, type NodeId, SeededRandom } from '../../../src/base/util/index.ts'
import type { SplitRule } from '../../../src/cluster/swim/contract.ts'
import { entriesMax } from '../../../src/cluster/swim/entries.ts'
import { isEnded } from '../../../src/cluster/swim/records.ts'
import { allAreRight, mistakesOf, periodMs, TestCluster, type TestMember, testTimings } from './cluster.ts'

/** How often what was tried, so that a test can check that it tried everything. */
export interface RunCounts {
  kills: number
  restarts: number
  moves: number
  wipes: number
  pauses: number
  cuts: number
  splits: number
  leaves: number
  removals: number
  forgotten: number
}

export const noCounts: Readonly<RunCounts> = {
  kills: 0,
  restarts: 0,
  moves: 0,
  wipes: 0,
  pauses: 0,
  cuts: 0,
  splits: 0,
  leaves: 0,
  removals: 0,
  forgotten: 0,
}

/**
 * A cluster under random faults. `disturb` checks after each second that nothing grows without bound and that the parts of the
 * state fit together. `heal` ends all faults and checks the promises.
 */
export class RandomRun {
  readonly counts: RunCounts = { ...noCounts }
  readonly cluster: TestCluster
  readonly #random: SeededRandom
  /** Identities that cannot come back. */
  readonly #gone: Set<NodeId> = new Set()
  #nextId: number

  constructor(seed: number, count: number) {
    this.#random = new SeededRandom(seed)
    this.cluster = new TestCluster(seed)
    this.cluster.splitRule = this.#random.pick<SplitRule>(['keep-all', 'keep-majority', 'keep-oldest'])
    // Short enough that members are forgotten during a run, and more than twice the longest pause.
    this.cluster.timings = { ...testTimings, forgetMs: 60_000 }
    this.cluster.startAll(count)
    this.#nextId = count + 1
  }

  disturb(seconds: number): void {
    const { cluster } = this
    const endMs = cluster.nowMs + seconds * 1000
    while (cluster.nowMs < endMs) {
      this.#disturbOnce(this.#random.between(0, 16))
      cluster.pass(this.#random.between(200, 3000))
      this.#checkState()
    }
  }

  /** All faults end. The members must find each other and agree within `withinMs`, and then nothing may happen any more. */
  heal(withinMs: number): number {
    const { cluster } = this
    cluster.cuts.clear()
    Object.assign(cluster.faults, { loss: 0, duplicates: 0, delayMinMs: 1, delayMaxMs: 5 })
    for (const member of cluster.members.values()) cluster.resume(member.id)
    this.#reviveOrRemove()
    const tookMs = cluster.until(
      'all views are right',
      withinMs,
      () => allAreRight(cluster) && this.#allAgree(),
    )
    // Pings that were lost before are judged up to nine periods later.
    cluster.pass(9 * periodMs)
    cluster.events.length = 0
    cluster.pass(15_000)
    const unrest = cluster.events.map(({ kind, id, by }) => `${id} ${kind} for ${by}`)
    assert.deepEqual(unrest, [], 'in a calm network nothing happens')
    this.#checkState()
    return tookMs
  }

  describe(): string {
    const { cluster } = this
    return cluster.running
      .flatMap((member) => mistakesOf(cluster, member).map((mistake) => `${member.id}: ${mistake}`))
      .slice(0, 20)
      .join('\n')
  }

  #disturbOnce(what: number): void {
    const { cluster, counts } = this
    const random = this.#random
    const member = random.pick(cluster.running)
    const other = random.pick(cluster.running)
    const down = [...cluster.members.values()].filter(
      ({ id, isRunning }) => !isRunning && !this.#gone.has(id),
    )
    if (what <= 1 && cluster.running.length > 2) {
      counts.kills++
      cluster.kill(member.id)
    } else if (what <= 4 && down.length > 0) this.#restart(random.pick(down))
    else if (what === 5 && down.length > 0) {
      // Its data is lost: another identity comes to its address.
      const lost = random.pick(down)
      counts.wipes++
      this.#gone.add(lost.id)
      cluster.start(this.#nextId++, lost.address)
    } else if (what <= 7) {
      counts.pauses++
      cluster.pause(member.id)
      cluster.pass(random.between(100, 20_000))
      cluster.resume(member.id)
    } else if (what === 8) {
      counts.cuts++
      cluster.cuts.add(`${member.id}>${other.id}`)
    } else if (what === 9) {
      counts.splits++
      const [left, right] = [true, false].map((side) =>
        [...cluster.members.keys()].filter((id) => (id % 2n === 0n) === side),
      )
      cluster.split(left ?? [], right ?? [])
    } else if (what <= 11) cluster.cuts.clear()
    else if (what === 12) {
      cluster.faults.loss = random.unit() * 0.3
      cluster.faults.duplicates = random.unit() * 0.3
      cluster.faults.delayMaxMs = random.between(5, 250)
    } else if (what === 13 && cluster.running.length > 2) this.#end(member, other)
    else {
      const key = random.pick(['zone', 'load', 'tokens'])
      const value = new Uint8Array(random.between(0, 200)).fill(random.between(0, 256))
      cluster.do(member, (gossip) => gossip.setEntry(key, value, cluster.nowMs))
    }
  }

  #restart(member: TestMember): void {
    const moves = this.#random.chance(0.3)
    this.counts.restarts++
    if (moves) this.counts.moves++
    const isFree = !this.cluster.running.some(({ address }) => address === member.address)
    this.cluster.start(member.id, moves || !isFree ? `m${member.id}-${this.cluster.nowMs}` : member.address)
  }

  /** The member leaves, or another one removes it. */
  #end(member: TestMember, other: TestMember): void {
    const { cluster } = this
    const isKnown = other.core.members.has(member.id) && other !== member
    if (this.#random.chance(0.5) || !isKnown) {
      this.counts.leaves++
      cluster.do(member, (gossip) => gossip.leave(cluster.nowMs))
      cluster.pass(3000)
      cluster.kill(member.id)
    } else {
      this.counts.removals++
      this.#gone.add(member.id)
      cluster.do(other, (gossip) => gossip.remove(member.id, cluster.nowMs))
      cluster.pass(this.#random.between(0, 3000))
      // Whether or not it has heard of it: an operator stops what he removes.
      cluster.kill(member.id)
    }
  }

  /** What is down comes back, or an operator removes it. One seed at least must run. */
  #reviveOrRemove(): void {
    const { cluster } = this
    for (const member of [...cluster.members.values()]) {
      if (member.isRunning) continue
      if (!this.#gone.has(member.id) && this.#random.chance(0.5)) {
        this.#restart(member)
        continue
      }
      this.#gone.add(member.id)
      for (const other of cluster.running) {
        const status = other.core.members.get(member.id)?.record.status
        if (status === undefined || status === 'removed') continue
        cluster.do(other, (gossip) => gossip.remove(member.id, cluster.nowMs))
        break
      }
    }
    const hasSeed = cluster.running.some(({ address }) => cluster.seeds.includes(address))
    if (!hasSeed) cluster.start(this.#nextId++, cluster.seeds[0])
  }

  /** All know the same entries, the same end of each member that ended, and the same coordinator: the oldest member. */
  #allAgree(): boolean {
    const { running } = this.cluster
    const oldest = running.toSorted(
      (left, right) => left.generation - right.generation || compareIds(left.id, right.id),
    )[0]
    for (const id of this.cluster.members.keys()) {
      const statuses = new Set(running.map(({ core }) => core.members.get(id)?.record.status))
      statuses.delete(undefined)
      if (statuses.size > 1) return false
    }
    return running.every(({ core, gossip }) => {
      if (gossip.coordinator !== oldest?.id || core.suspicions.size > 0) return false
      return running.every(
        ({ id, core: owner }) => core.members.get(id)?.entries.version === owner.own.entries.version,
      )
    })
  }

  #checkState(): void {
    for (const { core } of this.cluster.running) {
      const ids = [...core.members.keys()].sort(compareIds)
      assert.deepEqual(core.ids, ids, 'ids are the sorted keys of members')
      const members = [...core.members.values()]
      assert.equal(
        core.aliveCount,
        members.filter(({ record }) => !isEnded(record.status)).length,
        'aliveCount',
      )
      const suspected = members
        .filter(({ record }) => record.status === 'suspected')
        .map(({ record }) => record.id)
      assert.deepEqual([...core.suspicions.keys()].sort(compareIds), suspected.sort(compareIds), 'suspicions')
      assert.ok(core.piggybacks.size <= members.length * (1 + entriesMax), `${core.piggybacks.size} updates`)
      assert.ok(core.relays.size <= 32, `${core.relays.size} relays`)
      assert.ok(core.round.length <= this.cluster.members.size, `a round of ${core.round.length}`)
      assert.ok(members.length <= this.cluster.membersMax, `${members.length} members`)
      if (members.length < this.cluster.members.size) this.counts.forgotten++
    }
  }
}
