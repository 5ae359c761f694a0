import assert from 'node:assert/strict'
import test from 'node:test'
import { GossipMachines } from '../../../test/support/gossip/machines.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { NodeId } from '../../base/util/index.ts'

const count = 50
const names = Array.from({ length: count }, (_, i) => `m${i + 1}`)

/** Each member knows the address of one other, which started before it. */
function startChain(cluster: GossipMachines): void {
  for (const [i, name] of names.entries()) {
    cluster.start(name, [names[cluster.random.between(0, Math.max(1, i))] ?? ''])
  }
}

/** What happens to members in a bad quarter of an hour. */
class Disturbance {
  readonly cluster: GossipMachines
  readonly counts: Record<string, number> = {}
  readonly lost = new Set<NodeId>()

  constructor(cluster: GossipMachines) {
    this.cluster = cluster
  }

  async second(): Promise<void> {
    const { cluster } = this
    const { random } = cluster
    const name = random.pick(names)
    const { machine, member } = cluster.at(name)
    const what = random.pick(['kill', 'stop', 'return', 'return', 'wipe', 'pause', 'clock', 'split', 'heal'])
    if (what === 'return' ? machine.isRunning : member === undefined) return
    this.counts[what] = (this.counts[what] ?? 0) + 1
    if (what === 'kill') cluster.kill(name)
    else if (what === 'stop' && !machine.isPaused) await cluster.stop(name)
    else if (what === 'return') cluster.start(name, [random.pick(names), random.pick(names)])
    else if (what === 'wipe') {
      cluster.kill(name)
      const { id } = cluster.at(name)
      cluster.wipe(name)
      // The agreed list replaces the member that lost its data by a new one.
      this.lost.add(id)
      cluster.listed = [...cluster.all.values()].map((host) => host.id)
    } else if (what === 'pause') {
      machine.pause()
      cluster.scheduler.after(random.between(1_000, 30_000), () => machine.resume())
    } else if (what === 'clock') machine.clock.jumpWall(random.between(-3_600_000, 3_600_000))
    else if (what === 'split') {
      const first = random.between(1, count)
      cluster.split(names.slice(0, first), names.slice(first))
    } else if (what === 'heal') cluster.cuts.clear()
    await cluster.scheduler.run(1_000)
  }
}

test('fifty members agree again after splits, pauses, clock steps, and members that lost their data', async (t) => {
  if (isLeftOut(t)) return
  const first = Number(process.env.GOSSIP_SEED ?? 1)
  for (let seed = first; seed < first + 3; seed++) {
    t.diagnostic(`seed ${seed}`)
    const cluster = new GossipMachines(seed)
    startChain(cluster)
    await cluster.until('all know each other', 30_000, () => cluster.allAreRight)
    cluster.listed = cluster.running.map(({ id }) => id)
    cluster.loss = 0.05
    const disturbance = new Disturbance(cluster)
    for (let i = 0; i < 300; i++) await disturbance.second()
    cluster.loss = 0
    cluster.cuts.clear()
    for (const { machine } of cluster.all.values()) machine.resume()
    for (const name of names) if (cluster.at(name).member === undefined) cluster.start(name)
    await cluster.until('all know exactly the running ones', 120_000, () => cluster.allAreRight)
    assert.equal(cluster.coordinators.length, 1)
    // A member that has just restarted may hear of them only from others that know them as failed.
    const lost = [...disturbance.lost].flatMap((id) => cluster.statusesOf(id))
    assert.ok(lost.filter((status) => status === 'removed').length > 0.9 * lost.length, lost.join(' '))
    t.diagnostic(JSON.stringify(disturbance.counts))
  }
})
