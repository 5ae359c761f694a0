import { literalPrefixOf } from '../../acl/index.ts'
import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import type { Client, Tracker, TrackingOptions } from '../clients/index.ts'
import { ok, Request, syntaxError } from '../requests/index.ts'
import type { Subcommands } from './subcommands.ts'

/** The limits for the prefixes of a client. They bound the cost of comparing all prefixes with each other. */
const [prefixCountMax, prefixSizeMax] = [1_024, 1_024]
const flagNames = ['bcast', 'optin', 'optout', 'noloop'] as const
const otherMode = 'before disabling tracking for this client, and then re-enabling it with a different mode.'
const tooManyPrefixes = `A member follows at most ${prefixCountMax} prefixes of at most ${prefixSizeMax} bytes`

/** The subcommands of CLIENT for client-side caching. */
export const trackingSubcommands: Subcommands = {
  TRACKING: (client, [state = '', ...options]) => [switchTracking(client, state, options)],
  CACHING: (client, [choice = '']) => [chooseCaching(client.server.tracking.of(client), choice)],
  GETREDIR: (client) => [client.server.tracking.of(client)?.options.redirect ?? -1],
  TRACKINGINFO: (client) => [describe(client.server.tracking.of(client))],
}

function switchTracking(client: Client, state: string, args: readonly string[]): Reply {
  const { tracking } = client.server
  const options = readOptions(args)
  if ('error' in options) return options
  const target = [...client.server.clients].find(({ link }) => link.id === options.redirect)
  if (options.redirect !== 0 && target === undefined)
    return { error: 'ERR The client ID you want redirect to does not exist' }
  if (/^off$/i.test(state)) {
    tracking.end(client)
    return ok
  }
  if (!/^on$/i.test(state)) return syntaxError
  const before = tracking.of(client)?.options
  const problem = contradictionIn(options, before) ?? overlapIn(options.prefixes, before?.prefixes ?? [])
  if (problem !== undefined) return { error: `ERR ${problem}` }
  const added = options.flags.has('bcast') && options.prefixes.length === 0 ? [''] : options.prefixes
  const prefixes = [...new Set([...(before?.prefixes ?? []), ...added])]
  const refusal = refusalOf(client, target, added)
  if (refusal !== undefined) return refusal
  return tracking.begin(client, target, { ...options, prefixes }) ? ok : { error: `ERR ${tooManyPrefixes}` }
}

function readOptions(args: readonly string[]): TrackingOptions | { readonly error: string } {
  if (args.length > 2 * prefixCountMax + 8) return { error: `ERR ${tooManyPrefixes}` }
  const options = { redirect: 0, flags: new Set<(typeof flagNames)[number]>(), prefixes: [] as string[] }
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toLowerCase()
    const flag = flagNames.find((name) => name === option)
    const value = flag === undefined ? args[++at] : ''
    if (flag !== undefined) options.flags.add(flag)
    else if (value === undefined || (option !== 'prefix' && option !== 'redirect')) return syntaxError
    else if (option === 'prefix') options.prefixes.push(value)
    else if (options.redirect !== 0)
      return { error: 'ERR A client can only redirect to a single other client' }
    else {
      const id = parseIndex(value)
      if (id === undefined) return { error: 'ERR value is not an integer or out of range' }
      // In the options, 0 means no redirection. So the id 0 becomes -1, which no client has either, and is refused.
      options.redirect = id === 0 ? -1 : id
    }
  }
  return options
}

function contradictionIn(
  { flags, prefixes }: TrackingOptions,
  before: TrackingOptions | undefined,
): string | undefined {
  const [isBroadcast, isOptIn, isOptOut] = [flags.has('bcast'), flags.has('optin'), flags.has('optout')]
  if (!isBroadcast && prefixes.length > 0) return 'PREFIX option requires BCAST mode to be enabled'
  if (before !== undefined && before.flags.has('bcast') !== isBroadcast)
    return `You can't switch BCAST mode on/off ${otherMode}`
  if (isBroadcast && (isOptIn || isOptOut)) return 'OPTIN and OPTOUT are not compatible with BCAST'
  if (isOptIn && isOptOut) return "You can't specify both OPTIN mode and OPTOUT mode"
  if ((isOptIn && before?.flags.has('optout')) || (isOptOut && before?.flags.has('optin')))
    return `You can't switch OPTIN/OPTOUT mode ${otherMode}`
  return prefixes.some(({ length }) => length > prefixSizeMax) ? tooManyPrefixes : undefined
}

function overlapIn(added: readonly string[], existing: readonly string[]): string | undefined {
  for (const [at, prefix] of added.entries()) {
    const overlaps = (other: string): boolean => prefix.startsWith(other) || other.startsWith(prefix)
    const old = existing.find(overlaps)
    const other = old ?? added.slice(at + 1).find(overlaps)
    if (other === undefined) continue
    const which = old === undefined ? 'another provided' : 'an existing'
    return `Prefix '${prefix}' overlaps with ${which} prefix '${other}'. Prefixes for a single client must not overlap.`
  }
  return undefined
}

/**
 * Returns the error if the client may not track like this. A broadcast shows the names of keys, and a redirection writes to the
 * connection of another client, so both need permissions.
 */
function refusalOf(
  client: Client,
  target: Client | undefined,
  prefixes: readonly string[],
): Reply | undefined {
  const { login } = client
  if (target !== undefined && target.login.user !== login.user && !login.isAdministrator)
    return { error: 'NOPERM this user has no permissions to redirect to the client of another user' }
  if (prefixes.length > 0 && !client.mode.hasAllKeys())
    return { error: 'ERR BCAST needs a member that has a replica of all keys of the database' }
  for (const prefix of prefixes) {
    const refusal = login.refusalOf(Request.derived(['KEYS', `${literalPrefixOf(prefix)}*`]))
    if (refusal !== undefined) return refusal
  }
  return undefined
}

function chooseCaching(tracker: Tracker | undefined, choice: string): Reply {
  if (tracker === undefined)
    return {
      error:
        'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
    }
  if (!/^(yes|no)$/i.test(choice)) return syntaxError
  const mode = /^yes$/i.test(choice) ? 'optin' : 'optout'
  if (!tracker.options.flags.has(mode))
    return {
      error: `ERR CLIENT CACHING ${choice.toUpperCase()} is only valid when tracking is enabled in ${mode.toUpperCase()} mode.`,
    }
  tracker.hasChosen = true
  return ok
}

function describe(tracker: Tracker | undefined): Reply {
  const flags = [tracker === undefined ? 'off' : 'on']
  for (const flag of flagNames) {
    if (tracker?.options.flags.has(flag) !== true) continue
    flags.push(flag)
    if (tracker.hasChosen && flag.startsWith('opt'))
      flags.push(flag === 'optin' ? 'caching-yes' : 'caching-no')
  }
  if (tracker?.isRedirectBroken) flags.push('broken_redirect')
  const { redirect = -1, prefixes = [] } = tracker?.options ?? {}
  return { map: ['flags', { set: flags }, 'redirect', redirect, 'prefixes', prefixes.toSorted()] }
}
