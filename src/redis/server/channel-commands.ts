import { eachInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { Glob } from '../commands/index.ts'
import { type ConnectionCommand, syntaxError, unknownSubcommand } from './command.ts'
import { inList } from './contract.ts'
import type { Session } from './session.ts'

export const channelCommands: readonly (readonly [string, ConnectionCommand])[] = [
  ['SUBSCRIBE', { arity: -2, run: (session, names) => subscribe(session, names, false) }],
  ['PSUBSCRIBE', { arity: -2, run: (session, names) => subscribe(session, names, true) }],
  ['UNSUBSCRIBE', { arity: -1, run: (session, names) => unsubscribe(session, names, false) }],
  ['PUNSUBSCRIBE', { arity: -1, run: (session, names) => unsubscribe(session, names, true) }],
  [
    'PUBLISH',
    { arity: 3, run: (session, [channel = '', text = '']) => inList(session.publish({ channel, text })) },
  ],
  ['PUBSUB', { arity: -2, run: (session, args) => inList(describe(session, args)) }],
]

function* subscribe(session: Session, names: readonly string[], isPattern: boolean): Steps<readonly Reply[]> {
  const { subscriptions } = session
  const replies: Reply[] = []
  for (const name of names) {
    const glob = isPattern ? Glob.parse(name) : undefined
    if (glob !== undefined && 'error' in glob) return [...replies, glob]
    subscriptions.add(name, glob)
    replies.push({ push: [isPattern ? 'psubscribe' : 'subscribe', name, subscriptions.count] })
    // A pattern can take a hundred times the memory of its text.
    if (!session.options.measure()) break
    yield
  }
  return replies
}

/** Without names: from all. */
function* unsubscribe(
  { subscriptions }: Session,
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

function* describe({ options }: Session, [action = '', ...names]: readonly string[]): Steps<Reply> {
  const { channels } = options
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
