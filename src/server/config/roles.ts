import { utf8Encode } from '../../base/util/index.ts'
import { type NodeRole, nodeRoles } from '../../cluster/nodes/index.ts'
import type { NodeConfig } from '../wiring/index.ts'
import { type FlagValues, invalid, listOf } from './flags.ts'

/** The longest name of a zone or host. It must fit into the messages between members. */
const domainBytesMax = 64
const tokenLengthMin = 16
const tokenLengthMax = 1_000

/** The flags that say what a node holds, where it runs, and who may join or is lost. Error `flag-invalid`. */
export function nodeDescriptionOf(
  values: FlagValues,
): Pick<NodeConfig, 'zone' | 'host' | 'roles' | 'joinToken' | 'lostNodes'> {
  const { zone, host, 'join-token': token } = values
  for (const name of ['zone', 'host'] as const) {
    if (utf8Encode(values[name]).length > domainBytesMax)
      throw invalid(values, name, `at most ${domainBytesMax} bytes`)
  }
  if (token !== '' && (token.length < tokenLengthMin || token.length > tokenLengthMax))
    throw invalid(values, 'join-token', `must have ${tokenLengthMin} to ${tokenLengthMax} characters`)
  return {
    zone,
    host,
    roles: rolesOf(values),
    joinToken: token || undefined,
    lostNodes: listOf(values, 'lost-nodes'),
  }
}

/** Returns the flags without the default listeners of the roles that the node lacks. A listener that was asked for stays. */
export function withoutOtherRoles(values: FlagValues): FlagValues {
  const roles = rolesOf(values)
  const sentinel = 'listen-redis-sentinel-urls'
  const isOff = (role: 'kafka' | 'redis'): boolean =>
    roles?.includes(role) === false && !values.given.has(`listen-${role}-urls`)
  return {
    ...values,
    ...(isOff('kafka') && { 'listen-kafka-urls': '' }),
    ...(isOff('redis') && { 'listen-redis-urls': '' }),
    ...(isOff('redis') && !values.given.has(sentinel) && { [sentinel]: '' }),
  }
}

/** Undefined without the flag. */
function rolesOf(values: FlagValues): readonly NodeRole[] | undefined {
  const words = listOf(values, 'roles').map((word) => word.toLowerCase())
  if (words.length === 0) return undefined
  const wrong = words.find((word) => nodeRoles.every((role) => role !== word))
  if (wrong !== undefined) throw invalid(values, 'roles', `"${wrong}" must be one of ${nodeRoles.join(', ')}`)
  const isJoining = listOf(values, 'join').length > 0
  if (isJoining && words.includes('etcd')) {
    const text =
      'a node with --join has no vote, and forwards etcd calls in any case. "quorate members add-voter" adds a voter'
    throw invalid(values, 'roles', text)
  }
  if (!isJoining && !words.includes('etcd'))
    throw invalid(values, 'roles', 'a member with a vote has the role etcd: add it, or use --join')
  return nodeRoles.filter((role) => words.includes(role))
}
