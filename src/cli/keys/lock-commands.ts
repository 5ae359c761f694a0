import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { print } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Client, Lock } from '../../sdk/recipes/index.ts'
import { wholeSeconds } from '../shared/client-arguments.ts'
import { type KeyArguments, shownText } from '../shared/key-arguments.ts'
import { onStop, printJson } from '../shared/output.ts'

/** As in a shell, a command that a signal has ended gives this exit code plus the number of the signal. */
const signalExitCode = 128

/** Holds a lock while a command runs, or until the user stops it. */
export async function runLock(client: Client, args: KeyArguments): Promise<void> {
  const [name, ...command] = args.names
  if (!name) throw new QuorateError('flag-invalid', 'the name of the lock is missing')
  await own(args, `lock ${name}`, command, (options) => client.lock(name, options))
}

/** Leads while a command runs, or until the user stops it. */
export async function runElect(client: Client, args: KeyArguments): Promise<void> {
  const [name, value, ...command] = args.names
  if (!name) throw new QuorateError('flag-invalid', 'the name of the election is missing')
  if (value !== undefined) {
    await own(args, `leader of ${name}`, command, (options) => client.elect(name, value, options))
    return
  }
  const leader = await client.leader(name)
  if (leader === undefined) throw new QuorateError('invalid-argument', `nobody leads ${name}`)
  const text = process.stdout.isTTY ? shownText(Buffer.from(leader.value)) : leader.value
  if (args.isJson) printJson(leader)
  else print(`${text}\n`)
}

interface Wanted {
  readonly ttlSeconds?: number
  readonly waitMs: number
  readonly signal: AbortSignal
}

async function own(
  args: KeyArguments,
  what: string,
  command: readonly string[],
  acquire: (options: Wanted) => Promise<Lock>,
): Promise<void> {
  const stop = new AbortController()
  onStop(() => stop.abort())
  const ttl = args.text('ttl')
  const ttlSeconds = ttl === undefined ? undefined : wholeSeconds('--ttl', ttl)
  const waitMs = args.durationMs('wait', 0) ?? Number.POSITIVE_INFINITY
  await using lock = await acquire({
    waitMs,
    signal: stop.signal,
    ...(ttlSeconds !== undefined && { ttlSeconds }),
  })
  const [program, ...rest] = command
  if (program === undefined) {
    if (args.isJson) printJson({ fencingToken: lock.fencingToken })
    else print(`${what}, fencing token ${lock.fencingToken}\n`)
    await abortOf(AbortSignal.any([lock.signal, stop.signal]))
  } else await runWith(lock, stop.signal, program, rest)
  if (!stop.signal.aborted && lock.signal.aborted) throw lock.signal.reason
}

/** The command gets the fencing token in its environment, and SIGTERM when the lock is lost. Its exit code becomes ours. */
async function runWith(
  lock: Lock,
  stop: AbortSignal,
  program: string,
  rest: readonly string[],
): Promise<void> {
  const env = { ...process.env, QUORATE_FENCING_TOKEN: String(lock.fencingToken) }
  const child = spawn(program, rest, { stdio: 'inherit', env })
  const end = (): void => void child.kill('SIGTERM')
  for (const signal of [lock.signal, stop]) signal.addEventListener('abort', end)
  if (lock.signal.aborted || stop.aborted) end()
  const [code, signal] = await once(child, 'exit').catch((error: Error) => {
    throw new QuorateError('invalid-argument', `the command could not start: ${error.message}`)
  })
  process.exitCode = code ?? signalExitCode + (constants.signals[signal as NodeJS.Signals] ?? 0)
}

/** Waits for the abort, and keeps the process alive meanwhile, which an idle client does not. */
async function abortOf(signal: AbortSignal): Promise<void> {
  const alive = setInterval(() => undefined, 60_000)
  if (!signal.aborted) await once(signal, 'abort')
  clearInterval(alive)
}
