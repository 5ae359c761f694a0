import { type Steps, someInSteps } from '../../../base/util/index.ts'
import type { Client } from './client.ts'

/**
 * Closes the connections that subscribe or monitor, and have lost the permission in a change of users. Otherwise such a
 * connection would close only at its next message, which the client would miss even if it can log in again.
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
