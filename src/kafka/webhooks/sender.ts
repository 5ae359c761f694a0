import { emptyBytes } from '../../base/util/index.ts'
import {
  addressProblem,
  eventHeaders,
  type Outcome,
  parseIpAddress,
  signedHeaders,
  type Webhook,
  type WebhookEvent,
} from '../webhook-rules/index.ts'
import type { WebhookEnvironment } from './contract.ts'

type SenderEnvironment = Pick<WebhookEnvironment, 'time' | 'endpoints' | 'allowedNetworks' | 'hmac'>

/** Sends an event once. Never rejects. `stop` ends the attempt early. */
export async function sendEvent(
  environment: SenderEnvironment,
  webhook: Webhook,
  event: WebhookEvent,
  stop: AbortSignal,
): Promise<Outcome> {
  const { time, endpoints, hmac } = environment
  const body = event.record.value ?? emptyBytes
  const seconds = Math.floor(time.wallMs() / 1_000)
  const headers = {
    ...eventHeaders(event, webhook.contentType),
    ...signedHeaders(event.id, seconds, body, webhook.keys, hmac),
  }
  const ended = Promise.withResolvers<Outcome>()
  const controller = new AbortController()
  const end = (problem: string): void => {
    ended.resolve({ problem })
    controller.abort()
  }
  const stopNow = (): void => end('the attempt was stopped')
  const timer = time.startTimer(webhook.timeoutMs, () => end(`no answer within ${webhook.timeoutMs} ms`))
  stop.addEventListener('abort', stopNow)
  try {
    const { signal } = controller
    const addresses = (): Promise<readonly string[]> => checkedAddresses(environment, webhook.url)
    const posted = endpoints.post({ url: webhook.url, headers, body, signal, addresses })
    return await Promise.race([ended.promise, posted])
  } catch (error) {
    return { problem: error instanceof Error ? error.message : String(error) }
  } finally {
    timer.cancel()
    stop.removeEventListener('abort', stopNow)
  }
}

/** The addresses of the host that a webhook may reach. Throws an error that says why there are none. */
export async function checkedAddresses(
  { endpoints, allowedNetworks }: Pick<WebhookEnvironment, 'endpoints' | 'allowedNetworks'>,
  url: string,
): Promise<readonly string[]> {
  const accepted = await acceptedAddresses(
    hostOf(url),
    (name) => endpoints.resolve(name),
    (address) => addressProblem(address, allowedNetworks),
  )
  if ('problem' in accepted) throw new Error(accepted.problem)
  return accepted
}

/** The addresses of a name or an IP address that have no problem, or why there are none. It rejects if `resolve` does. */
export async function acceptedAddresses(
  host: string,
  resolve: (name: string) => Promise<readonly string[]>,
  problemOf: (address: string) => string | undefined,
): Promise<readonly string[] | { readonly problem: string }> {
  const addresses = parseIpAddress(host) === undefined ? await resolve(host) : [host]
  const problems = addresses.map(problemOf)
  const accepted = addresses.filter((_, i) => problems[i] === undefined)
  return accepted.length > 0 ? accepted : { problem: problems[0] ?? `${host} has no address` }
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}
