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
  const host = hostOf(url)
  const addresses = parseIpAddress(host) === undefined ? await endpoints.resolve(host) : [host]
  const problems = addresses.map((address) => addressProblem(address, allowedNetworks))
  const accepted = addresses.filter((_, i) => problems[i] === undefined)
  if (accepted.length === 0) throw new Error(problems[0] ?? `${host} has no address`)
  return accepted
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}
