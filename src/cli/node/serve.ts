import { print } from '../../base/terminal/index.ts'
import { configFromFlags, createEnvironment, parseFlags, readConfigFile } from '../../server/main/index.ts'
import { superviseProcesses } from './process-supervisor.ts'
import { readyStatusOf, runServer } from './run-server.ts'
import { connectServiceManager } from './service-manager.ts'

/** Runs one node until it is asked to stop, or until it fails for good. */
export async function runServe(args: readonly string[]): Promise<void> {
  const file = await readConfigFile(args, process.env)
  const flags = parseFlags(args, process.env, file)
  const config = configFromFlags(flags)
  const serviceManager = connectServiceManager()
  const stopping = (): void => serviceManager.stopping()
  const { processFlags } = config
  const environment = createEnvironment(config, processFlags && 'supervisor')
  for (const note of serviceManager.problems) environment.logger.log('warn', 'configuration-note', { note })
  serviceManager.starting()
  const status =
    processFlags === undefined
      ? readyStatusOf(await runServer(config, environment, stopping))
      : await superviseProcesses({ flags, config, processFlags, environment, stopping })
  // Scripts wait for this line, so it does not depend on --log-level.
  print(`quorate: ${status}\n`)
  serviceManager.serving(status)
  process.send?.('serving')
}
