import { CommandStatistics } from '../../admin-rules/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { Client } from '../clients/index.ts'
import type { Work } from '../requests/index.ts'
import { everywhere, type NodeRequest } from './everywhere.ts'

export const readStatistics: NodeRequest = {
  name: 'command-statistics',
  run: ({ admin }) => [...admin.activity.commands].map(([name, own]) => [name, ...own.toNumbers()].join(' ')),
}

/** Adds up the statistics of all nodes, by command. A script cannot wait for other nodes, and gets only those of its own. */
export function withAllStatistics(
  client: Client,
  toReply: (commands: ReadonlyMap<string, CommandStatistics>) => Reply,
): Work {
  if (client.link.describe === undefined) return [toReply(client.server.admin.activity.commands)]
  return everywhere(client, readStatistics, [], (responses) => {
    const commands = new Map<string, CommandStatistics>()
    for (const [name = '', ...numbers] of responses.flat().map((line) => line.split(' '))) {
      const sum = commands.get(name) ?? new CommandStatistics()
      sum.addNumbers(numbers.map(Number))
      commands.set(name, sum)
    }
    return toReply(commands)
  })
}
