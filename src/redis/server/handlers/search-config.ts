// What libraries ask about the modules for search and JSON: their versions, and the settings of FT.CONFIG.
import type { Reply } from '../../codec/index.ts'
import type { Refusal } from '../../search/index.ts'
import { type Client, modeAt } from '../clients/index.ts'
import type { Request } from '../requests/index.ts'

import { setConfig } from './config-command.ts'
import type { Subcommands } from './subcommands.ts'

interface Module {
  readonly name: string
  readonly version: number
}

/** The versions of Redis' modules whose commands Quorate has, apart from those that it refuses by name. */
const modules: readonly Module[] = [
  { name: 'search', version: 21_005 },
  { name: 'ReJSON', version: 20_800 },
]

/** The options of FT.CONFIG, and their names in CONFIG GET and CONFIG SET. */
const settingOf: ReadonlyMap<string, string> = new Map([
  ['DEFAULT_DIALECT', 'search-default-dialect'],
  ['MAXAGGREGATERESULTS', 'search-max-aggregate-results'],
  ['MAXSEARCHRESULTS', 'search-max-search-results'],
  ['ON_TIMEOUT', 'search-on-timeout'],
  ['TIMEOUT', 'search-timeout'],
])

export const searchConfigSubcommands: Subcommands = {
  GET: ({ server }, [option = '']) => {
    const found = [...settingOf].filter(([name]) => option === '*' || name === option.toUpperCase())
    return [{ named: found.flatMap(([name, setting]) => [name, server.admin.settings.text(setting)]) }]
  },
  SET: (client, [option = '', value = '']) => {
    const setting = settingOf.get(option.toUpperCase())
    if (setting !== undefined) return setConfig(client, [setting, value])
    return [{ error: `ERR FT.CONFIG has only the options ${[...settingOf.keys()].join(', ')}` }]
  },
}

/**
 * Returns the query of an FT.SEARCH or FT.AGGREGATE with its options, or the error if its LIMIT is above the setting. The default
 * options come first, so that those of the request replace them.
 */
export function queryOf({ server }: Client, { command, args }: Request): readonly string[] | Refusal {
  const { dialect, timeoutMs, searchResultsMax, aggregateResultsMax } = server.admin.settings.current.search
  const countMax = command.name === 'FT.SEARCH' ? searchResultsMax : aggregateResultsMax
  const options = args.slice(3)
  for (const [at, option] of options.entries()) {
    if (option.length !== 5 || !/^limit$/i.test(option)) continue
    const [offset, count] = [Number(options[at + 1]), Number(options[at + 2])]
    if (offset >= 0 && count > countMax) return { error: `LIMIT exceeds maximum of ${countMax}` }
    if (count >= 0 && offset > countMax) return { error: `OFFSET exceeds maximum of ${countMax}` }
  }
  return [args[2] as string, 'DIALECT', `${dialect}`, 'TIMEOUT', `${timeoutMs}`, ...options]
}

/** The modules that this client can use in database 0, which is where libraries expect them. */
export function modulesOf({ server, sharding }: Client): readonly Module[] {
  if (server.sentinel !== undefined || !modeAt(server, 0).hasLeader) return []
  return modules.filter(({ name }) => sharding === undefined || name !== 'search')
}

/** The reply to MODULE LIST, which is also part of that to HELLO. */
export function listModules(client: Client): Reply {
  return modulesOf(client).map(({ name, version }) => ({
    map: ['name', name, 'ver', version, 'path', '', 'args', []],
  }))
}
