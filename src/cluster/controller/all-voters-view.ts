import { formatId, type NodeId } from '../../base/util/index.ts'
import type { PlacementServices } from '../placement/index.ts'
import type { GroupView, PlacementView } from './view.ts'

/**
 * Adds the groups to the view of a cluster without the planner, which gathers no reports. Each of its nodes has a replica of
 * every group, so this node's own replicas give the sizes.
 */
export function withGroupsOnAllVoters(
  view: PlacementView,
  { replicas, directory }: Pick<PlacementServices, 'replicas' | 'directory'>,
): PlacementView {
  const byId = new Map(view.nodes.map((node) => [node.id, node]))
  const nameOf = (id: NodeId): string => byId.get(formatId(id))?.name || formatId(id)
  const isLive = (id: NodeId): boolean => byId.get(formatId(id))?.silentSeconds === 0
  const located = Array.from(replicas.named, ({ kind: { role }, named: { number } }) => {
    const { leader, voters, learners, lagging } = directory.locate(number)
    const { bytes = 0, units = 0 } = replicas.get(number)?.measure() ?? {}
    const group: GroupView = {
      number,
      role,
      bytes,
      units,
      load: 0,
      isPinned: false,
      isSplitting: false,
      voters: voters.map(nameOf),
      leader: isLive(leader) ? nameOf(leader) : '',
      copies: voters.length,
      liveCopies: voters.filter((id) => isLive(id) && !lagging.includes(id)).length,
    }
    return { group, leader: formatId(leader), holders: [...voters, ...learners].map(formatId) }
  })
  return {
    ...view,
    groups: located.map(({ group }) => group).sort((left, right) => left.number - right.number),
    nodes: view.nodes.map((node) => {
      const held = located.filter(({ holders }) => holders.includes(node.id))
      return {
        ...node,
        replicas: held.length,
        leaders: held.filter(({ leader, group }) => leader === node.id && group.leader !== '').length,
        bytes: held.reduce((sum, { group }) => sum + group.bytes, 0),
      }
    }),
  }
}
