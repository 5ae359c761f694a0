/** Which of the default ports for Kafka, Redis and Sentinel a node opens. A port that a flag names always opens. */
import { type FlagName, type FlagValues, listOf } from './flags.ts'

const defaultPortFlags = ['listen-kafka-urls', 'listen-redis-urls', 'listen-redis-sentinel-urls'] as const

/** Returns the flags with the default ports that this node opens. */
export function withDefaultPorts(values: FlagValues): FlagValues {
  const urlOf = (flag: FlagName): string => {
    if (restrictsClients(values) || (flag === 'listen-redis-sentinel-urls' && !isLoneRedis(values))) return ''
    return mayShareMachine(values) ? `${values[flag]}?optional` : values[flag]
  }
  const unset = defaultPortFlags.filter((flag) => !values.given.has(flag))
  return { ...values, ...Object.fromEntries(unset.map((flag) => [flag, urlOf(flag)])) }
}

/** Whether etcd clients need a certificate, or access to a socket file. A default port would let others around that. */
export function restrictsClients(values: FlagValues): boolean {
  return (
    values['trusted-ca-file'] !== '' ||
    listOf(values, 'listen-client-urls').every((url) => /^unixs?:/i.test(url))
  )
}

/**
 * Whether etcd's flags set the node's ports. Several such members can run on one machine, and only the first gets the default
 * ports. For any other node, a taken port is an error: its clients would reach another server there.
 */
export function mayShareMachine({ given }: FlagValues): boolean {
  return given.has('listen-client-urls') || given.has('listen-peer-urls')
}

/**
 * Whether the node is alone and has the default Redis port. Only then does it open Sentinel's port 26379: another node on the
 * machine may need that for Redis, and an operator who moves the Redis port expects no further one.
 */
function isLoneRedis({ given }: FlagValues): boolean {
  return !(['listen-redis-urls', 'initial-cluster', 'join'] as const).some((name) => given.has(name))
}
