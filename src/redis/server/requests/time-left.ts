// A blocking request can run several times: at each new leader, at the child of a split, or after a conversion. Its client has
// one timeout for all of these runs.

import { present } from '../../../base/util/index.ts'
import { parseIndex } from '../../commands/index.ts'
import { Request } from './request.ts'

/**
 * Returns the request with what is left of its timeout, which the first call starts. A request without one is returned as it is.
 */
export function withTimeLeft(request: Request, nowMs: number): Request {
  request.waitsSinceMs ??= nowMs
  const waitedMs = Math.floor(nowMs - request.waitsSinceMs)
  if (waitedMs === 0) return request
  const { command, args } = request
  const timeoutMs = (command.kind === 'wait' ? parseIndex(args.at(-1) ?? '') : request.blockMs) ?? 0
  if (timeoutMs <= 0) return request
  // A timeout of 0 would be for ever. A request whose time is up still looks at the data once.
  const leftMs = Math.max(1, timeoutMs - waitedMs)
  const withTimeout = present(command.facts.withTimeout, 'a command that waits has a timeout')
  return new Request(withTimeout(args, leftMs), command)
}
