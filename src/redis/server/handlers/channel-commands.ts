import { eachInSteps, mapInSteps, type Steps, StringSet, stepsOf } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { Glob } from '../../commands/index.ts'
import type { Client, Engine } from '../clients/index.ts'
import {
  type Channels,
  type Replies,
  type Request,
  type SubscriptionKind,
  subscriptionKinds,
  syntaxError,
  type Work,
} from '../requests/index.ts'
import type { Subcommands } from './subcommands.ts'

/** The prefix of each kind in the names of its commands, as in `psubscribe`. */
const initials: Readonly<Record<SubscriptionKind, string>> = {
  channels: '',
  patterns: 'p',
  shardChannels: 's',
}
/** The longest wait for a majority, the same as for a command of a consistent database. */
const majorityMsMax = 10_000
/** The longest wait for the leader, for a request that needs no majority. */
const leaderMsMax = 500

/** PUBLISH and SPUBLISH. */
export function publish(
  { publisher }: Engine,
  { command, args: [, channel = '', text = ''] }: Request,
): Steps<number> {
  return publisher.publish(
    command.name === 'SPUBLISH' ? { channel, text, isSharded: true } : { channel, text },
  )
}

/**
 * Subscribes a client. In a consistent database, the node first delivers all earlier messages, and replies when the leader knows
 * the subscription. Other clients need no leader, but wait briefly if there is one: until it knows the subscription, it leaves
 * the messages for it out of the log.
 */
export function subscribe(client: Client, kind: SubscriptionKind, names: readonly string[]): Work {
  const { turns, local } = client.server
  const { shared } = local.publisher
  if (shared === undefined || !client.mode.isClusterWide)
    return thenRegister(client, add(client, kind, names))
  const subscribed = shared.catchUp(majorityMsMax).then(async (refusal) => {
    if (refusal !== undefined) return [refusal]
    const replies = await turns.run(() => add(client, kind, names))
    // If the leader has not confirmed the subscription, the connection closes. Clients subscribe again when they reconnect.
    if (!(await shared.whenRegistered(majorityMsMax))) client.link.close()
    // Only the end of its connection tells a subscriber that it may have missed a message.
    if (wasOvertaken()) client.isEnding = true
    return replies
  })
  const wasOvertaken = shared.subscribing(subscribed, names.length)
  return subscribed
}

/** Without names, it ends all subscriptions of the kind. */
export function unsubscribe(client: Client, kind: SubscriptionKind, names: readonly string[]): Work {
  return afterLastMessages(client, [kind], names, () => thenRegister(client, remove(client, kind, names)))
}

/** Runs `end`, the body of RESET or QUIT, after the client has got the last messages of all its subscriptions. */
export function endSubscriptions(client: Client, end: () => Work): Work {
  return afterLastMessages(client, subscriptionKinds, [], end)
}

/** Whether the request ends subscriptions. The messages that arrive while it waits must be sent before its reply. */
export function endsSubscriptions({ command }: Request): boolean {
  return /^([PS]?UNSUBSCRIBE|RESET|QUIT)$/.test(command.name)
}

/**
 * In a consistent database, `end` runs when the client has got each message for which these subscriptions were counted. If its
 * node cannot make sure of that in time, the connection closes after the reply.
 */
function* afterLastMessages(
  client: Client,
  kinds: readonly SubscriptionKind[],
  names: readonly string[],
  end: () => Work,
): Steps<Replies> {
  const { server, subscriptions, mode } = client
  const { shared } = server.local.publisher
  if (shared === undefined || !mode.isClusterWide || subscriptions.count === 0) return yield* stepsOf(end())
  for (const kind of kinds) {
    const ending = names.length === 0 ? subscriptions[kind].keys() : names
    yield* eachInSteps(ending, (name) => subscriptions.withdraw(kind, name))
  }
  return shared.deliverCounted().then(async (isDelivered) => {
    const replies = await server.turns.run(end)
    if (!isDelivered) client.isEnding = true
    return replies
  })
}

/** Ends the subscriptions to shard channels that have moved. As in Redis, a client hears of it as if it had sent SUNSUBSCRIBE. */
export function* endMovedSubscriptions(
  clients: Iterable<Client>,
  hasMoved: (channel: string) => boolean,
): Steps<void> {
  for (const client of clients) {
    for (const channel of client.subscriptions.shardChannels.keys()) {
      if (hasMoved(channel))
        for (const reply of yield* remove(client, 'shardChannels', [channel])) client.link.push(reply)
      yield
    }
  }
}

function* thenRegister({ server }: Client, steps: Steps<readonly Reply[]>): Steps<Replies> {
  const replies = yield* steps
  const { shared } = server.local.publisher
  return shared?.hasLeader === true ? shared.whenRegistered(leaderMsMax).then(() => replies) : replies
}

function* add(client: Client, kind: SubscriptionKind, names: readonly string[]): Steps<readonly Reply[]> {
  const { subscriptions, link } = client
  const replies: Reply[] = []
  // The connection may have closed while the request waited.
  if (!link.measure()) return replies
  for (const name of names) {
    const glob = kind === 'patterns' ? Glob.parse(name) : undefined
    if (glob !== undefined && 'error' in glob) return [...replies, glob]
    subscriptions.add(kind, name, glob)
    replies.push({ push: [`${initials[kind]}subscribe`, name, subscriptions.countLike(kind)] })
    // The memory is checked after each name, because a pattern can take a hundred times the memory of its source.
    if (!link.measure()) break
    yield
  }
  return replies
}

function* remove(
  { subscriptions }: Client,
  kind: SubscriptionKind,
  names: readonly string[],
): Steps<readonly Reply[]> {
  const own = subscriptions[kind]
  const type = `${initials[kind]}unsubscribe`
  if (names.length === 0 && own.size === 0) return [{ push: [type, null, subscriptions.countLike(kind)] }]
  return yield* mapInSteps(names.length === 0 ? own.keys() : names, (name) => {
    subscriptions.remove(kind, name)
    return { push: [type, name, subscriptions.countLike(kind)] }
  })
}

export const pubsubSubcommands: Subcommands = {
  CHANNELS: (_, args, engine) => listChannels(engine, 'channels', args),
  SHARDCHANNELS: (_, args, engine) => listChannels(engine, 'shardChannels', args),
  NUMSUB: (_, names, engine) => countSubscribers(engine, 'channels', names),
  SHARDNUMSUB: (_, names, engine) => countSubscribers(engine, 'shardChannels', names),
  *NUMPAT(_client, _args, { publisher }) {
    return [(yield* namesIn(publisher.audience(), 'patterns', undefined)).length]
  },
}

function* listChannels(
  { publisher }: Engine,
  kind: SubscriptionKind,
  args: readonly string[],
): Steps<Replies> {
  const glob = args.length > 1 ? syntaxError : Glob.parse(args[0] ?? '*')
  return ['error' in glob ? glob : yield* namesIn(publisher.audience(), kind, glob)]
}

function* countSubscribers(
  { publisher }: Engine,
  kind: SubscriptionKind,
  names: readonly string[],
): Steps<Replies> {
  const audience = publisher.audience()
  const countOf = (name: string): number =>
    audience.reduce((sum, one) => sum + one.subscriberCount(kind, name), 0)
  const counts: Reply[] = []
  yield* eachInSteps(names, (name) => counts.push(name, countOf(name)))
  return [counts]
}

function* namesIn(
  audience: readonly Channels[],
  kind: SubscriptionKind,
  glob: Glob | undefined,
): Steps<string[]> {
  const seen = new StringSet()
  const found: string[] = []
  for (const channels of audience) {
    yield* eachInSteps(channels.names(kind), (name) => {
      if (seen.has(name) || glob?.matches(name) === false) return
      seen.add(name)
      found.push(name)
    })
  }
  return found
}
