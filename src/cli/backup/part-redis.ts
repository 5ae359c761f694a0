// The connections of a restore to the Redis ports.
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { RedisDatabase } from '../../server/backup/part-plans/index.ts'
import type { ConnectRedis } from '../../server/backup/parts/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { isRedisUrl, redisAddresses } from '../shared/redis-address.ts'
import { type RedisAddress, RedisConnection } from '../shared/redis-connection.ts'
import { askCheckup } from './part-cluster.ts'

/**
 * Returns a function that connects to the target. It tries once, so that a wrong address or login fails before the backup is
 * read. Errors: those of `findRedis`.
 */
export async function redisConnector(args: ClientArguments, database: RedisDatabase): Promise<ConnectRedis> {
  const served = await redisAddresses(args, 'the target')
  const isAsked = database === 'cluster' && !isRedisUrl(args.servers?.text ?? '')
  const addresses = isAsked ? await shardedAddresses(args, served) : served
  let place = 0
  const connect: ConnectRedis = async (node) => {
    const known = addresses[place++ % addresses.length] as RedisAddress
    const address =
      node === undefined ? known : { ...known, ...node, name: `the target ${node.host}:${node.port}` }
    const connection = await RedisConnection.open(address)
    return {
      send(commands) {
        connection.send(commands)
        return connection.answers(commands.length)
      },
      close: () => connection.close(),
    }
  }
  for (;;) {
    try {
      ;(await connect(undefined)).close()
      place--
      return connect
    } catch (error) {
      if (!isQuorateError(error, 'connection-lost') || place === addresses.length) throw error
    }
  }
}

/** Returns the Redis Cluster ports that match the ordinary port in their use of TLS. They get its login and TLS files. */
async function shardedAddresses(
  args: ClientArguments,
  [served]: readonly RedisAddress[],
): Promise<readonly RedisAddress[]> {
  const { checkup } = await askCheckup(args)
  const advertised = (checkup?.nodes ?? []).flatMap((node) => node.advertised)
  const addresses = advertised.flatMap(({ protocol, host, port, isSecure }) =>
    protocol === 'Redis Cluster' && served !== undefined && isSecure === (served.tls !== undefined)
      ? [{ ...served, host, port, name: `the target ${host}:${port}` }]
      : [],
  )
  if (addresses.length > 0) return addresses
  const text = 'no port of Redis Cluster is known: set --listen-redis-cluster-urls on the nodes'
  throw new QuorateError('flag-invalid', `${text}, or give that port as --endpoints redis://HOST:PORT`)
}
