// What libraries ask about the modules for search and JSON: their versions, and the settings of FT.CONFIG.
import type { Reply } from '../../codec/index.ts'
import { type Client, modeAt } from '../clients/index.ts'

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
