// The commands at the Sentinel port. Its server has no data, and channels of its own.
import type { Reply } from '../codec/index.ts'
import { type SentinelView, sentinelReply } from '../sentinel/index.ts'
import type { RedisAccess } from './access/index.ts'
import type { Client, Sentinel } from './clients/index.ts'
import { noLogin, type Replies, type Request } from './requests/index.ts'

/** The commands that work here as at the other ports. */
const ordinary: ReadonlySet<string> = new Set([
  ...['auth', 'hello', 'ping', 'echo', 'quit', 'reset', 'info', 'role'],
  ...['subscribe', 'unsubscribe', 'psubscribe', 'punsubscribe'],
  ...['client|id', 'client|info', 'client|getname', 'client|setname', 'client|setinfo'],
])
/** An error message shows at most this many bytes of a command's name. */
const shownSizeMax = 128

/** Returns the replies to a request at the Sentinel port, or undefined if the session should run it as at any other port. */
export function runAtSentinel(sentinel: Sentinel, client: Client, request: Request): Replies | undefined {
  const { args, command, subcommand } = request
  if (ordinary.has(subcommand?.name ?? command.lowerName)) return undefined
  if (client.login.isMissing) {
    client.isEnding = client.login.hasExpired
    return [noLogin]
  }
  if (command.name !== 'SENTINEL') return [unknownHere(subcommand?.name ?? args[0] ?? '')]
  // A subscriber with RESP2 would take the reply for a message.
  if (client.version === 2 && client.subscriptions.count > 0)
    return [{ error: "ERR Can't execute 'sentinel' while this connection has subscriptions" }]
  const view = sentinel.settled()
  const replyTo = (settled: SentinelView): readonly Reply[] => [sentinelReply(settled, args)]
  return view instanceof Promise ? view.then(replyTo) : replyTo(view)
}

/**
 * Returns the access control of the Sentinel port, where every user may run all commands. No request needs the access lease, so a
 * node without a majority can still report that.
 */
export function accessAtSentinel(
  { control, authenticator, onChange }: RedisAccess,
  needsLogin: boolean,
): RedisAccess {
  return {
    authenticator,
    onChange,
    allowsAll: true,
    control: {
      get isEnabled() {
        return needsLogin && control.isEnabled
      },
      get changeCount() {
        return control.changeCount
      },
      user: (name) => control.user(name),
      userNames: () => [],
      role: () => undefined,
      isRoot: () => false,
      checkInterval: () => undefined,
    },
  }
}

function unknownHere(name: string): Reply {
  const advice = 'This is the Sentinel port: SENTINEL MASTERS shows the address for data'
  return { error: `ERR unknown command '${name.slice(0, shownSizeMax)}'. ${advice}` }
}
