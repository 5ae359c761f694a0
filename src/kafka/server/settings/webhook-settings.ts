import { replayEndsFrom, secretsProblem, urlProblem, webhookStates } from '../../webhook-rules/index.ts'
import type { GroupSetting } from './setting-kinds.ts'
import { int, type SettingKind, word } from './setting-kinds.ts'

const string: SettingKind = { type: 'string' }

/** The settings that make a consumer group a webhook. */
export const webhookSettings: readonly (readonly [string, GroupSetting])[] = [
  row('attempts', int(1, 1_000), '12', 'An event is a dead letter after this many failed attempts.'),
  row('content.type', string, 'application/json', 'Header of the requests.', (value) =>
    /^[\x20-\x7e]+$/.test(value) ? undefined : 'it must be the text of a header',
  ),
  row('replay.ends', string, '', 'Dead letters before these offsets are delivered again.', (value) =>
    replayEndsFrom(value) === undefined ? 'it must have an offset for each partition' : undefined,
  ),
  row(
    'requests',
    int(1, 16),
    '1',
    'In flight for each partition. Above 1, only equal keys keep their order.',
  ),
  row('retry.backoff.max.ms', int(1, 86_400_000), '3600000', 'Longest time between two attempts.'),
  row(
    'retry.backoff.ms',
    int(1, 3_600_000),
    '1000',
    'Time before the second attempt. It doubles after each.',
  ),
  row('secret', string, undefined, 'Events have a signature with this secret.', secretsProblem),
  row('state', word(...webhookStates), 'running', 'gone: the endpoint has answered with 410.'),
  row('timeout.ms', int(1, 60_000), '10000', 'An endpoint that takes longer to answer has failed.'),
  row('topic', string, undefined, 'The records of this topic are delivered.'),
  row('url', string, undefined, 'The endpoint that gets the events.', urlProblem),
]

function row(
  name: string,
  kind: SettingKind,
  defaultValue: string | undefined,
  documentation: string,
  problemOf: (value: string) => string | undefined = () => undefined,
): readonly [string, GroupSetting] {
  const check = (value: string): string | undefined => {
    const problem = problemOf(value)
    return problem && `webhook.${name}: ${problem}`
  }
  return [`webhook.${name}`, { kind, defaultValue, check, isSensitive: name === 'secret', documentation }]
}
