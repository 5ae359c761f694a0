import { QuorateError, type Steps, stepsOf } from '../../../base/util/index.ts'
import type { Strings } from '../../admin-state/index.ts'
import type { Client, Engine, ServerState } from '../clients/index.ts'
import { inList, type Request, type Work } from '../requests/index.ts'
import { aclCommand } from './acl-command.ts'
import { clientRequests, clientSubcommands } from './client-command.ts'
import { clusterCommand } from './cluster-command.ts'
import { commandSubcommands, describeCommands } from './command-command.ts'
import { readStatistics } from './command-statistics.ts'
import { configSubcommands, resetStatistics } from './config-command.ts'
import { diagnosisRequests, latencySubcommands, monitor, slowLogSubcommands } from './diagnosis-commands.ts'
import { information, memorySubcommands } from './information.ts'
import { searchConfigSubcommands } from './search-config.ts'
import { runSubcommand } from './subcommands.ts'

const nodeRequests = [...clientRequests, ...diagnosisRequests, readStatistics, resetStatistics]

/** The commands that describe and manage the server. */
export const adminCommands: Readonly<
  Record<string, (client: Client, request: Request, engine: Engine) => Work>
> = {
  ACL: aclCommand,
  CLIENT: (client, request) => runSubcommand(clientSubcommands, client, request),
  CLUSTER: clusterCommand,
  COMMAND: (client, request) =>
    request.args.length === 1
      ? inList(describeCommands([]))
      : runSubcommand(commandSubcommands, client, request),
  CONFIG: (client, request) => runSubcommand(configSubcommands, client, request),
  'FT.CONFIG': (client, request) => runSubcommand(searchConfigSubcommands, client, request),
  INFO: (client, { args }) => information(client, args.slice(1)),
  LATENCY: (client, request) => runSubcommand(latencySubcommands, client, request),
  MEMORY: (client, request) => runSubcommand(memorySubcommands, client, request),
  MONITOR: monitor,
  SLOWLOG: (client, request) => runSubcommand(slowLogSubcommands, client, request),
}

/** Runs this node's part of a command that a client of another node has sent. Error: `unimplemented`. */
export function respondToNode(server: ServerState, [name, ...args]: Strings): Steps<Strings> {
  const request = nodeRequests.find((known) => known.name === name)
  if (request === undefined) throw new QuorateError('unimplemented', 'an unknown administrative request')
  return stepsOf(request.run(server, args))
}
