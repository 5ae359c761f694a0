import { isIPv6 } from 'node:net'
import { tuneCompiler } from '../../base/platform/index.ts'
import { printMessage } from '../../base/terminal/index.ts'
import { messageOf } from '../../base/util/index.ts'
import {
  type Server,
  type ServerConfig,
  type ServerEnvironment,
  startServer,
} from '../../server/main/index.ts'
import { exitCode, exitCodeOf } from '../exit-codes.ts'
import { onStopRequest } from '../shared/stop-requests.ts'

const stopTimeoutMs = 8_000
/** The stop timeout if the parent process is gone. It is short, because a new parent may soon need the same data and ports. */
const abandonedTimeoutMs = 1_000

/** Resolves when the server serves. This process ends when it is asked to stop, or when the server fails for good. */
export async function runServer(
  config: ServerConfig,
  environment: ServerEnvironment,
  stopping: () => void = () => undefined,
): Promise<Server> {
  let server: Server | undefined
  let isStopping = false
  const where = config.roleProcess === undefined ? '' : `the process ${config.roleProcess.name}: `
  const fail = (error: unknown): void => {
    printMessage(`quorate: ${where}${messageOf(error)}\n`)
    process.exit(exitCodeOf(error))
  }
  const giveUp = (timeoutMs: number): void => {
    const cause = `the stop has not finished within ${timeoutMs / 1_000} s`
    printMessage(`quorate: ${where}${cause}. The next start recovers as after a crash.\n`)
    process.exit(exitCode.failed)
  }
  const stop = (timeoutMs: number): void => {
    setTimeout(giveUp, timeoutMs, timeoutMs).unref()
    if (isStopping) return
    isStopping = true
    stopping()
    // No client is connected during the start, and the data survives an exit at any time.
    if (server === undefined) process.exit(exitCode.ok)
    server.stop().then(() => process.exit(exitCode.ok), fail)
  }
  onStopRequest(
    () => stop(stopTimeoutMs),
    () => stop(abandonedTimeoutMs),
  )
  for (const note of config.notes) environment.logger.log('warn', 'configuration-note', { note })
  server = await startServer(config, { failed: fail }, { ...environment, ownsProcess: true })
  // This comes after the start, because V8 refuses its cached code once a flag has changed.
  tuneCompiler()
  return server
}

/** Returns the status line. Scripts wait for its words, so they must not change. */
export function readyStatusOf({ clientAddresses }: Server): string {
  const where = clientAddresses.map(
    ({ host, port, socketPath }) => socketPath ?? `${isIPv6(host) ? `[${host}]` : host}:${port}`,
  )
  return `ready to serve client requests on ${where.join(', ')}`
}
