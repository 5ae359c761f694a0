import { AgreedRequests, Agreement } from '../agreement/index.ts'
import { isQuorateError, SeededRandom } from '../base/index.ts'
import { type Address, type Entropy, type Logger, type Network, randomU32, type Time } from '../io/index.ts'
import { type RedisAccess, RedisServer, type RedisServerOptions } from '../redis-server/index.ts'
import { type MemberQuestions, type QuorateNode, questionKinds } from '../replication/index.ts'
import { Exchange, type MemberIds, type Members } from '../shared-exchange/index.ts'
import { areReadsCurrent, CopiedStore, type CopyCounts, SharedStore } from '../shared-store/index.ts'
import { LocalClient, withProgramUser } from './local-client.ts'

/** How far the clocks of two members may differ. A lock is free for others so long after its end. */
const clockErrorMsMax = 500
/** A client gets an error when no majority has decided by then. */
const agreementMsMax = 5_000

interface ServedRedis {
  readonly addresses: readonly Address[]
  /** Undefined if this member serves none. */
  readonly clients: RedisServer | undefined
  /** For the program that runs this member. Its first request opens the data. */
  readonly local: Pick<LocalClient, 'run'>
  stop(): Promise<void>
}

interface RedisConfig {
  readonly redisAddresses: readonly Address[]
  /** An address in use is an error. */
  readonly isRedisRequired: boolean
  readonly redisCopies: CopyCounts
}

export interface RedisEnvironment extends Pick<RedisServerOptions, 'memory' | 'freeBytes'> {
  readonly network: Network
  /** For addresses with TLS. */
  readonly secureNetwork?: Network | undefined
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

interface RedisParts {
  readonly node: QuorateNode<unknown>
  /** Everybody who has the data. Default: the members of group 0. */
  readonly members?: { list(): MemberIds }
  readonly questions: MemberQuestions
  /** Default: there are no users, and everybody may do everything. */
  readonly access?: RedisAccess
  /** Learns how to ask for what is wrong with the copies of other members. */
  readonly monitor: { dataProblems: () => readonly string[] }
}

/** The data of Redis clients on this member. */
interface OpenData {
  readonly exchange: Exchange
  readonly agreement: Agreement
}

/**
 * Listens for Redis clients, opens their data, and exchanges it with the other members. If an optional address is in use, the
 * member only keeps the data. Errors: `address-in-use`, `address-invalid`, and those of `SharedStore.open`.
 *
 * A member without an address opens the data when another one asks for it. The others count on its copy: without it, they could
 * forget no removal, and no majority would decide.
 */
export async function serveRedis(
  config: RedisConfig,
  environment: RedisEnvironment,
  parts: RedisParts,
): Promise<ServedRedis> {
  const { logger, network, secureNetwork } = environment
  const server = new RedisServer({
    ...environment,
    ...(parts.access && { access: withProgramUser(parts.access) }),
  })
  const addresses: Address[] = []
  let opening: Promise<OpenData> | undefined
  const open = (): Promise<OpenData> => {
    if (opening === undefined) {
      opening = openData(config, environment, parts, server)
      opening.catch((error) => logger.log('error', 'redis-data-failed', { cause: String(error) }))
    }
    return opening
  }
  const stop = (): Promise<void> => {
    opening?.then(
      ({ exchange, agreement }) => {
        exchange.stop()
        agreement.stop()
      },
      () => undefined,
    )
    return server.stop()
  }
  const local = new LocalClient(open)
  try {
    await server.listen({ host: '', port: 0 }, local)
    for (const address of config.redisAddresses) {
      const own = address.isSecure && secureNetwork ? secureNetwork : network
      try {
        const listener = await server.listen(address, own)
        addresses.push({ ...listener.address, ...(address.isSecure && { isSecure: true }) })
      } catch (error) {
        if (config.isRedisRequired || !isQuorateError(error, 'address-in-use')) throw error
        logger.log('info', 'not-serving-redis', { cause: error.message })
      }
    }
    if (config.redisAddresses.length > 0) await open()
  } catch (error) {
    await stop()
    throw error
  }
  const { questions } = parts
  questions.answer(questionKinds.sharedData, async (question) => (await open()).exchange.answer(question))
  questions.answer(questionKinds.paxos, async (question) => (await open()).agreement.answer(question))
  for (const { host, port } of addresses) logger.log('info', 'serving-redis', { host, port })
  return { addresses, clients: addresses.length === 0 ? undefined : server, local, stop }
}

function listOf(node: QuorateNode<unknown>): { list(): MemberIds } {
  return { list: () => node.memberIds }
}

async function openData(
  { redisCopies: copies }: RedisConfig,
  { logger, time, entropy }: RedisEnvironment,
  { node, members: cluster = listOf(node), monitor }: RedisParts,
  server: RedisServer,
): Promise<OpenData> {
  const random = new SeededRandom(randomU32(entropy))
  const failed = (error: unknown): void => {
    logger.log('error', 'redis-data-failed', { cause: String(error) })
    void server.stop()
  }
  const options = { time, logger, random: () => random.unit(), failed }
  const { hasJoined } = node
  const hasOthers = cluster.list().ids.length > 1
  const store = await SharedStore.open({ ...options, node, hasJoined, hasOthers })
  const members: Members = {
    self: node.group.nodeId,
    list: () => cluster.list(),
    ask: (member, question, call) => node.group.askReplica(member, question, call),
  }
  const exchange = new Exchange({
    ...options,
    own: store,
    members,
    published: ({ channel, text }) => server.deliver(channel, text),
  })
  store.share(exchange)
  const memberCount = (): number => cluster.list().ids.length
  if (copies.reads !== 'one' && !areReadsCurrent(copies, memberCount())) {
    logger.log('warn', 'redis-reads-may-be-old', {
      cause: `with ${memberCount()} members, a read may miss the members that have the last write`,
    })
  }
  const agreement = new Agreement({
    ...options,
    copy: store,
    members: {
      ...members,
      cluster: () => ({ ids: cluster.list().ids, epoch: exchange.epoch }),
      hasData: (member) => exchange.hasData(member),
    },
    clockErrorMsMax,
    timeoutMs: agreementMsMax,
  })
  monitor.dataProblems = () => [...exchange.problems, ...agreement.problems]
  const takesKeys = (script: string): boolean => server.scripts.takesKeys(script)
  const agreed = new AgreedRequests({
    agreement,
    data: store.data,
    acceptors: store.acceptors,
    memberCount,
    takesKeys,
  })
  server.open(new CopiedStore({ store, exchange, memberCount, copies, agreed }))
  return { exchange, agreement }
}
