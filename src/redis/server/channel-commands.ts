import { eachInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { Glob } from '../commands/index.ts'
import type { Message } from './channels.ts'
import type { Call, Client } from './client.ts'
import { syntaxError, unknownSubcommand } from './errors.ts'

/**
 * Returns the number of receivers on this node, as a node of Redis Cluster does. A message of a script or dry run waits in
 * the outbox: a subscriber must not hear of a change before it is committed.
 */
export function* publish({ client, outbox }: Call, message: Message): Steps<number> {
  const { peers, channels } = client.server
  if (outbox !== undefined) {
    outbox.push(message)
    return yield* channels.reach(message.channel)
  }
  peers.broadcast(message)
  return yield* channels.publish(message)
}

export function* subscribe(
  { subscriptions, link }: Client,
  names: readonly string[],
  isPattern: boolean,
): Steps<readonly Reply[]> {
  const replies: Reply[] = []
  for (const name of names) {
    const glob = isPattern ? Glob.parse(name) : undefined
    if (glob !== undefined && 'error' in glob) return [...replies, glob]
    subscriptions.add(name, glob)
    replies.push({ push: [isPattern ? 'psubscribe' : 'subscribe', name, subscriptions.count] })
    // A pattern can take a hundred times the memory of its source.
    if (!link.measure()) break
    yield
  }
  return replies
}

/** Without names, it ends all subscriptions. */
export function* unsubscribe(
  { subscriptions }: Client,
  names: readonly string[],
  isPattern: boolean,
): Steps<readonly Reply[]> {
  const own = isPattern ? subscriptions.patterns : subscriptions.channels
  const type = isPattern ? 'punsubscribe' : 'unsubscribe'
  if (names.length === 0 && own.size === 0) return [{ push: [type, null, subscriptions.count] }]
  return yield* mapInSteps(names.length === 0 ? own.keys() : names, (name) => {
    subscriptions.remove(name, isPattern)
    return { push: [type, name, subscriptions.count] }
  })
}

/** PUBSUB. */
export function* describeChannels(
  { server }: Client,
  [action = '', ...names]: readonly string[],
): Steps<Reply> {
  const { channels } = server
  switch (action.toUpperCase()) {
    case 'CHANNELS': {
      const glob = names.length > 1 ? syntaxError : Glob.parse(names[0] ?? '*')
      return 'error' in glob ? glob : yield* channels.names(glob)
    }
    case 'NUMSUB': {
      const counts: Reply[] = []
      yield* eachInSteps(names, (name) => counts.push(name, channels.subscriberCount(name)))
      return counts
    }
    case 'NUMPAT':
      return channels.patternCount
  }
  return unknownSubcommand('pubsub', action)
}
