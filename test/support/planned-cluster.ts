// A cluster that exists only for the planner: its moves and splits end when a test says so.
import { type NodeId, present } from '../../src/base/util/index.ts'
import {
  type Balancing,
  type Plan,
  type PlannedGroup,
  type PlannedNode,
  type PlannerSettings,
  placeNewGroups,
  plan,
} from '../../src/cluster/planner/index.ts'

export const mebibyte: number = 1024 * 1024

export class PlannedCluster {
  nodes: PlannedNode[] = []
  groups: PlannedGroup[] = []
  settings: PlannerSettings = {
    repairAfterMs: 300_000,
    splitBytes: 8_192 * mebibyte,
    splitLoad: 20_000,
    isPaused: false,
  }
  balancing: Balancing | undefined
  /** Changes what the planner sees of a group, such as by noise. */
  measured: (group: PlannedGroup) => PlannedGroup = (group) => group
  /** Since the start. */
  readonly begun: (Plan['moves'][number] & { readonly bytes: number })[] = []
  #lastId = 0n

  addNode(name: string, fields: Partial<PlannedNode> = {}): NodeId {
    const id = ++this.#lastId
    const plain = { zone: '', host: '', isDraining: false, isLeaving: false, silentMs: 0 }
    this.nodes.push({ id, name, roles: ['kafka', 'redis'], ...plain, ...fields })
    return id
  }

  /** Without voters, the planner chooses them. */
  addGroup(fields: Partial<PlannedGroup> = {}): PlannedGroup {
    const { role = 'kafka', copies = fields.voters?.length ?? 3 } = fields
    const placed =
      fields.voters === undefined ? placeNewGroups(this.nodes, this.groups, { role, copies, count: 1 }) : []
    if (typeof placed === 'string') throw new Error(placed)
    const group = {
      number: this.groups.length + 1,
      role,
      voters: [],
      copies,
      copiesMax: copies,
      bytes: 0,
      load: 0,
      units: 1,
      isPinned: false,
      isSplitting: false,
      isHeld: false,
      ...placed[0],
      ...fields,
    }
    this.groups.push(group)
    return group
  }

  changeNode(id: NodeId, fields: Partial<PlannedNode>): void {
    this.nodes = this.nodes.map((node) => (node.id === id ? { ...node, ...fields } : node))
  }

  changeGroup(number: number, fields: Partial<PlannedGroup>): void {
    this.groups[number - 1] = { ...this.group(number), ...fields }
  }

  group(number: number): PlannedGroup {
    return present(this.groups[number - 1], 'the group exists')
  }

  heldBy(id: NodeId): PlannedGroup[] {
    return this.groups.filter(({ voters }) => voters.includes(id))
  }

  /** Plans once, and begins what the plan says. */
  step(): Plan {
    const next = plan({ ...this, groups: this.groups.map(this.measured), isSettling: false })
    this.balancing = next.balancing
    for (const move of next.moves) {
      const { voters: former, bytes } = this.group(move.group)
      const joining = move.to === undefined ? [] : [move.to]
      this.changeGroup(move.group, {
        voters: move.voters,
        move: { former, joining, isForBalance: move.reason === 'balance' },
      })
      this.begun.push({ ...move, bytes: bytes * joining.length })
    }
    for (const { group } of next.reversals)
      this.changeGroup(group, { voters: this.group(group).move?.former ?? [], move: undefined })
    for (const [group, leader] of next.leaders) this.changeGroup(group, { leader })
    for (const { group } of next.splits) this.changeGroup(group, { isSplitting: true })
    return next
  }

  /** Ends the running moves and splits. */
  finish(ends: (group: PlannedGroup) => boolean = () => true): void {
    for (const group of this.groups.filter(ends)) {
      this.changeGroup(group.number, { move: undefined, isSplitting: false })
      if (!group.isSplitting) continue
      const units = Math.floor(group.units / 2)
      const half = {
        dutyPercent: (group.dutyPercent ?? 0) / 2,
        bytes: group.bytes / 2,
        load: group.load / 2,
        isSplitting: false,
      }
      this.changeGroup(group.number, { ...half, units: group.units - units })
      this.addGroup({ ...group, ...half, units, number: this.groups.length + 1 })
    }
  }

  /** Plans and finishes until nothing is left to do. Returns the last plan. */
  settle(ends?: (group: PlannedGroup) => boolean): Plan {
    for (let round = 0, idle = 0; round < 5_000; round++) {
      const next = this.step()
      const isRunning = this.groups.some(({ move, isSplitting }) => move !== undefined || isSplitting)
      idle = isIdle(next) && !isRunning ? idle + 1 : 0
      // A node whose balancing has ended is looked at once more.
      if (idle === 2) return next
      this.finish(ends)
    }
    throw new Error('the cluster does not come to rest')
  }
}

export function isIdle({ moves, reversals, leaders, splits }: Plan): boolean {
  return moves.length + reversals.length + leaders.size + splits.length === 0
}
