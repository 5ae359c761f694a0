// Which requests CLIENT PAUSE holds back, and how they wait.

import type { Reply } from '../codec/index.ts'
import { systemDatabase } from '../dataset/index.ts'
import { sourceRequest } from '../scripting/index.ts'
import type { Client } from './clients/index.ts'
import { afterLibraries } from './handlers/index.ts'
import type { Replies, Request } from './requests/index.ts'

const notRun: Reply = { error: 'ERR The connection has ended during CLIENT PAUSE. Nothing was changed.' }
const noWrites = /^#!lua[^\n]*[=,]no-writes/

/** Whether CLIENT PAUSE WRITE holds the request back. A script counts as a write unless it declares otherwise. */
export function isPausedWrite({ server }: Client, { command, subcommand, args }: Request): boolean {
  if (command.kind !== 'script') {
    const isPop = command.kind === 'blocking' && command.access !== 'read'
    const isOther = command.flags.has('paused') || subcommand?.flags.includes('paused') === true
    return command.access === 'write' || isPop || isOther
  }
  const source = command.name === 'EVAL' ? args[1] : server.scripts.sourceOf(args[1] ?? '')
  return command.access !== 'read' && !noWrites.test(source ?? '')
}

/** Calls `run` in a task, after the pause. It does so at once if `requests` turn out only to read. */
export async function waitForPause(
  client: Client,
  requests: readonly Request[],
  run: (ignoresPause: boolean) => Replies,
): Promise<readonly Reply[]> {
  const { server, status } = client
  const { pause } = server.admin
  const mayRun = pause.mode === 'write' && (await areReads(client, requests))
  // The pause may have become stricter meanwhile.
  if (mayRun && pause.mode !== 'all') return server.turns.run(() => run(true))
  status.isPaused = true
  if (pause.mode !== undefined) await pause.wait(client.gone)
  status.isPaused = false
  if (!client.hasLeft) return server.turns.run(() => run(false))
  // The connection ends, because this request may belong to a transaction, whose rest must not run without it.
  client.isEnding = true
  return [notRun]
}

/** Whether all requests turn out only to read. It asks the leader for the flags of functions and scripts that this node lacks. */
async function areReads(client: Client, requests: readonly Request[]): Promise<boolean> {
  const { consistent, scripts } = client.server
  for (const { command, args } of requests.filter((request) => isPausedWrite(client, request))) {
    const name = args[1] ?? ''
    if (command.name === 'FCALL') {
      const [isRead] = await afterLibraries(client, () => [Number(scripts.isReadOnlyFunction(name))])
      if (isRead !== 1) return false
    } else if (command.name === 'EVALSHA' && client.mode.hasLeader) {
      const [source] = (await consistent?.run?.(systemDatabase, [sourceRequest(name)])) ?? []
      if (typeof source !== 'string' || !noWrites.test(source)) return false
    } else return false
  }
  return true
}
