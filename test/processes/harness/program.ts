// One child process: its output, its signals and its exit. No process outlives the test that started it.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { killTree } from '../../support/processes.ts'
import { program } from '../../support/program.ts'

export const readyDeadlineMs = 60_000
const exitDeadlineMs = 20_000
/** Keeps translated sources, so that a node starts in half the time. */
export const compileCache: string = join(tmpdir(), 'quorate-test-compile-cache')

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/**
 * With `environment`, the command is a Node program: the test captures its output, and an IPC channel stops it even if the test
 * is killed. With `logPath`, it is any server or launcher: it inherits the environment, and appends its output to that file.
 */
type Launch = { readonly environment: NodeJS.ProcessEnv } | { readonly logPath: string }

export class Program {
  readonly #child: ChildProcess
  readonly #isLauncher: boolean
  readonly #wakers = new Set<() => void>()
  #exit: Exit | undefined
  stdout = ''
  stderr = ''

  constructor([file = '', ...args]: readonly string[], launch: Launch) {
    this.#isLauncher = 'logPath' in launch
    if ('logPath' in launch) {
      const log = openSync(launch.logPath, 'a')
      this.#child = spawn(file, args, { stdio: ['ignore', log, log] })
      closeSync(log)
      exitOnSignals()
    } else
      this.#child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'], env: launch.environment })
    running.add(this)
    this.#child.on('error', (error) => console.error(`${file}: ${error.message}`))
    for (const name of ['stdout', 'stderr'] as const) {
      this.#child[name]?.setEncoding('utf8').on('data', (text: string) => {
        this[name] += text
        this.#wake()
      })
    }
    // Use 'close', not 'exit': it comes after the last output.
    this.#child.on('close', (code, signal) => {
      running.delete(this)
      this.#exit = { code, signal }
      this.#wake()
    })
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get exit(): Exit | undefined {
    return this.#exit
  }

  send(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  /** Sends SIGKILL, also to the descendants of a launcher. */
  kill(): void {
    if (this.#isLauncher && this.pid !== 0 && this.#exit === undefined) killTree(this.pid)
    else this.send('SIGKILL')
  }

  /** Sends a message on the IPC channel and resolves with the next one that comes back. */
  async ask(message: object): Promise<unknown> {
    const response = once(this.#child, 'message', { signal: AbortSignal.timeout(readyDeadlineMs) })
    this.#child.send(message)
    return (await response)[0]
  }

  /** Resolves when the process has printed `text` to stdout or stderr. */
  async printed(text: string | RegExp, deadlineMs: number = readyDeadlineMs): Promise<void> {
    const has = (): boolean => (this.stdout + this.stderr).search(text) >= 0
    await this.#until(`print ${text}`, () => has() || this.#exit !== undefined, deadlineMs)
    assert.ok(
      has(),
      `the program ended (${JSON.stringify(this.#exit)}) before it printed ${text}:\n${this.stderr}`,
    )
  }

  async ended(deadlineMs: number = exitDeadlineMs): Promise<Exit> {
    await this.#until('end', () => this.#exit !== undefined, deadlineMs)
    return this.#exit ?? { code: null, signal: null }
  }

  async #until(what: string, isReached: () => boolean, deadlineMs: number): Promise<void> {
    const untilMs = performance.now() + deadlineMs
    while (!isReached()) {
      const leftMs = untilMs - performance.now()
      if (leftMs <= 0)
        throw new Error(`the program did not ${what} within ${deadlineMs} ms:\n${this.stdout}${this.stderr}`)
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs)
        const waker = (): void => {
          clearTimeout(timer)
          this.#wakers.delete(waker)
          resolve()
        }
        this.#wakers.add(waker)
      })
    }
  }

  #wake(): void {
    for (const waker of this.#wakers) waker()
  }
}

/** Starts the build under test, or the script at `path`. `wrapper` is a command that runs it, for example in a container. */
export function startProgram(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  wrapper: readonly string[] = [],
  path: string = programPath(),
): Program {
  // These variables would change flags.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(QUORATE|ETCD|NODE)_/.test(name))
  return new Program([...wrapper, process.execPath, path, ...args], {
    environment: { ...Object.fromEntries(inherited), NODE_COMPILE_CACHE: compileCache, ...environment },
  })
}

/** Runs the program until it exits by itself, and returns its exit code and output. */
export async function runToEnd(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Exit & { stdout: string; stderr: string }> {
  const child = startProgram(args, environment)
  const exit = await child.ended().catch((error: unknown) => {
    child.kill()
    throw error
  })
  return { ...exit, stdout: child.stdout, stderr: child.stderr }
}

/** Makes SIGINT and SIGTERM run the handlers of `exit`, which remove processes, namespaces and files. */
export function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    if (!process.listeners(signal).includes(exitBySignal)) process.on(signal, exitBySignal)
}

function exitBySignal(signal: NodeJS.Signals): void {
  console.error(`ended by ${signal}`)
  process.exit(130)
}

/** With QUORATE_TREE the processes run the sources of another tree. The sweeps use it to prove that they find mutants. */
function programPath(): string {
  return process.env.QUORATE_TREE === undefined ? program : join(process.env.QUORATE_TREE, 'src/cli/main.ts')
}

const running = new Set<Program>()
process.on('exit', () => {
  for (const each of running) each.kill()
})
