// The least that a client of Redis Cluster does: it follows redirections.
import type { Reply } from '../../src/redis/codec/index.ts'
import { eventually } from '../processes/harness.ts'
import type { OtherPorts } from '../processes/released.ts'
import { errorOf, withRedis } from '../support/redis-client.ts'

/** Runs a command at the leader of its shard, and throws if the reply is an error. A string is split at its spaces. */
export async function callShard(first: OtherPorts, command: string | readonly string[]): Promise<Reply> {
  const args = typeof command === 'string' ? command.split(' ') : command
  let place = { host: first.host, redisPort: first.shardPort }
  // Only a refusal is retried, because the command has certainly not run then.
  const outcome = await eventually(`leader for ${args[0]}`, async () => {
    const called = await withRedis(place, (client) => client.call(args)).then(
      (reply) => ({ reply, error: errorOf(reply) }),
      (error: unknown) => ({ reply: null, error: String(error) }),
    )
    const [, host, port] = /^MOVED \d+ (.+):(\d+)$/.exec(called.error ?? '') ?? []
    if (host !== undefined) place = { host, redisPort: Number(port) }
    if (/^(MOVED|TRYAGAIN|CLUSTERDOWN|LOADING) /.test(called.error ?? '')) throw new Error(called.error)
    return called
  })
  if (outcome.error !== undefined) throw new Error(`${args.join(' ').slice(0, 100)}: ${outcome.error}`)
  return outcome.reply
}
