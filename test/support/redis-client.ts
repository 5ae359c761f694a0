// A Redis client for tests with real servers. Replies are values, and every call has a deadline.
import type { Reply } from '../../src/redis/codec/index.ts'
import { RedisConnection } from '../../src/testing/simulator/clients/redis-connection.ts'
import { realNetwork, realTime } from './real-world.ts'

const replyMsMax = 30_000

export interface RedisPlace {
  readonly host: string
  readonly redisPort: number
}

export class RedisClient {
  readonly #connection: RedisConnection

  private constructor(connection: RedisConnection) {
    this.#connection = connection
  }

  /** Error `connect-failed`. */
  static async connect({ host, redisPort: port }: RedisPlace): Promise<RedisClient> {
    return new RedisClient(await RedisConnection.open(realTime, realNetwork, { host, port }))
  }

  /** Resolves with the reply, which can be an error. Error `connection-lost`. */
  call(args: readonly string[], deadlineMs: number = replyMsMax): Promise<Reply> {
    return this.#connection.call(args, deadlineMs)
  }

  /** Like `call`, and throws if the reply is an error. A string is split at its spaces. */
  async must(command: string | readonly string[]): Promise<Reply> {
    const args = typeof command === 'string' ? command.split(' ') : command
    const reply = await this.call(args)
    const error = errorOf(reply)
    if (error !== undefined) throw new Error(`${args.join(' ').slice(0, 100)}: ${error}`)
    return reply
  }

  close(): void {
    this.#connection.close('the client ends')
  }
}

export function errorOf(reply: Reply): string | undefined {
  return typeof reply === 'object' && reply !== null && 'error' in reply ? reply.error : undefined
}

/** Connects, runs `use`, and disconnects. */
export async function withRedis<Result>(
  register: RedisPlace,
  use: (redis: RedisClient) => Promise<Result>,
): Promise<Result> {
  const redis = await RedisClient.connect(register)
  try {
    return await use(redis)
  } finally {
    redis.close()
  }
}
