// Whether the endpoints of a command lead to one cluster. The first to respond would otherwise decide which cluster is shown.
import { formatId, isQuorateError } from '../../base/util/index.ts'
import type { Finding } from '../../server/checkup/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { connectMember, endpointsOf, listMembers } from '../shared/member-flags.ts'

/** An endpoint that hangs delays the command by this long, unless `--timeout` is given. */
const responseMsDefault = 2_000

/** Resolves with a finding if the endpoints have different cluster ids. Those that do not respond are left out. */
export async function findMixedClusters(args: ClientArguments): Promise<Finding | undefined> {
  const endpoints = endpointsOf(args)
  if (endpoints.length < 2) return undefined
  const ids = await Promise.all(endpoints.map((address) => clusterIdAt(args, address)))
  const clusters = new Set(ids.filter((id) => id !== undefined))
  if (clusters.size < 2) return undefined
  const places = [...clusters].map(
    (id) => `${formatId(id)} at ${endpoints.filter((_, at) => ids[at] === id).join(', ')}`,
  )
  return {
    level: 'error',
    check: 'mixed-clusters',
    nodes: [],
    problem: `The endpoints belong to different clusters, of which only one is shown: ${places.join('; ')}.`,
    remedy:
      'Correct the endpoints. If these nodes were restored as one cluster, restore each with the same --initial-cluster.',
  }
}

async function clusterIdAt(args: ClientArguments, address: string): Promise<bigint | undefined> {
  const member = connectMember(args, { address })
  const timer = setTimeout(() => member.close(), args.timeoutOr(responseMsDefault))
  try {
    return (await listMembers(member, false)).header?.clusterId
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  } finally {
    clearTimeout(timer)
    member.close()
  }
}
