// Checks the mutants that only show on a real kernel. A sweep of `npm run kernel` has to pass without the bug and to fail
// with it.
import { join } from 'node:path'
import type { Outcome } from './checks.ts'
import { eachLine } from './children.ts'
import type { Tree } from './tree.ts'

const root = join(import.meta.dirname, '..', '..')
const sweepSecondsMax = 1_200
/** A fixed seed, so that each run tests the same points. */
const fixed = ['--seed', '1', '--jobs', '1']
const usageExitCode = 2

/**
 * `sweep` holds options of `npm run kernel`. Returns a text if the sweep cannot run on this machine. Throws if the unchanged
 * tree fails.
 */
export async function runSweep(tree: Tree, sweep: readonly string[]): Promise<Outcome | string> {
  const startedMs = performance.now()
  const unchanged = await runKernel(sweep)
  if (unchanged.code === usageExitCode) return unchanged.errors.trim()
  if (unchanged.code !== 0)
    throw new Error(`the unchanged tree fails in the kernel sweep: ${unchanged.lines.join('\n')}`)
  const { code, lines } = await runKernel([...sweep, '--tree', tree.directory])
  const isNoticed = code === 1
  const check = isNoticed ? `npm run kernel -- ${sweep.join(' ')}` : undefined
  return {
    check,
    by: isNoticed ? 'kernel' : undefined,
    facts: lines.join('\n'),
    simulatedSeconds: 0,
    realSeconds: (performance.now() - startedMs) / 1000,
    hung: undefined,
    isBroken: false,
    isNoticed,
    noticed: { kernel: check },
  }
}

async function runKernel(options: readonly string[]) {
  const lines: string[] = []
  const ended = await eachLine(
    root,
    ['test/kernel/main.ts', ...fixed, ...options],
    sweepSecondsMax,
    (line) => {
      lines.push(line)
      return true
    },
  )
  if (ended.isTimeout) throw new Error(`the kernel sweep did not end within ${sweepSecondsMax} s`)
  return { ...ended, lines }
}
