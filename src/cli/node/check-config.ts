import { availableParallelism } from 'node:os'
import { createNodeDisk } from '../../base/platform/index.ts'
import {
  checkFiles,
  configFromFlags,
  parseFlags,
  planProcesses,
  processListenersOf,
  readConfigFile,
  refuseStoredProcesses,
  storedProcesses,
} from '../../server/main/index.ts'
import { printLine } from '../shared/output.ts'

/** `quorate check-config`. It opens no port and writes no file, so it can run beside the node. Errors: those of a start. */
export async function runCheckConfig(args: readonly string[]): Promise<void> {
  const config = configFromFlags(parseFlags(args, process.env, await readConfigFile(args, process.env)))
  await checkFiles(config)
  const disk = createNodeDisk()
  if (config.processFlags === undefined) await refuseStoredProcesses(disk, config)
  else {
    const machine = { cores: availableParallelism(), stored: await storedProcesses(disk, config) }
    processListenersOf({ config, plan: planProcesses(config, config.processFlags, machine), secret: '' })
  }
  for (const note of config.notes) printLine(`note: ${note}`)
  printLine('the configuration is valid')
}
