import { setTimeout as sleep } from 'node:timers/promises'
import { printMessage } from '../../base/terminal/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { obstaclesToStop, verdictOnStop } from '../../server/checkup/index.ts'
import { exitCode } from '../exit-codes.ts'
import { askCluster } from '../inspect/doctor.ts'
import { invalid } from '../shared/client-arguments.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printLine } from '../shared/output.ts'

const pollMs = 1_000

/** The exit code is 1 if a group needs the node for its majority. */
export async function runCanStop(args: KeyArguments): Promise<void> {
  const [, name = ''] = args.exactly('can-stop', 'NAME')
  const obstacles = await awaitNoObstacles(args, name)
  const canStop = obstacles.length === 0
  if (args.isJson) printJson({ name, canStop, obstacles })
  else for (const line of verdictOnStop(name, obstacles)) printLine(line)
  if (!canStop) process.exitCode = exitCode.failed
}

/** Polls until nothing prevents the stop or `--wait` has passed, and returns the remaining obstacles. */
async function awaitNoObstacles(args: KeyArguments, name: string): Promise<readonly string[]> {
  const endMs = performance.now() + (args.durationMs('wait', 0) ?? 0)
  let shown = ''
  const showWait = (cause: string): void => {
    if (process.stderr.isTTY && cause !== shown) printMessage(`waiting: ${cause}\n`)
    shown = cause
  }
  for (; ; await sleep(pollMs)) {
    try {
      const obstacles = await obstaclesNow(args, name)
      if (obstacles.length === 0 || performance.now() >= endMs) return obstacles
      showWait(obstacles.join('; '))
    } catch (error) {
      // A lost connection is retried: the endpoint may be the node that was just restarted.
      if (!isQuorateError(error, 'connection-lost') || performance.now() >= endMs) throw error
      showWait(error.message)
    }
  }
}

async function obstaclesNow(args: KeyArguments, name: string): Promise<readonly string[]> {
  const { checkup } = await askCluster(args)
  const names = checkup.nodes.map((node) => node.name)
  if (!names.includes(name)) throw invalid(`there is no member "${name}"; there are: ${names.join(', ')}`)
  return obstaclesToStop(checkup, name)
}
