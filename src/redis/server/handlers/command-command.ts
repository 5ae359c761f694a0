// COMMAND: what clients, proxies and shells learn about the commands.
import type { Steps } from '../../../base/util/index.ts'
import { categoriesOf, groupOf } from '../../admin-rules/index.ts'
import type { Reply } from '../../codec/index.ts'
import { Glob, listOf } from '../../commands/index.ts'
import {
  allFlagsOf,
  childrenOf,
  commands,
  type Entry,
  entries,
  inList,
  namesIn,
  Request,
  syntaxError,
} from '../requests/index.ts'
import { readMigrateRequest } from './migrate-request.ts'
import type { Subcommands } from './subcommands.ts'

/** No command or subcommand has a longer name. */
const nameSizeMax = 64

export const commandSubcommands: Subcommands = {
  COUNT: () => [commands.length],
  INFO: (_, names) => inList(describeCommands(names)),
  DOCS: (_, names) => [documentationOf(names.length === 0 ? commands : [...new Set(names.flatMap(find))])],
  LIST: (_, args) => [list(args)],
  GETKEYS: (_, args) => inList(describeKeys(new Request(args), (key) => key)),
  GETKEYSANDFLAGS: (_, args) => {
    const request = new Request(args)
    const withFlags = (key: string, at: number): Reply => [key, statuses(usesOf(request, at))]
    return inList(describeKeys(request, withFlags))
  },
}

/** COMMAND INFO. Without names, it describes all commands. */
export function describeCommands(names: readonly string[]): Steps<Reply> {
  if (names.length === 0) return listOf(commands, describe)
  return listOf(names, (name) => find(name).map(describe)[0] ?? null)
}

function find(name: string): readonly Entry[] {
  const entry = entries.get(name.slice(0, nameSizeMax).toLowerCase())
  return entry === undefined ? [] : [entry]
}

/** Returns an entry of COMMAND INFO. Its lists of tips and key specifications are empty: clients that find none ask GETKEYS. */
function describe(entry: Entry): Reply {
  const { name, command, subcommand } = entry
  const flags = allFlagsOf(entry)
  const categories = categoriesOf(name, flags).map((category) => `@${category}`)
  const facts = [
    name,
    (subcommand ?? command).arity,
    statuses(flags),
    ...keyPositionsOf(entry),
    statuses(categories),
  ]
  return [...facts, [], [], childrenOf(entry).map(describe)]
}

/** The first key, the last one, and the step between them. */
function keyPositionsOf(entry: Entry): readonly number[] {
  const { shownKeys, keys } = entry.command.facts
  if (shownKeys !== undefined) return shownKeys
  const hasKeys = allFlagsOf(entry).some((flag) => flag === 'write' || flag === 'readonly')
  return (hasKeys ? keys : undefined) ?? [0, 0, 0]
}

function documentationOf(all: readonly Entry[]): Reply {
  const documentation = (entry: Entry): Reply => {
    const children = childrenOf(entry)
    const summary = entry.subcommand === undefined ? [] : ['summary', entry.subcommand.summary]
    const subcommands = children.length === 0 ? [] : ['subcommands', documentationOf(children)]
    return { map: [...summary, 'group', groupOf(entry.name), ...subcommands] }
  }
  return { map: all.flatMap((entry) => [entry.name, documentation(entry)]) }
}

function list(args: readonly string[]): Reply {
  if (args.length === 0) return [...entries.keys()]
  const [word, filter, value = ''] = args.slice(0, 3).map((arg) => arg.toLowerCase())
  if (args.length !== 3 || word !== 'filterby') return syntaxError
  if (filter === 'module') return []
  if (filter === 'aclcat') return namesIn(value)
  const glob = filter === 'pattern' ? Glob.parse(value) : syntaxError
  return 'error' in glob ? glob : [...entries.keys()].filter((name) => glob.matches(name))
}

function* describeKeys(request: Request, toReply: (key: string, at: number) => Reply): Steps<Reply> {
  const { command, subcommand } = request
  const [entry] = find(subcommand?.name ?? command.name)
  if (entry === undefined) return { error: 'ERR Invalid command specified' }
  if (keyPositionsOf(entry)[0] === 0 && !allFlagsOf(entry).includes('movablekeys'))
    return { error: 'ERR The command has no key arguments' }
  if (request.problem !== undefined) return { error: 'ERR Invalid number of arguments specified for command' }
  const keys = keysOf(request)
  if (keys.length === 0 && command.kind !== 'script')
    return { error: 'ERR Invalid arguments specified for command' }
  return yield* listOf([...keys.keys()], (at) => toReply(keys[at] ?? '', at))
}

function keysOf(request: Request): readonly string[] {
  const { command, args } = request
  if (command.name === 'MIGRATE') {
    const migrate = readMigrateRequest(args)
    return 'keys' in migrate ? migrate.keys : []
  }
  return command.facts.listKeys?.(args) ?? request.routingKeys
}

/** The flags of the key at this position among the keys. */
function usesOf({ keyFlags }: Request, at: number): readonly string[] {
  const [first, others = first] = keyFlags
  return (at === 0 ? first : others).split(' ')
}

function statuses(texts: readonly string[]): Reply {
  return { set: texts.map((status) => ({ status })) }
}
