// The replies of SENTINEL. A figure that Quorate does not have is left out.
import type { Reply } from '../codec/index.ts'
import { helpOf, subcommandsOf } from '../commands/index.ts'
import { type Endpoint, nameOf } from '../slots/index.ts'
import { placeOf, type SentinelView } from './view.ts'

type Fields = Readonly<Record<string, string | number>>

const rows = [
  [3, 'CKQUORUM <name>', 'Tells whether this node has a leader.'],
  [3, 'GET-MASTER-ADDR-BY-NAME <name>', 'Returns the host and port of the master.'],
  [3, 'MASTER <name>', 'Describes the master.'],
  [2, 'MASTERS', 'Describes the master, in a list.'],
  [2, 'MYID', 'Returns the id of this node.'],
  [3, 'REPLICAS <name>', 'Describes the other nodes with a replica.'],
  [3, 'SENTINELS <name>', 'Describes the other nodes with a Sentinel port.'],
] as const
const subcommands = subcommandsOf('SENTINEL', rows)

/** Other names of subcommands: an older one of Redis, and those of Valkey. */
const aliases: ReadonlyMap<string, string> = new Map([
  ['SLAVES', 'REPLICAS'],
  ['GET-PRIMARY-ADDR-BY-NAME', 'GET-MASTER-ADDR-BY-NAME'],
  ['PRIMARY', 'MASTER'],
  ['PRIMARIES', 'MASTERS'],
])

const refusals: readonly (readonly [names: RegExp, reason: string])[] = [
  [/^(FAILOVER|SIMULATE-FAILURE|IS-MASTER-DOWN-BY-ADDR)$/, 'the nodes elect a leader with Raft'],
  [/^(MONITOR|REMOVE|RESET)$/, 'this port shows the members of its own cluster. See "quorate members"'],
  [/^(SET|CONFIG|FLUSHCONFIG)$/, 'the settings are flags of the node'],
  [/^(DEBUG|INFO-CACHE|PENDING-SCRIPTS)$/, 'it inspects internals of Sentinel that Quorate does not have'],
]

/** An error message shows at most this many bytes of an argument. */
const shownSizeMax = 128

/** The reply to each subcommand. Without a master, each gives the reply that makes clients ask the next Sentinel. */
const replies: Readonly<Record<string, (view: SentinelView) => Reply>> = {
  CKQUORUM: ({ lostMs, sentinels }) =>
    lostMs === undefined
      ? { status: `OK ${1 + sentinels.filter(({ isUp }) => isUp).length} usable Sentinels.` }
      : { error: 'NOQUORUM This node reaches no leader.' },
  'GET-MASTER-ADDR-BY-NAME': ({ master }) =>
    master?.isUp ? [master.host, `${master.port}`] : { noList: true },
  MASTER: (view) => (view.master?.isUp ? describeMaster(view, view.master) : noMaster(view)),
  MASTERS: (view) => (view.master === undefined ? [] : [describeMaster(view, view.master)]),
  MYID: ({ self }) => nameOf(self),
  REPLICAS: ({ replicas, master }) =>
    replicas.map((node) =>
      describe(placeOf(node), node, 'slave', {
        'master-link-status': master?.isUp && node.isUp ? 'ok' : 'err',
        'master-host': master?.host ?? '?',
        'master-port': master?.port ?? 0,
      }),
    ),
  SENTINELS: ({ sentinels }) => sentinels.map((node) => describe(nameOf(node.id), node, 'sentinel', {})),
  HELP: () => helpOf('SENTINEL', rows),
}

/** Returns the reply to a SENTINEL request. `args` begin with the name of the command. */
export function sentinelReply(view: SentinelView, args: readonly string[]): Reply {
  const [, given, name] = args
  if (given === undefined) return wrongCount('sentinel')
  const shown = given.slice(0, shownSizeMax)
  const word = aliases.get(shown.toUpperCase()) ?? shown.toUpperCase()
  const [, reason] = refusals.find(([names]) => names.test(word)) ?? []
  if (reason !== undefined) return { error: `ERR SENTINEL ${word} is refused: ${reason}` }
  const [subcommand, replyTo] = [subcommands.get(word), replies[word]]
  if (subcommand === undefined || replyTo === undefined)
    return { error: `ERR unknown subcommand '${shown}'. Try SENTINEL HELP.` }
  if (args.length !== subcommand.arity) return wrongCount(subcommand.name)
  if (name === undefined || name === view.name) return replyTo(view)
  return { error: `ERR No such master with that name. --redis-sentinel-name is '${view.name}'` }
}

/** The section Sentinel of INFO. */
export function sentinelFields({ name, master, replicas, sentinels }: SentinelView): Fields {
  if (master === undefined) return { sentinel_masters: 0, sentinel_tilt: 0 }
  const state = `status=${master.isUp ? 'ok' : 'sdown'},address=${placeOf(master)}`
  return {
    sentinel_masters: 1,
    sentinel_tilt: 0,
    master0: `name=${name},${state},slaves=${replicas.length},sentinels=${sentinels.length + 1}`,
  }
}

function describeMaster({ name, term, replicas, sentinels, quorum }: SentinelView, master: Endpoint): Reply {
  return describe(name, master, 'master', {
    'role-reported': 'master',
    'config-epoch': term,
    'num-slaves': replicas.length,
    'num-other-sentinels': sentinels.length,
    quorum,
  })
}

function describe(name: string, { id, host, port, isUp }: Endpoint, role: string, more: Fields): Reply {
  const flags = isUp ? role : `s_down,${role},disconnected`
  const fields = { name, ip: host, port, runid: nameOf(id), flags, ...more }
  return { map: Object.entries(fields).flat().map(String) }
}

function noMaster({ lostMs }: SentinelView): Reply {
  return lostMs === undefined
    ? { error: 'MASTERDOWN No node has a Redis address for these clients. See --advertise-redis-urls' }
    : { error: 'MASTERDOWN This node reaches no leader. Ask another Sentinel.' }
}

function wrongCount(name: string): Reply {
  return { error: `ERR wrong number of arguments for '${name}' command` }
}
