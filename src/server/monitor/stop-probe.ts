// `quorate members can-stop` for a supervisor that has no login, such as the kubelet.
import type { ServerResponse } from 'node:http'
import { sleep, type Time } from '../../base/io/index.ts'
import { messageOf, readDurationMs } from '../../base/util/index.ts'
import { type Checkup, obstaclesToStop, verdictOnStop } from '../checkup/index.ts'
import type { HttpHandler } from './http-listener.ts'

interface ProbedNode {
  readonly time: Time
  /** Returns the node's name as the cluster knows it. */
  name(): string
  /** Undefined while the node starts. */
  checkUp(): Promise<Pick<Checkup, 'nodes'>> | undefined
}

const waitMsMax = 3_600_000
const pollMs = 1_000

/** Serves `GET /can-stop?wait=DURATION` about this node, and everything else with `other`. */
export function withStopProbe(other: HttpHandler, node: ProbedNode): HttpHandler {
  return (request, response) => {
    const url = URL.parse(request.url ?? '/', 'http://localhost')
    if (url?.pathname !== '/can-stop' || request.method !== 'GET') return other(request, response)
    const waitMs = readDurationMs(url.searchParams.get('wait') ?? '0')
    if (waitMs === undefined || waitMs < 0 || waitMs > waitMsMax)
      return send(response, 400, ['wait must be a duration such as 5m, of at most 1h'])
    const closed = new AbortController()
    response.once('close', () => closed.abort())
    awaitNoObstacles(node, waitMs, closed.signal).then(
      (obstacles) =>
        send(response, obstacles.length === 0 ? 200 : 503, verdictOnStop(node.name(), obstacles)),
      (error: unknown) => send(response, 500, [messageOf(error)]),
    )
  }
}

/** Waits up to `waitMs` for the node to become stoppable, and resolves with the obstacles that are left. */
async function awaitNoObstacles(
  node: ProbedNode,
  waitMs: number,
  closed: AbortSignal,
): Promise<readonly string[]> {
  const { time } = node
  const endMs = time.monotonicMs() + waitMs
  for (;;) {
    const checkup = await node.checkUp()
    const obstacles = checkup === undefined ? ['it is still starting'] : obstaclesToStop(checkup, node.name())
    if (obstacles.length === 0 || time.monotonicMs() >= endMs) return obstacles
    await sleep(time, pollMs, closed)
    if (closed.aborted) return obstacles
  }
}

function send(response: ServerResponse, status: number, lines: readonly string[]): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${lines.join('\n')}\n`)
}
