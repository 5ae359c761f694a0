// Runs Node programs in a copy of the tree. Each has its own process group, so its child processes end with it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

/** These would change what a test does, or let it run a program without the bug. */
const notInherited = ['NODE_TEST_CONTEXT', 'REWRITE', 'SIMULATION_SEED', 'TEST_PROGRAM']
const running = new Set<number>()
process.on('exit', () => {
  for (const pid of running) endGroup(pid)
})

/** Where a program runs, and what it adds to the environment. */
export interface Place {
  readonly directory: string
  readonly env: Readonly<Record<string, string>>
}

export interface Ended {
  readonly code: number | null
  readonly isTimeout: boolean
  /** The end of its error output. */
  readonly errors: string
}

/** Runs Node until `take` returns false for a line of output, or no line comes for `secondsMax`. */
export async function eachLine(
  place: Place,
  options: readonly string[],
  secondsMax: number,
  take: (line: string) => boolean,
): Promise<Ended> {
  const inherited = Object.entries(process.env).filter(([name]) => !notInherited.includes(name))
  const env = {
    ...Object.fromEntries(inherited),
    ...place.env,
    NODE_OPTIONS: '--disable-warning=ExperimentalWarning',
  }
  const child = spawn(process.execPath, options, { cwd: place.directory, env, detached: true })
  const { pid } = child
  if (pid !== undefined) running.add(pid)
  const closed = once(child, 'close')
  let isTimeout = false
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-4_000)
  })
  const stop = (): void => {
    if (pid !== undefined && child.exitCode === null) endGroup(pid)
  }
  const watchdog = setTimeout(() => {
    isTimeout = true
    stop()
  }, secondsMax * 1000)
  let isEnough = false
  createInterface({ input: child.stdout }).on('line', (line) => {
    watchdog.refresh()
    if (isEnough || take(line)) return
    isEnough = true
    stop()
  })
  const [code] = (await closed) as [number | null]
  clearTimeout(watchdog)
  if (pid !== undefined) running.delete(pid)
  return { code, isTimeout, errors }
}

function endGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL')
  } catch {
    // The process has already ended.
  }
}
