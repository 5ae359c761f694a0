/**
 * The file with the saved contexts. A *context* is a name for the flags that reach one cluster. The file never has a password, so
 * it may be shown and copied.
 *
 *   { "current": "prod", "contexts": { "prod": { "endpoints": "https://db:2379", "user": "root", "password-file": "..." } } }
 */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { decodeTextFile } from '../../base/platform/index.ts'
import { messageOf, QuorateError } from '../../base/util/index.ts'

export const contextFlags = [
  'endpoints',
  'brokers',
  'user',
  'password-file',
  'ca-file',
  'cert-file',
  'key-file',
  'sasl-mechanism',
] as const
export type Context = { readonly [Flag in (typeof contextFlags)[number]]?: string }

export interface Contexts {
  readonly current: string | undefined
  readonly byName: ReadonlyMap<string, Context>
}

export type Variables = Readonly<Record<string, string | undefined>>

/** This name stands for no context, and so for the addresses on this machine. */
export const defaultContext = 'default'
const fileBytesMax = 1024 * 1024

/** Returns the path of the contexts file, or undefined for a user without a home directory, as in some containers. */
export function contextsPath({ XDG_CONFIG_HOME: base = '' }: Variables): string | undefined {
  try {
    return join(isAbsolute(base) ? base : join(homedir(), '.config'), 'quorate', 'contexts.json')
  } catch {
    return undefined
  }
}

/** Reads the saved contexts. Without a file there are none. Error: `flag-invalid`. */
export function readContexts(path: string | undefined): Contexts {
  if (path === undefined || !existsSync(path)) return { current: undefined, byName: new Map() }
  try {
    const { size, mode } = statSync(path)
    if (size > fileBytesMax) throw new Error(`it has more than ${fileBytesMax} bytes`)
    // A world-writable file is refused, because whoever changes an address in it gets the password.
    if ((mode & 0o002) !== 0 && process.platform !== 'win32')
      throw new Error('every user may change it: run chmod 600 on it')
    return parseContexts(decodeTextFile(readFileSync(path)), dirname(path))
  } catch (error) {
    throw new QuorateError('flag-invalid', `the contexts in ${path}: ${messageOf(error)}`)
  }
}

export function contextsText({ current, byName }: Contexts): string {
  return `${JSON.stringify({ current, contexts: Object.fromEntries(byName) }, undefined, 2)}\n`
}

/** Returns a context by its name, or undefined for `default`. Error: `flag-invalid`. */
export function contextNamed({ byName }: Contexts, name: string): Context | undefined {
  if (byName.has(name) || name === defaultContext) return byName.get(name)
  const known = [defaultContext, ...byName.keys()].join(', ')
  throw new QuorateError('flag-invalid', `there is no context "${name}"; there are: ${known}`)
}

/** A misspelt field is an error, because a command without it could reach another cluster. */
function parseContexts(text: string, directory: string): Contexts {
  const { current, contexts = {} } = fieldsOf(JSON.parse(text), 'the file', ['current', 'contexts'])
  if (current !== undefined && (typeof current !== 'string' || current === ''))
    throw new Error('"current" must be the name of a context')
  const entries = Object.entries(fieldsOf(contexts, '"contexts"')).map(([name, fields]) => {
    const settings = Object.entries(fieldsOf(fields, `"${name}"`, contextFlags)).map(([flag, value]) => {
      if (typeof value !== 'string' || value.trim() === '')
        throw new Error(`"${flag}" of "${name}" must be a string that is not empty`)
      return [flag, flag.endsWith('-file') ? resolve(directory, value) : value]
    })
    return [name, Object.fromEntries(settings)] as const
  })
  return { current, byName: new Map(entries) }
}

function fieldsOf(value: unknown, what: string, known?: readonly string[]): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new Error(`${what} must be a JSON object`)
  const unknown = known && Object.keys(value).find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`${what} has "${unknown}", which is none of ${known?.join(', ')}`)
  return { ...value }
}
