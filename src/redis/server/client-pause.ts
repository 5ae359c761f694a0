// Which requests CLIENT PAUSE holds back, and how they wait.

import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import { afterLibraries, callsFunction } from './replicated-scripts.ts'
import type { Request } from './request.ts'
import type { Replies } from './store.ts'

const notRun: Reply = { error: 'ERR The connection has ended during CLIENT PAUSE. Nothing was changed.' }
/** Besides the writes to keys. Redis counts PFCOUNT too, because it updates a cache. */
const otherWrites = /^(pfcount|function\|(load|delete|flush|restore))$/

/** Whether CLIENT PAUSE WRITE holds it back. A script counts as a write unless it declares otherwise. */
export function isPausedWrite({ server }: Client, { command, subcommand, args }: Request): boolean {
  if (command.kind !== 'script') {
    const isPop = command.kind === 'blocking' && command.access !== 'read'
    const isOther = command.kind === 'publish' || otherWrites.test(subcommand?.name ?? command.lowerName)
    return command.access === 'write' || isPop || isOther
  }
  const source = command.name === 'EVAL' ? args[1] : server.scripts.sourceOf(args[1] ?? '')
  return command.access !== 'read' && !/^#!lua[^\n]*[=,]no-writes/.test(source ?? '')
}

/** Calls `run` in a task, after the pause. It does so at once if `requests` turn out to call only functions that read. */
export async function waitForPause(
  client: Client,
  requests: readonly Request[],
  run: (ignoresPause: boolean) => Replies,
): Promise<readonly Reply[]> {
  const { server, status } = client
  const { pause } = server.admin
  if (pause.mode === 'write' && callsFunction({ requests, isTransaction: false })) {
    const isRead = (request: Request): boolean =>
      request.command.name === 'FCALL'
        ? server.scripts.isReadOnlyFunction(request.args[1] ?? '')
        : !isPausedWrite(client, request)
    const [areReads] = await afterLibraries(client, () => [Number(requests.every(isRead))])
    if (areReads === 1) return server.turns.run(() => run(true))
  }
  status.isPaused = true
  if (pause.mode !== undefined) await pause.wait(client.gone)
  status.isPaused = false
  return client.hasLeft ? [notRun] : server.turns.run(() => run(false))
}
