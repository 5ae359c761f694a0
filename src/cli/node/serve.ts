import { isIPv6 } from 'node:net'
import { messageOf } from '../../base/util/index.ts'
import {
  configFromFlags,
  createEnvironment,
  parseFlags,
  readConfigFile,
  type Server,
  startServer,
} from '../../server/main/index.ts'
import { exitCode, exitCodeOf } from '../exit-codes.ts'
import { onStopRequest } from '../shared/stop-requests.ts'
import { print, printMessage } from '../shared/terminal.ts'
import { connectServiceManager } from './service-manager.ts'

const stopTimeoutMs = 8_000
/** Shorter, because the parent process is gone. A restarted parent may soon start a new node on the same data and ports. */
const abandonedTimeoutMs = 1_000

/** Runs one node until it is asked to stop, or until it fails for good. */
export async function runServe(args: readonly string[]): Promise<void> {
  const file = await readConfigFile(args, process.env)
  const config = configFromFlags(parseFlags(args, process.env, file))
  const serviceManager = connectServiceManager()
  let server: Server | undefined
  let isStopping = false
  const fail = (error: unknown): void => {
    printMessage(`quorate: ${messageOf(error)}\n`)
    process.exit(exitCodeOf(error))
  }
  const stop = (timeoutMs: number): void => {
    setTimeout(() => process.exit(exitCode.failed), timeoutMs).unref()
    if (isStopping) return
    isStopping = true
    serviceManager.stopping()
    // No client is connected during the start, and the data survives an exit at any time.
    if (server === undefined) process.exit(exitCode.ok)
    server.stop().then(() => process.exit(exitCode.ok), fail)
  }
  onStopRequest(
    () => stop(stopTimeoutMs),
    () => stop(abandonedTimeoutMs),
  )
  const environment = createEnvironment(config)
  for (const note of [...config.notes, ...serviceManager.problems]) {
    environment.logger.log('warn', 'configuration-note', { note })
  }
  serviceManager.starting()
  server = await startServer(config, { failed: fail }, environment)
  // Scripts wait for this line, so it does not depend on --log-level.
  const where = server.clientAddresses.map(
    ({ host, port, socketPath }) => socketPath ?? `${isIPv6(host) ? `[${host}]` : host}:${port}`,
  )
  const status = `ready to serve client requests on ${where.join(', ')}`
  print(`quorate: ${status}\n`)
  serviceManager.serving(status)
  process.send?.('serving')
}
