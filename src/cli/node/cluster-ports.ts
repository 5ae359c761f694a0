/** The default ports of the three voters of `quorate cluster`. */
import { createServer } from 'node:net'
import { listenAt } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type FlagName, type FlagValues, mayShareMachine, restrictsClients } from '../../server/main/index.ts'

const none: readonly string[] = ['', '', '']

/** Flags that take one URL per node, with their defaults. */
export const urlFlags: ReadonlyMap<FlagName, readonly string[]> = new Map([
  ['listen-client-urls', localUrls('http', 2379, 22379, 32379)],
  ['listen-peer-urls', localUrls('http', 2380, 22380, 32380)],
  ['listen-metrics-urls', none],
  ['listen-client-http-urls', none],
  ['listen-web-urls', none],
  ['listen-kafka-urls', localUrls('kafka', 9092, 19092, 29092)],
  ['listen-redis-urls', localUrls('redis', 6379, 16379, 26379)],
  ['listen-redis-cluster-urls', localUrls('redis', 7379, 17379, 27379)],
  // Sentinel's usual port, 26379, is the Redis port of the third node.
  ['listen-redis-sentinel-urls', localUrls('redis', 26380, 26381, 26382)],
  ['listen-schema-registry-urls', localUrls('http', 8081, 18081, 28081)],
])

/** The flags of the other protocols, each with a flag that also turns its default off: moving one port disables the rest. */
const furtherFlags: ReadonlyMap<FlagName, FlagName> = new Map([
  ['listen-kafka-urls', 'listen-kafka-urls'],
  ['listen-redis-urls', 'listen-redis-urls'],
  ['listen-redis-cluster-urls', 'listen-redis-urls'],
  ['listen-redis-sentinel-urls', 'listen-redis-urls'],
  ['listen-schema-registry-urls', 'listen-client-urls'],
])

/**
 * Returns the defaults of `urlFlags` for these flags, by the rules of a single node. A default port that is taken is left out if
 * the cluster may share its machine (`mayShareMachine`), and is otherwise the error `address-in-use`.
 */
export async function chooseDefaults(values: FlagValues): Promise<ReadonlyMap<FlagName, readonly string[]>> {
  const defaults = new Map(urlFlags)
  for (const [flag, parent] of furtherFlags) {
    const [, role] = /^listen-(kafka|redis)-/.exec(flag) ?? []
    const hasRole = role === undefined || values.roles === '' || values.roles.toLowerCase().includes(role)
    const isOff = !hasRole || values.given.has(flag) || values.given.has(parent) || restrictsClients(values)
    defaults.set(flag, isOff ? none : await freeUrls(values, flag))
  }
  return defaults
}

async function freeUrls(values: FlagValues, flag: FlagName): Promise<readonly string[]> {
  const free: string[] = []
  for (const url of urlFlags.get(flag) ?? []) {
    try {
      ;(await listenAt(createServer(), { host: '127.0.0.1', port: Number(new URL(url).port) }, {})).close()
      free.push(mayShareMachine(values) ? `${url}?optional` : url)
    } catch (cause) {
      if (!isQuorateError(cause, 'address-in-use')) throw cause
      const advice = `--${flag} takes three other URLs, and --${flag}= turns these ports off`
      if (!mayShareMachine(values))
        throw new QuorateError(cause.code, `${cause.message}. ${advice}`, { cause })
      free.push('')
    }
  }
  // Kafka clients need all nodes. Other clients use any of them.
  return flag === 'listen-kafka-urls' && free.includes('') ? none : free
}

function localUrls(scheme: string, ...ports: readonly number[]): string[] {
  return ports.map((port) => `${scheme}://127.0.0.1:${port}`)
}
