// Which requests CLIENT PAUSE holds back, and how they wait.
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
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

/** Calls `run` in a task, after the pause. */
export async function waitForPause(client: Client, run: () => Replies): Promise<readonly Reply[]> {
  const { server, status } = client
  status.isPaused = true
  await server.admin.pause.wait(client.gone)
  status.isPaused = false
  return client.hasLeft ? [notRun] : server.turns.run(run)
}
