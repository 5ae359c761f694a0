import { isQuorateError, type Steps } from '../../../base/util/index.ts'
import { decidesAboutData, limitsData, readChanges, settingNames } from '../../admin-rules/index.ts'
import type { Reply } from '../../codec/index.ts'
import { Glob } from '../../commands/index.ts'
import type { Client } from '../clients/index.ts'
import { ok, type Replies, syntaxError } from '../requests/index.ts'
import { everywhere, type NodeRequest } from './everywhere.ts'
import type { Subcommands } from './subcommands.ts'

export const resetStatistics: NodeRequest = {
  name: 'reset-statistics',
  run: ({ admin }) => {
    admin.resetStatistics()
    return []
  },
}

export const configSubcommands: Subcommands = {
  GET: get,
  SET: setConfig,
  RESETSTAT: (client) => everywhere(client, resetStatistics, [], () => ok),
  // There is nothing to rewrite: each change was durable before its reply.
  REWRITE: () => [ok],
}

function* get({ server }: Client, patterns: readonly string[]): Steps<readonly Reply[]> {
  const found = new Set<string>()
  for (const pattern of patterns) {
    const glob = Glob.parse(pattern.toLowerCase())
    if ('error' in glob) return [glob]
    for (const name of settingNames) if (glob.matches(name)) found.add(name)
    yield
  }
  return [{ map: [...found].flatMap((name) => [name, server.admin.settings.text(name)]) }]
}

export function setConfig({ server, mode, guard }: Client, args: readonly string[]): Replies {
  const { settings, cluster } = server.admin
  const read = args.length % 2 === 1 ? syntaxError : readChanges(args)
  if ('error' in read) return [read]
  const changes = Object.entries(read.changes)
  // A call that changes nothing needs no majority: libraries set their settings at each start, and an always-writable database
  // must work without one.
  const isUnchanged = !mode.hasLeader && changes.every(([name, text]) => settings.text(name) === text)
  // The change is committed anyway if this node may have missed a limit by which others evict, or if the call repeats a change
  // that some group still lacks.
  const isInDoubt = limitsData(read.changes) || (decidesAboutData(read.changes) && cluster.isChanging())
  if (changes.length === 0 || (isUnchanged && !isInDoubt)) return [ok]
  return cluster.changeSettings(read.changes, guard).then(
    () => [ok],
    (error: unknown) => {
      if (!isQuorateError(error)) throw error
      return [{ error: `ERR CONFIG SET needs a majority, and may or may not take effect: ${error.message}` }]
    },
  )
}
