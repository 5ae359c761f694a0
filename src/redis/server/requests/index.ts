/**
 * redis/server/requests: a request, the interface of the stores that run it, and what holds for all requests.
 *
 * Files in reading order: `command-table` with `command-entries`, `request`, `store`, `channels`, `turns`, `time-left`,
 * `sharding` (the rules for keys of the sharded database), `errors`, `counts`.
 */
export {
  Channels,
  type Message,
  type Subscriber,
  type SubscriptionKind,
  Subscriptions,
  subscriptionKinds,
} from './channels.ts'
export {
  allFlagsOf,
  categoriesOfName,
  childrenOf,
  commands,
  type Entry,
  entries,
  namesIn,
} from './command-entries.ts'
export { type CommandInfo, lookUpCommand } from './command-table.ts'
export { createCounts, KeyCount, type RedisCounts } from './counts.ts'
export { holdsTooMuch, noLogin, notAllowed, syntaxError, unknownSubcommand } from './errors.ts'
export { argumentBytes, commonSlot, Request } from './request.ts'
export { crossSlot, refusalAtNode, refusalInScript, type Sharding, spansShards } from './sharding.ts'
export {
  type Backend,
  type Batch,
  batchOf,
  type ConsistentBackend,
  type ConsistentStore,
  type Database,
  type Done,
  errorReplies,
  executeOn,
  inList,
  isError,
  isReady,
  ok,
  type Peers,
  type Replies,
  type ReplyForm,
  type Route,
  replyBytesMax,
  type SideSession,
  type SlotKeys,
  type Storage,
  type Store,
  type Work,
  watchBroken,
} from './store.ts'
export { withTimeLeft } from './time-left.ts'
export { quickPerClockRead, Turns } from './turns.ts'
