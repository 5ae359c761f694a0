// What an operator can ask of the controller. Each may be repeated, and checks the request against what the controller has heard.
import type { Time } from '../../base/io/index.ts'
import { type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { NodeTable } from '../nodes/index.ts'
import { activatePlacement, movedTo, type PlacementTable, placementChange } from '../placement/index.ts'
import { type PlannedNode, quietMsMax, refusalOfCopies, refusalOfDrain } from '../planner/index.ts'
import type { Controller } from './controller.ts'
import { cancelledReason, joiningOf } from './entries.ts'
import { checkedSettings, type SettingChanges, settingChanges, settingsIn } from './settings.ts'
import { independenceOf } from './silent-removal.ts'
import type { Situation } from './situation.ts'

export interface OperationOptions {
  readonly nodes: Pick<NodeTable, 'get' | 'processesOf' | 'setDraining'>
  readonly catalog: Catalog
  readonly placements: PlacementTable
  readonly time: Pick<Time, 'monotonicMs'>
}

const timeoutMs = 5_000

/** Checks and stores settings, and activates the planner. Errors: `invalid-argument`, `placement-refused`. */
export async function configure(
  { catalog }: OperationOptions,
  situation: Situation,
  source: 'flags' | 'set',
  given: SettingChanges,
): Promise<void> {
  const changes = checkedSettings(given)
  const { replicas = 0 } = changes
  if (replicas > 0 && replicas !== settingsIn(catalog).replicas) refuse(refusalOfCopies(situation, replicas))
  await activatePlacement(catalog, timeoutMs)
  await catalog.update(timeoutMs, () => ({
    changes: settingChanges(catalog, source, changes),
    value: undefined,
  }))
}

/** Begins or undoes the drain of a node. Errors: `member-not-found`, `placement-refused`. */
export async function setDraining(
  { nodes }: OperationOptions,
  controller: Controller,
  id: NodeId,
  isDraining: boolean,
): Promise<void> {
  if (isDraining) refuse(refusalOfDrain(controller.situation(), id, false))
  await nodes.setDraining(id, isDraining)
}

export interface PreparedRemoval {
  /** The number of replicas that must move before the node can be removed. */
  readonly replicas: number
  /** The groups that had a replica on the node at the check. The result does not cover a group that gets one later. */
  readonly checked: readonly number[]
}

/** Checks whether a node can be removed, and begins its drain. Error `placement-refused`. */
export async function prepareRemoval(
  options: OperationOptions,
  controller: Controller,
  id: NodeId,
): Promise<PreparedRemoval> {
  const { nodes, placements } = options
  const node = nodes.get(id)
  // An empty data node is marked as draining, or the planner would fill it during the rest of its removal. A voter is marked in
  // the member list instead.
  const takesReplicas = node?.role === 'data' && node.roles.length > 0 && !node.isDraining
  const groups = (): readonly number[] => placements.groupsOn(...nodes.processesOf(id))
  if (takesReplicas && groups().length === 0) await nodes.setDraining(id, true)
  const checked = groups()
  return { checked, replicas: await drainForRemoval(options, controller, id) }
}

/**
 * Resolves with the number of replicas that must move before the node is removed, and begins their drain. The replicas of a
 * silent node need not move: they are repaired as soon as it is gone. Only its moving groups must first show that they can do
 * without it.
 * Error `placement-refused`.
 */
async function drainForRemoval(
  { nodes, placements, time }: OperationOptions,
  controller: Controller,
  id: NodeId,
): Promise<number> {
  const situation = controller.situation()
  const node = situation.nodes.find((other) => other.id === id)
  const processes = processesIn(situation, id)
  const held = placements.groupsOn(...processes.map((one) => one.id)).length
  if (node === undefined || held === 0 || controller.abandoned.has(id)) return 0
  // A node that is still starting may have replicas already. One without roles is never asked for a report.
  const isNew = (one: PlannedNode): boolean =>
    one.roles.length > 0 && controller.observations.isNew(one.id, time.monotonicMs())
  if (processes.some(isNew)) return held
  const isLive = processes.some(({ silentMs }) => silentMs <= quietMsMax)
  const reason = refusalOfDrain(situation, id, true)
  if (reason !== undefined && nodes.get(id)?.role === 'voter') {
    // The default number of copies falls with the number of voters, so check again without this one. The removal itself then
    // takes its replicas away.
    refuse(refusalOfDrain(controller.situation(id), id, true))
    return 0
  }
  refuse(reason)
  if (isLive && !node.isDraining) await nodes.setDraining(id, true)
  return isLive ? held : undecidedMoves(placements, controller, situation, id)
}

/** The node and its role processes. */
function processesIn({ nodes }: Situation, id: NodeId): readonly PlannedNode[] {
  return nodes.filter((node) => node.id === id || node.partOf === id)
}

/**
 * Counts the moving groups of a silent node that have yet to report. Error `placement-refused`: one of them may depend on the
 * node.
 */
function undecidedMoves(
  placements: PlacementTable,
  { observations }: Controller,
  situation: Situation,
  id: NodeId,
): number {
  const live = new Set(
    situation.nodes.filter(({ silentMs }) => silentMs <= quietMsMax).map((node) => node.id),
  )
  const leaving = new Set(processesIn(situation, id).map((node) => node.id))
  let count = 0
  for (const { number, epoch, voters, former } of placements.all()) {
    if (former === undefined || ![...voters, ...former].some((voter) => leaving.has(voter))) continue
    const leader = observations.group(number)?.leader
    const report = leader !== undefined && live.has(leader) ? observations.reportOf(leader) : undefined
    const led = report?.replicas.find((replica) => replica.number === number)?.led
    const independence = independenceOf(epoch, led, (voter) => live.has(voter))
    if (independence === 'pending') count++
    if (independence === 'unproven')
      throw refusal(
        `group ${number} is moving and reports no majority without this member, which may have its last writes`,
      )
  }
  return count
}

/**
 * Lets the next removal of a silent node pass, whatever it takes with it. A group whose majority is removed continues on its most
 * complete survivor, which may lack acknowledged writes. Error `placement-refused`.
 */
export function abandon(controller: Controller, id: NodeId): void {
  const processes = processesIn(controller.situation(), id)
  const running = processes.find(({ silentMs }) => silentMs <= quietMsMax)
  if (running !== undefined) throw refusal(`${running.name} is running: stop it first, or drain it`)
  if (processes.length > 0) controller.abandoned.add(id)
}

/** Moves a group back to the voters that it has. Error `placement-refused`. */
export async function cancelMove(
  { catalog, placements }: OperationOptions,
  controller: Controller,
  number: number,
): Promise<void> {
  await catalog.update(timeoutMs, () => {
    const placement = placements.get(number)
    if (placement?.reason === cancelledReason) return { changes: [], value: undefined }
    if (placement?.former === undefined) throw refusal(`group ${number} is not moving`)
    const led = controller.observations.group(number)
    if (led === undefined) throw refusal(`group ${number} has no leader that could say how far its move is`)
    if (!led.isSettled || joiningOf(placement, led).length === 0)
      throw refusal(`the move of group ${number} is about to end`)
    const change = placementChange(
      movedTo(placement, led.voters, cancelledReason),
      placements.versionOf(number),
    )
    return { changes: placements.fenced([change]), value: undefined }
  })
}

export function refusal(reason: string): QuorateError {
  return new QuorateError('placement-refused', reason)
}

function refuse(reason: string | undefined): void {
  if (reason !== undefined) throw refusal(reason)
}
