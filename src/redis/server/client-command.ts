import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import { notAllowed, syntaxError, unknownSubcommand } from './errors.ts'
import { ok } from './store.ts'

/** CLIENT LIST truncates longer names. */
const shownSizeMax = 1_024

export const clientNameError: Reply = {
  error: 'ERR Client names cannot contain spaces, newlines or special characters.',
}

export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name)
}

export function* clientCommand(
  client: Client,
  [action = '', ...args]: readonly string[],
): Steps<readonly Reply[]> {
  const [first, second] = args
  switch (action.toUpperCase()) {
    case 'ID':
      return [client.link.id]
    case 'GETNAME':
      return [client.name === '' ? null : client.name]
    case 'SETNAME':
      if (first === undefined) break
      if (!isClientName(first)) return [clientNameError]
      client.name = first
      return [ok]
    case 'SETINFO':
      if (second === undefined || !/^lib-(name|ver)$/i.test(first ?? '')) break
      if (/^lib-name$/i.test(first ?? '')) client.library.name = second
      else client.library.version = second
      return [ok]
    case 'INFO':
      return [{ verbatim: describeClient(client) }]
    case 'LIST':
      if (!client.login.isAdministrator) return [notAllowed('client|list')]
      return [yield* list(client, args)]
    case 'KILL':
      if (!client.login.isAdministrator) return [notAllowed('client|kill')]
      return [yield* kill(client, args)]
    case 'NO-EVICT':
    case 'NO-TOUCH':
      return [ok]
  }
  return [unknownSubcommand('client', action)]
}

/** All clients, or those of a `TYPE`, or those with an `ID`. */
function* list({ server }: Client, [filter, ...values]: readonly string[]): Steps<Reply> {
  let isWanted = (_: Client): boolean => true
  if (/^type$/i.test(filter ?? '') && values.length === 1) {
    const type = (values[0] as string).toLowerCase()
    if (!/^(normal|pubsub|master|replica|slave)$/.test(type))
      return { error: `ERR Unknown client type '${values[0]}'` }
    isWanted = ({ subscriptions }) => type === (subscriptions.count > 0 ? 'pubsub' : 'normal')
  } else if (/^id$/i.test(filter ?? '') && values.length > 0) {
    const ids = new Set(values.map(Number))
    isWanted = (one) => ids.has(one.link.id)
  } else if (filter !== undefined) return syntaxError
  let verbatim = ''
  yield* eachInSteps([...server.clients].filter(isWanted), (one) => {
    verbatim += describeClient(one)
  })
  return { verbatim }
}

/** With an address alone, the client must exist. With filters, the reply is the number of clients. */
function* kill(client: Client, args: readonly string[]): Steps<Reply> {
  const { clients } = client.server
  const [first = ''] = args
  if (args.length === 1) {
    const found = [...clients].find(({ link }) => link.remote === first)
    if (found === undefined) return { error: 'ERR No such client' }
    end(found, client)
    return ok
  }
  if (args.length === 0 || args.length % 2 === 1) return syntaxError
  let found = [...clients]
  let isSelfSpared = true
  for (let i = 0; i < args.length; i += 2) {
    const [filter = '', value = ''] = args.slice(i, i + 2)
    yield
    if (/^id$/i.test(filter)) found = found.filter(({ link }) => `${link.id}` === value)
    else if (/^addr$/i.test(filter)) found = found.filter(({ link }) => link.remote === value)
    else if (/^user$/i.test(filter)) found = found.filter(({ login }) => login.shownUser === value)
    else if (/^skipme$/i.test(filter) && /^(yes|no)$/i.test(value)) isSelfSpared = /^yes$/i.test(value)
    else return syntaxError
  }
  const ended = found.filter((each) => each !== client || !isSelfSpared)
  for (const each of ended) end(each, client)
  return ended.length
}

/** A client that kills itself still gets the reply. */
function end(ended: Client, asking: Client): void {
  if (ended === asking) ended.isEnding = true
  else ended.link.close()
}

function describeClient(client: Client): string {
  const { link, server, login, lastCommand } = client
  const command =
    lastCommand === undefined || lastCommand.kind === 'unknown' ? 'NULL' : lastCommand.name.toLowerCase()
  const { channels, patterns } = client.subscriptions
  const age = Math.floor((server.nowMs() - client.connectedMs) / 1_000)
  const fields = [
    `id=${link.id} addr=${link.remote} name=${shown(client.name)} age=${age} db=0`,
    `sub=${channels.size} psub=${patterns.size} cmd=${command} user=${shown(login.shownUser)}`,
    `lib-name=${shown(client.library.name)} lib-ver=${shown(client.library.version)} resp=${client.version}`,
  ]
  return `${fields.join(' ')}\n`
}

/** Escapes a name, which must not look like another field or line, or control a terminal. */
function shown(text: string): string {
  const escaped = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
  return text.slice(0, shownSizeMax).replace(/[^!-~]/g, escaped)
}
