// Which replicas could take part in a majority now. Each proves that by a linearizable read.

import { formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import { callNode, emptyCodec, jsonCodec, type Method, rpcKinds, serve } from '../../cluster/rpc/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { CheckedReplica } from '../checkup/index.ts'
import type { WiredNode } from '../wiring/index.ts'

interface Response {
  readonly replicas: readonly CheckedReplica[]
}

const checkReplicas: Method<'node', void, Response> = {
  kind: rpcKinds.replicaCheck,
  target: 'node',
  idempotency: 'safe',
  request: emptyCodec,
  response: jsonCodec('check of replicas', { replicas: [{ group: 'number' }] }),
}

/** The time limit of the read, as for /readyz. */
const readMsMax = 2_000
const responseMsMax = 5_000

export function serveReplicaChecks(wired: WiredNode): void {
  serve(wired.cluster.rpc, checkReplicas, async () => {
    const first = wired.isOutsideCore ? [] : [{ number: 0, group: wired.node.group }]
    const checks = [...first, ...wired.cluster.replicas.all].map(({ number, group }) =>
      check(wired, number, group),
    )
    const [ofProcesses, checked] = await Promise.all([wired.processes.check(), Promise.all(checks)])
    const sickness = ofProcesses ?? (wired.degradation.causes.join(', ') || undefined)
    return { replicas: checked.map((replica) => ({ ...replica, sickness })) }
  })
}

/** Returns the replicas of all processes of the member that respond. Undefined if its main process does not. */
export async function replicasOf(wired: WiredNode, member: NodeId): Promise<CheckedReplica[] | undefined> {
  const responses = await Promise.all(wired.cluster.nodes.processesOf(member).map((id) => ask(wired, id)))
  return responses[0] && responses.flatMap((response) => response?.replicas ?? [])
}

async function ask({ cluster }: WiredNode, id: NodeId): Promise<Response | undefined> {
  try {
    return await callNode(cluster.rpc, id, checkReplicas, undefined, responseMsMax)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}

async function check(
  { node, cluster, health, served }: WiredNode,
  number: number,
  group: Group<unknown>,
): Promise<CheckedReplica> {
  const canVote =
    health.condition().diskProblem === undefined && !node.damage.incompleteGroups.includes(number)
  // A node that still loads the always-writable data can vote in Raft, but neither serves that data nor counts for its locks.
  const isServing = served !== undefined && !served.redis.databases.isLoading
  const isCurrent = canVote && isServing && (await canRead(group))
  const { voters, isSettled } = group.replicas
  const memberNameOf = (id: NodeId): string => {
    const member = cluster.nodes.memberOf(id)
    return cluster.nodes.get(member)?.name || formatId(member)
  }
  return {
    group: number,
    id: formatId(group.nodeId),
    voters: voters.map((id) => ({ id: formatId(id), node: memberNameOf(id) })),
    isSettled,
    isCurrent,
  }
}

async function canRead(group: Group<unknown>): Promise<boolean> {
  try {
    await group.readBarrier({ timeoutMs: readMsMax })
    return true
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}
