/** What `quorate members` shows about replicas and their moves. Without the planner, it shows nothing. */

import { print } from '../../base/terminal/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { MoveView, NodeView, PlacementView } from '../../cluster/controller/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { byName, printTable } from '../shared/output.ts'
import { placementView } from './placement-commands.ts'

const mebibyte = 1024 * 1024

/** Returns the placement, or undefined if it is not active or the member runs etcd. */
export async function activePlacement(args: KeyArguments): Promise<PlacementView | undefined> {
  try {
    const view = await placementView(args)
    return view.isActive ? view : undefined
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    return undefined
  }
}

/** For `--json`: what the member holds, and the moves from and to it. */
export function placementOf({ nodes, moves, isMeasured }: PlacementView, id: string): object {
  const node = nodes.find((other) => other.id === id.padStart(16, '0'))
  if (node === undefined) return {}
  const { zone, host, isDraining, replicas, leaders, bytes, processes } = node
  return {
    roles: rolesOf(node),
    zone,
    host,
    isDraining,
    replicas,
    leaders,
    ...(isMeasured && { bytes }),
    ...(processes && { processes }),
    moves: moves.filter(({ from, to }) =>
      [...from, ...to].some((end) => (processes ?? [node]).some((one) => one.name === end)),
    ),
  }
}

export function printPlacement(view: PlacementView): void {
  const { nodes, moves, isMeasured } = view
  const hasProcesses = nodes.some(({ processes }) => processes !== undefined)
  print('\n')
  printTable(
    [
      'NAME',
      'ROLES',
      'ZONE',
      'HOST',
      'STATE',
      'REPLICAS',
      'LEADERS',
      'MIB',
      ...(hasProcesses ? ['PROCESSES'] : []),
    ],
    nodes
      .toSorted(byName)
      .map((node) => [
        ...[
          node.name || node.id,
          rolesOf(node).join() || undefined,
          node.zone || undefined,
          node.host,
          stateText(node),
        ],
        ...[node.replicas, node.leaders, mebibytesOf(node.bytes, isMeasured)],
        ...(hasProcesses ? [processesText(node)] : []),
      ]),
  )
  if (moves.length > 0) {
    print('\n')
    printTable(['GROUP', 'FROM', 'TO', 'REASON', 'MIB', 'PROGRESS'], moveRows(view))
  }
  const notes = notesOn(view)
  if (notes.length > 0) print(`\n${notes.join('\n')}\n`)
}

/** Moves that wait for the same reason share a row: a silent node has one for each of its groups. */
export function moveRows({
  moves,
  isMeasured,
}: Pick<PlacementView, 'moves' | 'isMeasured'>): (string | number | undefined)[][] {
  const alike = Map.groupBy(moves, (move) =>
    move.isRunning ? move : JSON.stringify([move.from, move.to, move.reason, move.obstacle]),
  )
  return [...alike.values()].map((some) => {
    const move = some[0] as MoveView
    const bytes = some.reduce((sum, each) => sum + each.bytes, 0)
    return [
      some.length === 1 ? move.group : `${some.length} groups`,
      ...[move.from.join() || undefined, move.to.join() || undefined, move.reason || undefined],
      ...[mebibytesOf(bytes, isMeasured), progressText(move, isMeasured)],
    ]
  })
}

function mebibytesOf(bytes: number, isMeasured: boolean): number | undefined {
  return isMeasured ? Math.ceil(bytes / mebibyte) : undefined
}

function rolesOf({ isVoter, roles }: NodeView): readonly string[] {
  return isVoter ? ['etcd', ...roles] : roles
}

/** Lists the processes of a node, each with its number of replicas. */
function processesText({ name: member, processes }: NodeView): string | undefined {
  const texts = processes?.map(({ name, replicas, silentSeconds }) => {
    const own = name === member ? 'main' : name.slice(name.lastIndexOf('/') + 1)
    return `${own} (${replicas}${silentSeconds > 0 ? ', silent' : ''})`
  })
  return texts?.join(', ')
}

function stateText({ silentSeconds, isDraining, replicas, hasRedisSlots }: NodeView): string {
  const drain = replicas === 0 && !hasRedisSlots ? 'drained' : 'draining'
  if (silentSeconds > 0) return isDraining ? `silent, ${drain}` : 'silent'
  return isDraining ? drain : 'up'
}

function progressText({ isRunning, bytes, copiedBytes, obstacle }: MoveView, isMeasured: boolean): string {
  if (!isRunning) return `waiting: ${obstacle}`
  const share = isMeasured ? `${bytes === 0 ? 0 : Math.floor((100 * copiedBytes) / bytes)} %` : 'running'
  return obstacle === '' ? share : `${share}, waiting: ${obstacle}`
}

function notesOn({ groups, isMeasured, settings }: PlacementView): string[] {
  const leaderless = groups.filter(({ leader }) => leader === '').length
  const short = groups.filter(({ copies, liveCopies }) => liveCopies < copies).length
  const notes: string[] = []
  if (leaderless > 0) notes.push(`Groups without a leader: ${leaderless} of ${groups.length}.`)
  if (short > 0) notes.push(`Under-replicated groups: ${short} of ${groups.length}.`)
  if (settings.isPaused) notes.push('Balancing is paused: "quorate placement resume" continues it.')
  if (!isMeasured)
    notes.push('The leader of the voters has not answered, so sizes and waiting moves are unknown.')
  return notes
}
