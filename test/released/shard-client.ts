// The least that a client of Redis Cluster does: it follows redirections.
import type { Reply } from '../../src/redis/codec/index.ts'
import { eventually } from '../processes/harness.ts'
import type { OtherPorts } from '../processes/released.ts'
import { errorOf, type RedisPlace, withRedis } from '../support/redis-client.ts'

const redirectionsMax = 5

/** `error` is that of the reply or of the connection. */
interface Outcome {
  readonly reply: Reply
  readonly error: string | undefined
}

/** Runs a command at the leader of its shard, and throws if the reply is an error. A string is split at its spaces. */
export async function callShard(first: OtherPorts, command: string | readonly string[]): Promise<Reply> {
  const args = typeof command === 'string' ? command.split(' ') : command
  // Only a refusal is retried, because the command has certainly not run then.
  const { reply, error } = await eventually(`leader for ${args[0]}`, async () => {
    const outcome = await follow({ host: first.host, redisPort: first.shardPort }, args, redirectionsMax)
    if (/^(MOVED|TRYAGAIN|CLUSTERDOWN|LOADING) /.test(outcome.error ?? '')) throw new Error(outcome.error)
    return outcome
  })
  if (error !== undefined) throw new Error(`${args.join(' ').slice(0, 100)}: ${error}`)
  return reply
}

async function follow(
  place: RedisPlace,
  args: readonly string[],
  redirectionsLeft: number,
): Promise<Outcome> {
  const outcome = await withRedis(place, (client) => client.call(args)).then(
    (reply) => ({ reply, error: errorOf(reply) }),
    (error: unknown) => ({ reply: null, error: String(error) }),
  )
  const [, host, port] = /^MOVED \d+ (.+):(\d+)$/.exec(outcome.error ?? '') ?? []
  if (host === undefined || redirectionsLeft === 0) return outcome
  return await follow({ host, redisPort: Number(port) }, args, redirectionsLeft - 1)
}
