import type { Client } from './client.ts'

/**
 * Closes the connection when the token of its login expires, if it then subscribes or monitors. Otherwise it would close only at
 * its next message, which the client would miss. Any other client may still send AUTH with a new token.
 */
export function closeListenerAtExpiry(client: Client): void {
  const { login, status, subscriptions, server, link } = client
  if (client.hasLeft) return
  const before = status.tokenWatch
  before?.cancel()
  const watch = login.watchToken(server.admin.options.time, () => {
    const isListening = subscriptions.count > 0 || status.monitor !== undefined
    if (isListening && login.hasExpired) link.close()
  })
  if (watch === undefined) return
  status.tokenWatch = watch
  if (before === undefined) client.gone.addEventListener('abort', () => status.tokenWatch?.cancel())
}
