import { urlProblem } from './endpoint-guard.ts'
import type { RetrySettings } from './retry-rules.ts'
import { keysFromSecrets } from './signature.ts'

/** Only a running webhook delivers. It is gone after its endpoint has responded with 410. */
export const webhookStates = ['running', 'paused', 'gone'] as const
export type WebhookState = (typeof webhookStates)[number]

export interface Webhook {
  /** The name of its consumer group. */
  readonly name: string
  readonly topic: string
  readonly url: string
  /** The signing keys. Events have a signature for each. */
  readonly keys: readonly Uint8Array[]
  readonly state: WebhookState
  readonly contentType: string
  readonly timeoutMs: number
  /** The most requests in flight for each partition. With more than one, only events with the same key keep their order. */
  readonly requests: number
  readonly retry: RetrySettings
  /** For each partition of the dead-letter topic, the offset before which dead letters are delivered again. */
  readonly replayEnds: readonly number[]
}

/**
 * The webhook in the configuration of a consumer group. `settingOf` returns the value of a setting, or its default. Undefined:
 * the group is no webhook, or not yet a complete one.
 */
export function readWebhook(
  name: string,
  settingOf: (name: string) => string | undefined,
): Webhook | undefined {
  const text = (setting: string): string => settingOf(`webhook.${setting}`) ?? ''
  const [topic, url] = [text('topic'), text('url')]
  const keys = keysFromSecrets(text('secret'))
  if (topic === '' || urlProblem(url) !== undefined || keys === undefined) return undefined
  return {
    name,
    topic,
    url,
    keys,
    state: webhookStates.find((state) => state === text('state')) ?? 'running',
    contentType: text('content.type'),
    timeoutMs: Number(text('timeout.ms')),
    requests: Number(text('requests')),
    retry: {
      attemptsMax: Number(text('attempts')),
      backoffMs: Number(text('retry.backoff.ms')),
      backoffMsMax: Number(text('retry.backoff.max.ms')),
    },
    replayEnds: replayEndsFrom(text('replay.ends')) ?? [],
  }
}

/** The offsets in a list with commas between them. Undefined if it is no such list. */
export function replayEndsFrom(text: string): readonly number[] | undefined {
  if (text === '') return []
  return /^\d{1,15}(?:,\d{1,15})*$/.test(text) ? text.split(',').map(Number) : undefined
}

/** The name of a webhook becomes part of a topic's name, and topics allow shorter names and fewer characters than groups. */
const nameLengthMax = 200

/** Why no webhook can have this name. */
export function webhookNameProblem(name: string): string | undefined {
  if (/^[\w.-]+$/.test(name) && !/^\.+$/.test(name) && name.length <= nameLengthMax) return undefined
  return `"${name}" must have 1 to ${nameLengthMax} of the characters a-z, A-Z, 0-9, ".", "_" and "-"`
}

/** The topic with the events that a webhook could not deliver. The group that delivers them again has the same name. */
export function deadLetterTopic(webhook: string): string {
  return `${webhook}.dead-letters`
}

/** Returns the webhook whose replays would use this consumer group. The group has the name of the topic with the dead letters. */
export function webhookOfReplay(group: string): string {
  return group.replace(/\.dead-letters$/, '')
}
