import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  decodeMembersViewResponse,
  decodeStatusResponse,
  type Member,
  type MembersViewResponse,
  type StatusResponse,
} from '../../etcd/codec/index.ts'
import { type MemberClient, type NodeAddresses, nodeAddressesOf } from '../../sdk/client/index.ts'
import { hexId, type KeyArguments } from '../shared/key-arguments.ts'
import { atFirstMember, clientUrlOf, connectMember, memberList } from '../shared/member-flags.ts'
import { byName, printJson, printTable } from '../shared/output.ts'
import { findMixedClusters } from './mixed-clusters.ts'

interface Report {
  readonly id: bigint
  readonly name: string
  readonly role: string | undefined
  readonly status?: StatusResponse
  /** What the node advertises, from itself or else as another node has last heard it. Undefined for etcd. */
  readonly advertised: NodeAddresses | undefined
  readonly problems: readonly string[]
}

const mebibyte = 1024 * 1024

/**
 * Prints each member's own status, then the data nodes. Errors after the table: `cluster-unhealthy` if the endpoints belong to
 * different clusters, `connection-lost` if a member does not respond.
 */
export async function runStatus(args: KeyArguments): Promise<void> {
  const [{ members, nodes }, mixed] = await Promise.all([
    atFirstMember(args, async (client) => ({
      members: await memberList(client, false),
      nodes: await nodesOf(client),
    })),
    findMixedClusters(args),
  ])
  const ofMembers = await Promise.all(members.map((member) => reportOf(args, member, nodes)))
  const ofOthers = nodes.flatMap((advertised): Report[] => {
    const { id, joined, isUp } = advertised
    return joined
      ? [
          {
            id,
            name: joined.name,
            role: 'data',
            advertised,
            problems: isUp ? processProblemsOf(advertised) : ['is down'],
          },
        ]
      : []
  })
  const reports = [...ofMembers.toSorted(byName), ...ofOthers.toSorted(byName)]
  if (args.isJson) for (const report of reports) printJson(jsonOf(report))
  else
    printTable(
      ['NAME', 'ID', 'ROLE', 'VERSION', 'TERM', 'INDEX', 'MIB', 'KAFKA', 'REDIS', 'PROBLEMS'],
      reports.map(({ id, name, role, status, advertised, problems }) => [
        ...[name || undefined, hexId(id), role, advertised?.version ?? status?.version],
        ...[status?.raftTerm, status?.raftAppliedIndex, status && Math.ceil(status.dbSize / mebibyte)],
        ...[advertised?.kafka, advertised?.redis].map((address) =>
          address?.url.replace(/^(?:plaintext|redis):\/\//, ''),
        ),
        problems.join('; ') || undefined,
      ]),
    )
  if (mixed !== undefined) throw new QuorateError('cluster-unhealthy', `${mixed.problem} ${mixed.remedy}`)
  const silent = ofMembers.filter(({ status }) => status === undefined).length
  if (silent > 0)
    throw new QuorateError('connection-lost', `${silent} of ${members.length} members did not answer`)
}

/** Returns the member's view of all nodes, or undefined if it runs etcd. */
export async function viewOf(client: MemberClient): Promise<MembersViewResponse | undefined> {
  try {
    return decodeMembersViewResponse(await client.call('/quorate.Members/View', emptyBytes))
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    return undefined
  }
}

async function nodesOf(client: MemberClient): Promise<readonly NodeAddresses[]> {
  const view = await viewOf(client)
  return view === undefined ? [] : nodeAddressesOf(view)
}

async function reportOf(
  args: KeyArguments,
  member: Member,
  heard: readonly NodeAddresses[],
): Promise<Report> {
  const { id, name, isLearner } = member
  const ownOf = (nodes: readonly NodeAddresses[]) => nodes.find((node) => node.id === id)
  const known = { id, name, role: isLearner ? 'learner' : undefined, advertised: ownOf(heard) }
  const address = clientUrlOf(args, member)
  if (address === undefined) return { ...known, problems: ['has not started yet'] }
  let client: MemberClient | undefined
  try {
    client = connectMember(args, { address })
    const status = decodeStatusResponse(await client.call('/etcdserverpb.Maintenance/Status', emptyBytes))
    const role = known.role ?? (status.leader === id ? 'leader' : 'follower')
    const advertised = ownOf(await nodesOf(client))
    return {
      ...known,
      role,
      status,
      advertised,
      problems: [...status.errors, ...processProblemsOf(advertised)],
    }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { ...known, problems: [error.message] }
  } finally {
    client?.close()
  }
}

function processProblemsOf(advertised: NodeAddresses | undefined): string[] {
  return advertised?.processesDown.map((name) => `the process ${name} is not up`) ?? []
}

/** Returns a report for `--json`. Its field `version` is the version of etcd's API. */
function jsonOf({ id, name, role, status, advertised, problems }: Report): object {
  return {
    id: hexId(id),
    name,
    role,
    version: status?.version,
    quorateVersion: advertised?.version,
    quorateCommit: advertised?.commit,
    term: status?.raftTerm,
    appliedIndex: status?.raftAppliedIndex,
    bytes: status?.dbSize,
    kafka: advertised?.kafka?.url,
    redis: advertised?.redis?.url,
    problems,
  }
}
