import { mapInSteps } from '../../../base/util/index.ts'
import type { Strings } from '../../admin-state/index.ts'
import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import { type Client, describeClient, type ServerState } from '../clients/index.ts'
import { ok, syntaxError, type Work } from '../requests/index.ts'
import { inUnicode, userNames } from './acl-command.ts'
import { everywhere, type NodeRequest, sumOf } from './everywhere.ts'
import type { Subcommands } from './subcommands.ts'
import { trackingSubcommands } from './tracking-commands.ts'

type Filter = (client: Client) => boolean
type Refusal = { readonly error: string }

/** An error message shows at most this many bytes of an argument. */
const shownSizeMax = 128
/** The most filters of CLIENT KILL. The limit bounds its cost: each filter is applied to each client. */
const filterCountMax = 64
const unblocked: Reply = { error: 'UNBLOCKED client unblocked via CLIENT UNBLOCK' }

export const clientNameError: Reply = {
  error: 'ERR Client names cannot contain spaces, newlines or special characters.',
}

const listClients: NodeRequest = {
  name: 'list-clients',
  *run(server, args) {
    const filter = readListFilter(args)
    return 'error' in filter ? [] : yield* mapInSteps([...server.clients].filter(filter), describeClient)
  },
}

/** The first argument is the id of the client that asks. If it kills itself, it still gets the reply. */
const killClients: NodeRequest = {
  name: 'kill-clients',
  run: (server, [asking, ...args]) => {
    const filter = readKillFilter(server, Number(asking), args)
    const killed = 'error' in filter ? [] : [...server.clients].filter(filter)
    for (const client of killed) {
      if (client.link.id === Number(asking)) client.isEnding = true
      else client.link.close()
    }
    return [`${killed.length}`]
  },
}

const pauseClients: NodeRequest = {
  name: 'pause-clients',
  run: ({ admin }, [mode, durationMs]) => {
    if (mode === 'write' || mode === 'all') admin.pause.begin(mode, Number(durationMs) || 0)
    else admin.pause.end()
    return []
  },
}

const unblockClient: NodeRequest = {
  name: 'unblock-client',
  run: (server, [id, how]) => [
    `${Number(server.unblock(Number(id), how === 'error' ? unblocked : undefined))}`,
  ],
}

export const clientRequests: readonly NodeRequest[] = [listClients, killClients, pauseClients, unblockClient]

export const clientSubcommands: Subcommands = {
  ...trackingSubcommands,
  ID: ({ link }) => [link.id],
  GETNAME: ({ name }) => [name === '' ? null : name],
  SETNAME: (client, [name = '']) => {
    if (!isClientName(name)) return [clientNameError]
    client.name = name
    return [ok]
  },
  SETINFO: ({ library }, [field = '', value = '']) => {
    if (!/^lib-(name|ver)$/i.test(field))
      return [{ error: `ERR Unrecognized option '${field.slice(0, shownSizeMax)}'` }]
    if (!isClientName(value))
      return [{ error: `ERR ${field} cannot contain spaces, newlines or special characters.` }]
    library[/^lib-name$/i.test(field) ? 'name' : 'version'] = value
    return [ok]
  },
  INFO: (client) => [{ verbatim: describeClient(client) }],
  LIST: (client, args) => {
    const filter = readListFilter(args)
    if ('error' in filter) return [filter]
    return everywhere(client, listClients, args, (lines) => ({ verbatim: lines.flat().join('') }))
  },
  KILL: kill,
  PAUSE: pause,
  UNPAUSE: (client) => everywhere(client, pauseClients, [], () => ok),
  UNBLOCK: unblock,
  REPLY: ({ status }, [mode = '']) => {
    if (/^on$/i.test(mode)) status.mutedCount = 0
    else if (/^off$/i.test(mode)) status.mutedCount = Number.POSITIVE_INFINITY
    // Two replies are muted: that of this command, and the next one.
    else if (/^skip$/i.test(mode)) status.mutedCount = Math.max(status.mutedCount, 2)
    else return [syntaxError]
    return [ok]
  },
  'NO-EVICT': ({ status }, [mode = '']) => {
    if (!/^(on|off)$/i.test(mode)) return [syntaxError]
    status.isNoEvict = /^on$/i.test(mode)
    return [ok]
  },
  'NO-TOUCH': ({ status }, [mode = '']) => {
    if (!/^(on|off)$/i.test(mode)) return [syntaxError]
    status.isNoTouch = /^on$/i.test(mode)
    return [ok]
  },
}

export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name)
}

/** Parses the filter of CLIENT LIST: all clients, those of a `TYPE`, or those with an `ID`. */
function readListFilter([name, ...values]: Strings): Filter | Refusal {
  if (name === undefined) return () => true
  if (/^type$/i.test(name) && values.length === 1) return readType(values[0] ?? '')
  if (!/^id$/i.test(name) || values.length === 0) return syntaxError
  const ids = new Set(values.map(parseIndex))
  return ids.has(undefined) ? { error: 'ERR Invalid client ID' } : ({ link }) => ids.has(link.id)
}

function readType(text: string): Filter | Refusal {
  if (!/^(normal|pubsub|master|replica|slave)$/i.test(text))
    return { error: `ERR Unknown client type '${text.slice(0, shownSizeMax)}'` }
  return ({ subscriptions }) => text.toLowerCase() === (subscriptions.count > 0 ? 'pubsub' : 'normal')
}

/** CLIENT KILL. With only an address, the reply is OK, or an error if there is no such client. With filters, it is a count. */
function kill(client: Client, given: Strings): Work {
  const { server, link, login } = client
  const args = given.length === 1 ? ['ADDR', ...given, 'SKIPME', 'no'] : given
  const filter = readKillFilter(server, link.id, args)
  if ('error' in filter) return [filter]
  const user = args.find((_, at) => at % 2 === 1 && /^user$/i.test(args[at - 1] ?? ''))
  if (user !== undefined && !userNames(login.access).includes(inUnicode(user)))
    return [{ error: `ERR No such user '${user.slice(0, shownSizeMax)}'` }]
  return everywhere(client, killClients, [`${link.id}`, ...args], (counts) => {
    if (given.length > 1) return sumOf(counts)
    return sumOf(counts) > 0 ? ok : { error: 'ERR No such client' }
  })
}

function readKillFilter(server: ServerState, askingId: number, args: Strings): Filter | Refusal {
  if (args.length % 2 === 1 || args.length > 2 * filterCountMax) return syntaxError
  const filters: Filter[] = []
  let isSelfSpared = true
  for (let at = 0; at < args.length; at += 2) {
    const [name = '', value = ''] = args.slice(at, at + 2)
    if (/^skipme$/i.test(name) && /^(yes|no)$/i.test(value)) isSelfSpared = /^yes$/i.test(value)
    else {
      const filter = readFilter(server, name, value)
      if ('error' in filter) return filter
      filters.push(filter)
    }
  }
  return (client) =>
    !(isSelfSpared && client.link.id === askingId) && filters.every((filter) => filter(client))
}

function readFilter(server: ServerState, name: string, value: string): Filter | Refusal {
  const number = parseIndex(value) ?? 0
  switch (name.slice(0, shownSizeMax).toUpperCase()) {
    case 'ID':
      return number > 0
        ? ({ link }) => link.id === number
        : { error: 'ERR client-id should be greater than 0' }
    case 'MAXAGE':
      if (parseIndex(value) === undefined) return { error: 'ERR maxage is not an integer or out of range' }
      if (number <= 0) return { error: 'ERR maxage should be greater than 0' }
      return ({ connectedMs }) => server.nowMs() - connectedMs >= number * 1_000
    case 'TYPE':
      return readType(value)
    case 'ADDR':
      return ({ link }) => link.remote === value
    case 'LADDR':
      return ({ link }) => link.describe?.().local === value
    case 'USER':
      return ({ login }) => login.shownUser === value
  }
  return syntaxError
}

function pause(client: Client, [duration = '', mode = 'all', ...rest]: Strings): Work {
  const durationMs = parseIndex(duration)
  if (rest.length > 0) return [syntaxError]
  if (!/^(write|all)$/i.test(mode)) return [{ error: 'ERR CLIENT PAUSE mode must be WRITE or ALL' }]
  if (durationMs === undefined) return [{ error: 'ERR timeout is not an integer or out of range' }]
  if (durationMs < 0) return [{ error: 'ERR timeout is negative' }]
  return everywhere(client, pauseClients, [mode.toLowerCase(), duration], () => ok)
}

function unblock(client: Client, [id = '', how = 'timeout', ...rest]: Strings): Work {
  if (rest.length > 0) return [syntaxError]
  if (!/^(timeout|error)$/i.test(how))
    return [{ error: 'ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR' }]
  if (parseIndex(id) === undefined) return [{ error: 'ERR value is not an integer or out of range' }]
  return everywhere(client, unblockClient, [id, how.toLowerCase()], (counts) => Math.min(sumOf(counts), 1))
}
