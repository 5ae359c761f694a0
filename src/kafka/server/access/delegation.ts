/**
 * The work that the servers do for a group on behalf of a user: they deliver its webhook, and copy the dead letters of a share
 * group.
 *
 * The user who last wrote a setting that says where the records come from or go to is the owner of that work. The configuration
 * has a note with the owner, and each step needs the permissions that the owner has at that moment. Work that an anonymous client
 * set up while access control was off has no owner. Such a webhook waits for one, because it sends records out of the cluster.
 * Such dead letters go on: they only reach a topic, which has its own permissions, and every job queue has them.
 */
import { type AclClient, type AclOperation, authorize, memberUser } from '../../../cluster/auth/index.ts'
import type { Configuration } from '../../broker/index.ts'
import { deadLetterTopic } from '../../webhook-rules/index.ts'
import type { Failure } from '../requests/index.ts'
import { type ConnectedCaller, clientOf, type KafkaAccess, permissionsAfterWait } from './access.ts'
import { forbidden } from './permissions.ts'

const shareTarget = 'errors.deadletterqueue.topic.name'

type Work = 'webhook' | 'deadLetters'

/** The name of the note with the owner, and the settings that make a client the owner. */
const works: Readonly<Record<Work, { readonly note: string; readonly settings: readonly string[] }>> = {
  webhook: { note: '@webhook.owner', settings: ['webhook.url', 'webhook.topic'] },
  deadLetters: {
    note: '@dead-letters.owner',
    settings: [shareTarget, 'errors.deadletterqueue.copy.record.enable'],
  },
}

interface DelegatedStep {
  readonly work: Work
  readonly operation: AclOperation
  readonly topic: string
}

interface GroupChange {
  readonly group: string
  /** The configuration as it is stored, with the notes about owners. */
  readonly before: Configuration
  /** The new configuration, without notes. */
  readonly after: Configuration
  /** The settings that the request names, also if their values stay the same. */
  readonly written: readonly string[]
}

/** The part of a configuration that clients can change. */
export function withoutOwners(configuration: Configuration): Configuration {
  const notes: readonly string[] = Object.values(works).map(({ note }) => note)
  return Object.fromEntries(Object.entries(configuration).filter(([name]) => !notes.includes(name)))
}

/** The configuration to store, with its owners; or why the client may not make the servers do this. */
export function delegate(call: ConnectedCaller, change: GroupChange): Configuration | Failure {
  const { before, after } = change
  const refused = changeRefusal(call, change)
  if (refused !== undefined) return refused
  const client = clientOf(call)
  const isAnybody = client.user === undefined && call.access?.users.isEnabled !== true
  const stored = { ...after }
  const caller = isAnybody ? undefined : JSON.stringify(client)
  for (const work of Object.values(works)) {
    const owner = isTaken(work, change) ? caller : before[work.note]
    if (owner !== undefined && work.settings.some((name) => name in after)) stored[work.note] = owner
  }
  return stored
}

function isTaken(
  { settings }: { readonly settings: readonly string[] },
  { before, after, written }: GroupChange,
): boolean {
  return settings.some((name) => written.includes(name) || after[name] !== before[name])
}

/** Returns why the client may not make this change. It needs the permissions for what it changes itself, whoever the owner is. */
function changeRefusal(call: ConnectedCaller, change: GroupChange): Failure | undefined {
  const { group, before, after } = change
  const client = { permissions: permissionsAfterWait(call) }
  const isChanged = (name: string): boolean => after[name] !== before[name]
  const { 'webhook.topic': topic, 'webhook.url': url, 'webhook.replay.ends': ends = '' } = after
  const { [shareTarget]: target = '' } = after
  const needs: [AclOperation, string][] = []
  const isWebhookChanged =
    isTaken(works.webhook, change) ||
    Object.keys({ ...before, ...after }).some((name) => name.startsWith('webhook.') && isChanged(name))
  if (topic !== undefined && url !== undefined && isWebhookChanged) needs.push(['read', topic])
  if (ends !== '' && isChanged('webhook.replay.ends')) needs.push(['read', deadLetterTopic(group)])
  if (target !== '' && isTaken(works.deadLetters, change)) needs.push(['write', target])
  return needs.map(([operation, name]) => forbidden(client, operation, 'topic', name)).find(Boolean)
}

/** Why the owner may not have this done now; undefined if it may. */
export function ownerProblem(
  access: KafkaAccess | undefined,
  configuration: Configuration,
  { work, operation, topic }: DelegatedStep,
): string | undefined {
  const note = configuration[works[work].note]
  if (access?.users.isEnabled !== true) return undefined
  if (note === undefined)
    return work === 'webhook' ? 'it has no owner: set webhook.url again, with a login' : undefined
  const owner: AclClient = JSON.parse(note)
  // A program that embeds a node needs no permissions.
  if (owner.user === memberUser) return undefined
  const name = owner.user === undefined ? 'an anonymous client' : `the user ${owner.user}`
  if (owner.user !== undefined && access.users.user(owner.user) === undefined)
    return `its owner, ${name}, was deleted`
  return authorize(access, owner).allows(operation, 'topic', topic)
    ? undefined
    : `its owner, ${name}, has no ${operation} permission for topic "${topic}"`
}

/** The configuration as clients see it. A webhook that its owner may not run has the state `forbidden`. */
export function shownConfiguration(
  access: KafkaAccess | undefined,
  configuration: Configuration,
): Configuration {
  const { 'webhook.topic': topic, 'webhook.state': state = 'running' } = configuration
  if (topic === undefined || state !== 'running') return configuration
  const problem = ownerProblem(access, configuration, { work: 'webhook', operation: 'read', topic })
  return problem === undefined ? configuration : { ...configuration, 'webhook.state': 'forbidden' }
}
