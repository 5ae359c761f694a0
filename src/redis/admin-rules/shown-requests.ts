// Requests as the slow log and MONITOR show them: without passwords, and of bounded size.
import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import { serverCommands } from '../commands/index.ts'

interface Limits {
  readonly argumentCountMax: number
  readonly argumentSizeMax: number
}

/** The same limits as in Redis. */
const inSlowLog: Limits = { argumentCountMax: 32, argumentSizeMax: 128 }
const inMonitor: Limits = { argumentCountMax: 128, argumentSizeMax: 2_048 }
const redacted = '(redacted)'
const escapes: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
}

/** Returns the arguments for the slow log. They are copies, because a slice would keep its connection's whole input in memory. */
export function slowLogArguments(args: readonly string[]): readonly string[] {
  return shown(args, inSlowLog).map((arg) => latin1FromBytes(bytesFromLatin1(arg)))
}

/** Returns a line of MONITOR. `origin` is the address of the client, or `lua`. */
export function monitorLine(
  nowMs: number,
  database: number,
  origin: string,
  args: readonly string[],
): string {
  const quoted = shown(args, inMonitor).map((arg) => `"${arg.replace(/[^ !#-[\]-~]/g, escaped)}"`)
  return `${(nowMs / 1_000).toFixed(6)} [${database} ${origin}] ${quoted.join(' ')}`
}

function escaped(byte: string): string {
  return escapes[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
}

function shown(args: readonly string[], { argumentCountMax, argumentSizeMax }: Limits): readonly string[] {
  const count = args.length > argumentCountMax ? argumentCountMax - 1 : args.length
  const isSecret = serverCommands.get((args[0] ?? '').toUpperCase())?.isSecret
  const kept = args.slice(0, count).map((arg, at) => {
    if (isSecret?.(args, at)) return redacted
    const more = arg.length - argumentSizeMax
    return more > 0 ? `${arg.slice(0, argumentSizeMax)}... (${more} more bytes)` : arg
  })
  return count < args.length ? [...kept, `... (${args.length - count} more arguments)`] : kept
}
