/**
 * A member can run as several processes (`--processes`). Its main process is the member itself. Each role process is a data node
 * whose record names that member. The rules here make them one member again.
 *
 * The member's record lists the role processes that it wants, and everything else is derived from that. So a role never falls
 * between two processes: the commit that admits a role process also takes the role from the main process.
 */
import { formatId, type NodeId } from '../../base/util/index.ts'
import { type CatalogReads, idsOf } from '../catalog/index.ts'
import { type DataMemberList, withoutDataMember } from './data-members.ts'
import { decodeRecord, type NodeRecord, type NodeRole, recordName } from './node-records.ts'

interface RecordedNode extends Pick<NodeRecord, 'process' | 'processes' | 'isDraining'> {
  readonly id: NodeId
  readonly role: 'voter' | 'learner' | 'data'
  readonly roles: readonly NodeRole[]
  readonly partOf: NodeId | undefined
}

export interface ProcessFacts {
  /** Those of its roles whose groups it should hold. A main process leaves them to its role processes. */
  readonly heldRoles: readonly NodeRole[]
  /** A role process that its member no longer wants. It gives its replicas away, and is then removed. */
  readonly isRetired: boolean
}

/** Adds what follows from the other processes of each member. A drain of a member covers all of them. */
export function withProcessFacts<Node extends RecordedNode>(nodes: readonly Node[]): (Node & ProcessFacts)[] {
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const memberOf = ({ partOf }: Node): Node | undefined =>
    partOf === undefined ? undefined : byId.get(partOf)
  const isWanted = (node: Node): boolean => memberOf(node)?.processes?.includes(node.process ?? '') === true
  const wantedByMember = Map.groupBy(nodes.filter(isWanted), ({ partOf }) => partOf)
  return nodes.map((node) => {
    if (node.partOf === undefined) {
      const given = wantedByMember.get(node.id)?.flatMap(({ roles }) => roles) ?? []
      return { ...node, heldRoles: node.roles.filter((role) => !given.includes(role)), isRetired: false }
    }
    const member = memberOf(node)
    return {
      ...node,
      heldRoles: isWanted(node) && member?.role !== 'learner' ? node.roles : [],
      isRetired: !isWanted(node),
      isDraining: node.isDraining || member?.isDraining === true,
    }
  })
}

/** The list without the role processes of removed members. They count as removed in the same instant as their member. */
export function withoutOrphans(
  list: DataMemberList,
  catalog: CatalogReads,
  removedVoters: readonly NodeId[],
): DataMemberList {
  const removed = new Set([...removedVoters, ...list.removed])
  return list.members
    .filter(({ id }) => removed.has(memberIn(decodeRecord(catalog.get(recordName(id))?.value)) ?? id))
    .reduce((rest, { id }) => withoutDataMember(rest, id) ?? rest, list)
}

/** Returns the member of a role process, or undefined if the record is of another kind of node. */
export function memberIn({ partOf }: Pick<NodeRecord, 'partOf'>): NodeId | undefined {
  return idsOf([partOf])[0]
}

/** The fields of a node's record that say which process of its member it is. */
export function processFields({
  processes = [],
  roleProcess,
}: ProcessOptions): Pick<NodeRecord, 'partOf' | 'process' | 'processes'> {
  return {
    partOf: roleProcess && formatId(roleProcess.member),
    process: roleProcess?.name,
    processes: processes.length === 0 ? undefined : processes,
  }
}

export interface ProcessOptions {
  /** On a main process: the names of the role processes that the member wants. Default: none. */
  readonly processes?: readonly string[] | undefined
  /** Makes this data node a role process. */
  readonly roleProcess?: { readonly name: string; readonly member: NodeId } | undefined
}
