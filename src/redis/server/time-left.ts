// A request that waits can run several times: at each next leader, at the child of a split, after a conversion. Its client has
// one timeout for all of that.
import { parseIndex } from '../commands/index.ts'
import { Request } from './request.ts'

/** The request with the rest of its timeout. The first call starts that. Other requests are returned as they are. */
export function withTimeLeft(request: Request, nowMs: number): Request {
  request.waitsSinceMs ??= nowMs
  const waitedMs = Math.floor(nowMs - request.waitsSinceMs)
  if (waitedMs === 0) return request
  const { command, args } = request
  const timeoutMs = (command.kind === 'wait' ? parseIndex(args[2] ?? '') : request.blockMs) ?? 0
  if (timeoutMs <= 0) return request
  // A timeout of 0 would be for ever. A request whose time is up still looks at the data once.
  const leftMs = Math.max(1, timeoutMs - waitedMs)
  return new Request(withTimeout(request, leftMs), command)
}

function withTimeout({ command, args }: Request, timeoutMs: number): readonly string[] {
  switch (command.name) {
    case 'WAIT':
      return args.with(2, `${timeoutMs}`)
    case 'XREAD':
    case 'XREADGROUP':
      return args.with(blockOptionAt(args) + 1, `${timeoutMs}`)
    case 'BLMPOP':
    case 'BZMPOP':
      return args.with(1, `${timeoutMs / 1_000}`)
    default:
      return args.with(-1, `${timeoutMs / 1_000}`)
  }
}

/** The last one counts. A group, a consumer or a stream may have the name of an option. */
function blockOptionAt(args: readonly string[]): number {
  let found = 0
  for (let at = 1; !/^streams$/i.test(args[at] ?? 'streams'); ) {
    const option = (args[at] ?? '').toUpperCase()
    if (option === 'BLOCK') found = at
    at += option === 'NOACK' ? 1 : option === 'GROUP' ? 3 : 2
  }
  return found
}
