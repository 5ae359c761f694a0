/** `quorate context`: saves the flags that reach a cluster under a name. */
import { randomUUID } from 'node:crypto'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { readPassword } from '../../base/platform/index.ts'
import { printMessage } from '../../base/terminal/index.ts'
import { readEndpoints } from '../../sdk/client/index.ts'
import { ClientArguments, type Flags, invalid } from '../shared/client-arguments.ts'
import {
  type Context,
  type Contexts,
  contextFlags,
  contextNamed,
  contextsPath,
  contextsText,
  defaultContext,
  readContexts,
} from '../shared/contexts.ts'
import { printJson, printLine, printTable } from '../shared/output.ts'
import { addressVariables } from '../shared/target.ts'
import { askForPassword } from '../shared/typed-password.ts'
import { brokersOf, mechanismOf } from '../topics/kafka-client.ts'

export const contextHelp: string = `Saves the addresses and credentials of a cluster under a name, for all other commands.

Usage:
  quorate context add NAME --endpoints HOST:PORT,... [flags]     save a context, or replace it
  quorate context use NAME                                       make it the current one; "default" stands for this machine
  quorate context list [--json]
  quorate context remove NAME

A command uses the context of --context, else that of the variable QUORATE_CONTEXT, else the current one. Flags and variables win
over it. If --endpoints, --brokers or one of their variables names a server, only a context from --context is used.
The contexts are in ~/.config/quorate/contexts.json, or below XDG_CONFIG_HOME. That file has paths, and no passwords or keys.

Flags of add:
  --endpoints HOST:PORT,...
        Client addresses of the cluster. They tell the addresses for Kafka and Redis
  --brokers HOST:PORT,...
        Only for Kafka itself, or if the cluster tells addresses that this machine does not reach
  --ca-file FILE, --cert-file FILE, --key-file FILE, --user NAME, --password-file FILE, --sasl-mechanism NAME
        As for other commands. The files stay where they are. Without a password, commands read QUORATE_PASSWORD
  --save-password
        Ask for the password, or read it from standard input, and keep it unencrypted in a file that only you can read
`

const isSet = { type: 'boolean' } as const
const addFlags: Flags = {
  ...Object.fromEntries(contextFlags.map((flag) => [flag, { type: 'string' }])),
  'save-password': isSet,
}

export async function runContext([verb = '', ...args]: readonly string[]): Promise<void> {
  const path = contextsPath(process.env)
  if (path === undefined) throw invalid('this user has no home directory: set XDG_CONFIG_HOME')
  if (verb === 'add') await runAdd(new ClientArguments(args, addFlags, {}), path)
  else if (verb === 'use') await runUse(new ClientArguments(args, {}, {}), path)
  else if (verb === 'list') runList(new ClientArguments(args, { json: isSet }, {}), path)
  else if (verb === 'remove') await runRemove(new ClientArguments(args, {}, {}), path)
  else {
    const problem = verb === '' ? 'quorate context needs one more word' : `unknown command "context ${verb}"`
    throw invalid(`${problem}; there are: add, use, list, remove`)
  }
}

async function runAdd(args: ClientArguments, path: string): Promise<void> {
  const name = args.name('the context')
  if (name === defaultContext || !/^[\p{L}\p{N}][\p{L}\p{N}._@-]{0,63}$/u.test(name))
    throw invalid(`a name has up to 64 letters, digits and . _ @ -, and is not "${defaultContext}"`)
  const given = contextOf(args)
  const password = args.has('save-password') ? await askForPassword(given.user ?? name) : undefined
  const saved = readContexts(path)
  // Each password gets a new file, so that the old context keeps its old password if saving the contexts fails.
  const file = join(passwordDirectory(path), randomUUID())
  if (password !== undefined) await writePrivately(file, `${password}\n`)
  const context = password === undefined ? given : { ...given, 'password-file': file }
  await save(path, saved, { ...saved, byName: new Map(saved.byName).set(name, context) })
  const next = saved.current === name ? '' : `; "quorate context use ${name}" makes it the current one`
  printLine(`${saved.byName.has(name) ? 'replaced' : 'saved'} context ${name}${next}`)
}

/** Checks the flags and their files now, so that a mistake does not wait for the first use. */
function contextOf(args: ClientArguments): Context {
  const settings = contextFlags.flatMap((flag) => {
    const text = args.text(flag)
    if (text?.trim() === '') throw invalid(`--${flag} is empty`)
    return text === undefined ? [] : [[flag, flag.endsWith('-file') ? resolve(text) : text]]
  })
  const context: Context = Object.fromEntries(settings)
  const { endpoints, brokers, user, 'password-file': passwordFile } = context
  if (endpoints === undefined && brokers === undefined) throw invalid('--endpoints is missing')
  if (brokers !== undefined) brokersOf(brokers)
  if (passwordFile !== undefined && args.has('save-password'))
    throw invalid('give either --password-file or --save-password')
  const needsUser = mechanismOf(args) !== 'OAUTHBEARER' && (passwordFile || args.has('save-password'))
  if (needsUser && user === undefined) throw invalid('a password needs --user')
  if (passwordFile !== undefined) readPassword(passwordFile)
  const hasTls = args.tlsFiles() !== undefined
  if (endpoints === undefined) return context
  if (hasTls && /\bhttp:\/\//i.test(endpoints))
    throw invalid('--endpoints has http://, although there are files for TLS: write https://')
  const urls = readEndpoints(endpoints, hasTls).map(({ text, isSecure, at }) =>
    'path' in at ? `unix${isSecure ? 's' : ''}:${resolve(text)}` : `http${isSecure ? 's' : ''}://${text}`,
  )
  return { ...context, endpoints: urls.join() }
}

async function runUse(args: ClientArguments, path: string): Promise<void> {
  const name = args.name('the context')
  const saved = readContexts(path)
  const current = contextNamed(saved, name) === undefined ? undefined : name
  await save(path, saved, { ...saved, current })
  printLine(`the current context is ${name}`)
  warnOfVariables()
}

function runList(args: ClientArguments, path: string): void {
  args.exactly()
  const { current, byName } = readContexts(path)
  const rows = [...byName].map(([name, context]) => ({ name, isCurrent: name === current, ...context }))
  if (args.isJson) for (const row of rows) printJson(row)
  else
    printTable(
      ['NAME', 'CURRENT', 'ADDRESSES', 'USER'],
      rows.map(({ name, isCurrent, endpoints, brokers, user }) => [
        ...[name, isCurrent ? 'yes' : 'no'],
        ...[[endpoints ?? [], brokers ?? []].flat().join(), user],
      ]),
    )
  warnOfVariables()
  // This throws if the current context does not exist, which can happen after the file was edited by hand.
  contextNamed({ current, byName }, current ?? defaultContext)
}

async function runRemove(args: ClientArguments, path: string): Promise<void> {
  const name = args.name('the context')
  const saved = readContexts(path)
  if (contextNamed(saved, name) === undefined) throw invalid(`"${name}" cannot be removed`)
  const byName = new Map([...saved.byName].filter(([other]) => other !== name))
  const wasCurrent = saved.current === name
  await save(path, saved, { current: wasCurrent ? undefined : saved.current, byName })
  printLine(`removed context ${name}${wasCurrent ? '; commands now go to this machine' : ''}`)
}

/** Writes the contexts, and deletes the saved passwords that none of them uses. Password files of the user stay. */
async function save(path: string, before: Contexts, after: Contexts): Promise<void> {
  await writePrivately(path, contextsText(after))
  const filesOf = ({ byName }: Contexts): string[] =>
    [...byName.values()].flatMap((context) => context['password-file'] ?? [])
  for (const file of filesOf(before)) {
    if (dirname(file) === passwordDirectory(path) && !filesOf(after).includes(file))
      await rm(file, { force: true })
  }
}

function passwordDirectory(path: string): string {
  return join(dirname(path), 'saved-passwords')
}

/** Writes a file atomically, so that no reader sees a part of it. No other user can read it at any time. */
async function writePrivately(path: string, text: string): Promise<void> {
  const next = `${path}.${randomUUID()}`
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  try {
    await writeFile(next, text, { mode: 0o600, flag: 'wx', flush: true })
    await rename(next, path)
  } finally {
    await rm(next, { force: true })
  }
}

function warnOfVariables(): void {
  for (const name of ['QUORATE_CONTEXT', ...addressVariables.map(([, variable]) => variable)]) {
    if (process.env[name]) printMessage(`quorate: ${name} is set, and wins over the current context\n`)
  }
}
