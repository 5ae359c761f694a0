// SCRIPT, on the cache of the consistent databases or on that of this node.
import type { Reply } from '../../codec/index.ts'
import { listOf } from '../../commands/index.ts'
import type { SystemKeys } from '../../scripting/index.ts'
import type { Client, Engine } from '../clients/index.ts'
import { inList, ok, type Work } from '../requests/index.ts'
import { withSystemKeys } from './replicated-scripts.ts'
import type { Subcommands } from './subcommands.ts'

/** The most hashes in `Scripts.unshared`: as many as the cache of a node holds. */
const unsharedCountMax = 10_000

/** The reply to a KILL in its own turn, in which no script can be running. `BusyScript` answers a KILL before its turn. */
export const notBusy: Reply = { error: 'NOTBUSY No scripts in execution right now.' }

export const scriptSubcommands: Subcommands = {
  LOAD: (client, [source = ''], engine) => onCache(engine, (system) => load(client, engine, system, source)),
  EXISTS: listOfExisting,
  FLUSH: (client, [mode = 'sync', ...rest], engine) => {
    if (rest.length > 0 || !/^a?sync$/i.test(mode))
      return [{ error: 'ERR SCRIPT FLUSH only support SYNC|ASYNC option' }]
    return onCache(engine, (system) => {
      client.server.scripts.flush(system)
      return ok
    })
  },
  KILL: () => [notBusy],
}

function listOfExisting(client: Client, hashes: readonly string[], engine: Engine): Work {
  const system = engine.system
  return inList(listOf(hashes, (sha) => Number(client.server.scripts.has(sha, system))))
}

function onCache(engine: Engine, run: (system: SystemKeys | undefined) => Reply): Work {
  const system = engine.system
  return system === undefined ? [run(undefined)] : inList(withSystemKeys(system, run))
}

function load(
  { server: { scripts } }: Client,
  { peers }: Engine,
  system: SystemKeys | undefined,
  source: string,
): Reply {
  const sha = scripts.load(source, peers.isAlone(), system)
  const { unshared } = scripts
  if (system === undefined && typeof sha === 'string' && unshared.add(sha).size > unsharedCountMax)
    unshared.delete(unshared.values().next().value ?? '')
  return sha
}
