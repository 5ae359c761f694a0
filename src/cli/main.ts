/** Entry point of the executable. Each command has its own file. */

import { print } from '../base/terminal/index.ts'
import { clientCommands } from '../server/main/index.ts'
import { trialCommand } from './backup/trial.ts'
import { runTrialNode } from './backup/trial-node.ts'
import { clusterHelpText, helpText, versionText } from './help.ts'
import { loadClientCommands } from './lazy.cjs'
import { runCheckConfig } from './node/check-config.ts'
import { runCluster } from './node/cluster.ts'
import { childCommand } from './node/process-messages.ts'
import { runServe } from './node/serve.ts'
import { runSupervisedProcess } from './node/supervised-process.ts'
import { endWithError } from './report-error.ts'

async function run(args: readonly string[]): Promise<void> {
  const [first = '', ...rest] = args
  if (clientCommands.includes(first)) await loadClientCommands().runClientCommand(args)
  else if (first === 'help' && clientCommands.includes(rest[0] ?? '')) await run([...rest, '--help'])
  else if (first === 'help' || args.some((arg) => ['-h', '-help', '--help'].includes(arg))) {
    const isAboutCluster = first === 'cluster' || (first === 'help' && rest[0] === 'cluster')
    print(isAboutCluster ? clusterHelpText() : helpText())
  } else if (
    ['-v', 'version'].includes(first) ||
    args.some((arg) => ['-version', '--version'].includes(arg))
  ) {
    print(versionText())
  } else if (first === 'cluster') await runCluster(rest)
  else if (first === 'check-config') await runCheckConfig(rest)
  else if (first === childCommand) await runSupervisedProcess(rest[0] ?? '')
  else if (first === trialCommand) await runTrialNode(rest)
  else await runServe(first === 'serve' ? rest : args)
}

// The reader of the output may go away, for example a closed terminal. The program keeps running.
process.stdout.on('error', () => undefined)
run(process.argv.slice(2)).catch(endWithError)
