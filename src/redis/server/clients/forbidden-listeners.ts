import { type Steps, someInSteps } from '../../../base/util/index.ts'
import type { Client } from './client.ts'

/**
 * After a change of users: closes the connections that subscribe to a channel or monitor, and may no longer. They would otherwise
 * close in place of their next message, which the client would miss although it can log in again.
 */
export function* closeForbiddenListeners(clients: Iterable<Client>): Steps<void> {
  for (const client of clients) {
    if (yield* hasForbiddenFeed(client)) client.link.close()
    yield
  }
}

function* hasForbiddenFeed(client: Client): Steps<boolean> {
  const { status, login, subscriptions } = client
  if (status.monitor !== undefined && !login.mayAdminister('monitor')) return true
  if (subscriptions.count === 0) return false
  for (const names of [subscriptions.channels, subscriptions.shardChannels])
    if (yield* someInSteps(names.keys(), (name) => !client.mayHear('SUBSCRIBE', name))) return true
  return yield* someInSteps(subscriptions.patterns.keys(), (name) => !client.mayHear('PSUBSCRIBE', name))
}
