// The records of the commands for JSON documents. Their code is in `redis/json`, which loads with the first of them.
import { type Steps, StringSet } from '../../base/util/index.ts'
import { isList, type Reply } from '../codec/index.ts'
import type { CommandName } from '../json/index.ts'
import { type Command, errors, ok, type Refusal, type WriteCommand, wrongCount } from './command.ts'
import {
  added,
  adds,
  allKeys,
  type EventRule,
  hasResult,
  type KeyEvent,
  type Outcome,
} from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { loadJson } from './lazy.cjs'
import { presets } from './presets.ts'
import { type SubcommandRow, withHelp } from './subcommands.ts'

export const noDocuments: Refusal = {
  error:
    'ERR JSON documents need a consistent database. Use a database from 1 to 15, or --redis-mode consistent',
}

let loaded: ReturnType<typeof loadJson> | undefined

const { read, change } = presets({ group: 'json', type: 'json' })
/** As in Redis, every write also needs the permission to read, because its reply shows whether a path or filter has matched. */
const changeWhenFull = { ...change, mayGrow: false }
/** A command that ends in its first step is cheap. Redis calls none of them `fast`. */
const quickRead = { ...read, flags: ['quick'] } as const
const measure = { ...quickRead, keyFlags: ['RO'] } as const
const debugSubcommands: readonly SubcommandRow[] = [
  [-3, 'MEMORY <key> [<path>]', 'Returns the bytes of the JSON text.'],
]

export const jsonCommands: Readonly<Record<string, Command>> = {
  'JSON.GET': { ...quickRead, arity: -2, run: runOf('get') },
  'JSON.MGET': { ...read, type: undefined, keys: [1, -2, 1], arity: -3, run: getMany },
  'JSON.SET': write(change, 'set', -4),
  'JSON.MSET': { ...write(change, 'mset', -4), keys: [1, -1, 3], events: { keys: allKeys, events: setMany } },
  'JSON.MERGE': write(change, 'merge', -4),
  'JSON.DEL': write(changeWhenFull, 'del', -2, hasResult),
  'JSON.FORGET': write(changeWhenFull, 'del', -2, hasResult),
  'JSON.CLEAR': write(changeWhenFull, 'clear', -2, hasResult),
  'JSON.TOGGLE': write(changeWhenFull, 'toggle', 3),
  'JSON.TYPE': { ...measure, arity: -2, run: runOf('type'), inResp2: ([only = null]) => only },
  'JSON.RESP': { ...read, arity: -2, run: runOf('resp') },
  'JSON.DEBUG': {
    ...read,
    arity: -2,
    keys: [2, 2, 1],
    keyFlags: ['RO'],
    type: undefined,
    subcommands: debugSubcommands,
    run: withHelp('JSON.DEBUG', debugSubcommands, debug),
  },
  'JSON.NUMINCRBY': arithmetic('numincrby'),
  'JSON.NUMMULTBY': arithmetic('nummultby'),
  'JSON.NUMPOWBY': arithmetic('numpowby'),
  'JSON.STRAPPEND': write(change, 'strappend', -3),
  'JSON.STRLEN': { ...measure, arity: -2, run: runOf('strlen') },
  'JSON.OBJKEYS': { ...read, arity: -2, run: runOf('objkeys') },
  'JSON.OBJLEN': { ...measure, arity: -2, run: runOf('objlen') },
  'JSON.ARRAPPEND': write(change, 'arrappend', -3),
  'JSON.ARRINSERT': write(change, 'arrinsert', -5),
  'JSON.ARRINDEX': { ...read, arity: -4, run: runOf('arrindex') },
  'JSON.ARRLEN': { ...measure, arity: -2, run: runOf('arrlen') },
  'JSON.ARRPOP': write(changeWhenFull, 'arrpop', -2),
  'JSON.ARRTRIM': write(changeWhenFull, 'arrtrim', 5),
}

/** Returns the module `redis/json`. */
export function json(): ReturnType<typeof loadJson> {
  loaded ??= loadJson()
  return loaded
}

function runOf(name: CommandName): (keyspace: Keyspace, args: readonly string[]) => Reply | Steps<Reply> {
  return ({ documents }, args) => {
    if (documents === undefined) return noDocuments
    const module = json()
    const reply = module.commands[name](documents, args)
    // The bundle of that module has its own `ok`, and the server is fastest with the one that it knows.
    return reply === module.ok ? ok : reply
  }
}

function write(
  preset: typeof change,
  name: CommandName,
  arity: number,
  hasChanged: (outcome: Outcome) => boolean = hasMatch,
): WriteCommand {
  const events: EventRule = adds('d', `json.${name}`, hasChanged)
  return { ...preset, arity, flags: ['quick'], merge: 'none', events, run: runOf(name) }
}

function arithmetic(name: CommandName): WriteCommand {
  return {
    ...write(changeWhenFull, name, 4),
    inResp2: (reply, args) => json().numbersInResp2(reply, args[2] as string),
  }
}

/** Whether a write has found a value to change. Its reply has null for each other match. */
function hasMatch({ reply }: Outcome): boolean {
  return isList(reply) ? reply.some((item) => item !== null) : reply !== null
}

function* setMany(outcome: Outcome): Iterable<KeyEvent> {
  const seen = new StringSet()
  for (const key of outcome.keys) {
    yield* seen.has(key)
      ? [{ class: 'd', name: 'json.mset', key } as const]
      : added(outcome, 'd', 'json.mset', key)
    seen.add(key)
  }
}

/** JSON.MGET takes keys of any type, so each document counts as used only here. */
function getMany(keyspace: Keyspace, args: readonly string[]): Reply | Steps<Reply> {
  const { documents } = keyspace
  if (documents === undefined) return noDocuments
  const partsOf = (key: string) => (keyspace.typeOf(key) === 'json' ? documents.partsOf(key) : undefined)
  return json().commands.mget({ ...documents, partsOf }, args)
}

function debug(keyspace: Keyspace, [what = '', ...args]: readonly string[]): Reply | Steps<Reply> {
  if (!/^memory$/i.test(what)) return { error: 'ERR unknown subcommand - try `JSON.DEBUG HELP`' }
  if (args[0] === undefined) return wrongCount('json.debug')
  return (keyspace.peekType(args[0]) ?? 'json') === 'json'
    ? runOf('memory')(keyspace, args)
    : errors.wrongType
}
