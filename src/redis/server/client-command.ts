import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { notAllowed, ok, syntaxError, unknownSubcommand } from './command.ts'
import type { Session } from './session.ts'

/** Of a name in CLIENT LIST. */
const shownSizeMax = 1_024

export const clientNameError: Reply = {
  error: 'ERR Client names cannot contain spaces, newlines or special characters.',
}

export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name)
}

export function* client(
  session: Session,
  [action = '', ...args]: readonly string[],
): Steps<readonly Reply[]> {
  const [first, second] = args
  switch (action.toUpperCase()) {
    case 'ID':
      return [session.options.id]
    case 'GETNAME':
      return [session.name === '' ? null : session.name]
    case 'SETNAME':
      if (first === undefined) break
      if (!isClientName(first)) return [clientNameError]
      session.name = first
      return [ok]
    case 'SETINFO':
      if (second === undefined || !/^lib-(name|ver)$/i.test(first ?? '')) break
      if (/^lib-name$/i.test(first ?? '')) session.library.name = second
      else session.library.version = second
      return [ok]
    case 'INFO':
      return [{ verbatim: describeClient(session) }]
    case 'LIST':
      if (!session.options.login.isAdministrator) return [notAllowed('client|list')]
      return [yield* list(session, args)]
    case 'KILL':
      if (!session.options.login.isAdministrator) return [notAllowed('client|kill')]
      return [yield* kill(session, args)]
    case 'NO-EVICT':
    case 'NO-TOUCH':
      return [ok]
  }
  return [unknownSubcommand('client', action)]
}

/** All clients, or those of a `TYPE`, or those with an `ID`. */
function* list({ options }: Session, [filter, ...values]: readonly string[]): Steps<Reply> {
  let isWanted = (_: Session): boolean => true
  if (/^type$/i.test(filter ?? '') && values.length === 1) {
    const type = (values[0] as string).toLowerCase()
    if (!/^(normal|pubsub|master|replica|slave)$/.test(type))
      return { error: `ERR Unknown client type '${values[0]}'` }
    isWanted = ({ subscriptions }) => type === (subscriptions.count > 0 ? 'pubsub' : 'normal')
  } else if (/^id$/i.test(filter ?? '') && values.length > 0) {
    const ids = new Set(values.map(Number))
    isWanted = (one) => ids.has(one.options.id)
  } else if (filter !== undefined) return syntaxError
  let verbatim = ''
  yield* eachInSteps([...options.sessions].filter(isWanted), (one) => {
    verbatim += describeClient(one)
  })
  return { verbatim }
}

/** With an address alone, the client must exist. With filters, the answer is the number of clients. */
function* kill(session: Session, args: readonly string[]): Steps<Reply> {
  const { sessions } = session.options
  const [first = ''] = args
  if (args.length === 1) {
    const found = [...sessions].find(({ options }) => options.remote === first)
    if (found === undefined) return { error: 'ERR No such client' }
    end(found, session)
    return ok
  }
  if (args.length === 0 || args.length % 2 === 1) return syntaxError
  let found = [...sessions]
  let isSelfSpared = true
  for (let i = 0; i < args.length; i += 2) {
    const [filter = '', value = ''] = args.slice(i, i + 2)
    yield
    if (/^id$/i.test(filter)) found = found.filter(({ options }) => `${options.id}` === value)
    else if (/^addr$/i.test(filter)) found = found.filter(({ options }) => options.remote === value)
    else if (/^user$/i.test(filter)) found = found.filter(({ options }) => options.login.shownUser === value)
    else if (/^skipme$/i.test(filter) && /^(yes|no)$/i.test(value)) isSelfSpared = /^yes$/i.test(value)
    else return syntaxError
  }
  const ended = found.filter((each) => each !== session || !isSelfSpared)
  for (const each of ended) end(each, session)
  return ended.length
}

/** Who ends itself still gets the answer. */
function end(ended: Session, asking: Session): void {
  if (ended === asking) ended.isEnding = true
  else ended.options.close()
}

function describeClient(session: Session): string {
  const { id, remote, nowMs, login } = session.options
  const { channels, patterns } = session.subscriptions
  const age = Math.floor((nowMs() - session.connectedMs) / 1_000)
  const fields = [
    `id=${id} addr=${remote} name=${shown(session.name)} age=${age} db=0`,
    `sub=${channels.size} psub=${patterns.size} cmd=${session.lastCommand ?? 'NULL'} user=${shown(login.shownUser)}`,
    `lib-name=${shown(session.library.name)} lib-ver=${shown(session.library.version)} resp=${session.version}`,
  ]
  return `${fields.join(' ')}\n`
}

/** What a client has chosen must not look like another field or line, or steer a terminal. */
function shown(text: string): string {
  const escaped = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
  return text.slice(0, shownSizeMax).replace(/[^!-~]/g, escaped)
}
