import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { isQuorateError, QuorateError, stackOf } from '../../base/util/index.ts'
import type { BrokerClient } from '../../sdk/client/index.ts'
import type { BatchProgress, BatchResult } from '../../streams/batch/index.ts'
import type { Program } from '../../streams/program/index.ts'
import { exitCodeOf } from '../exit-codes.ts'
import { endpointsOf, loginOf } from '../shared/member-flags.ts'
import { brokersOf, mechanismOf } from '../topics/kafka-client.ts'
import { type Library, libraryOf, loadProgram } from './program-file.ts'
import type { RunArguments } from './run-arguments.ts'

const statusMs = 1_000

/** What a worker tells its supervisor. */
export type Report =
  | { readonly kind: 'started'; readonly program: string }
  | {
      readonly kind: 'status'
      readonly lag: number
      readonly lateRecords: number
      readonly deadLetters: number
    }
  | { readonly kind: 'progress'; readonly progress: BatchProgress }
  | { readonly kind: 'published'; readonly result: BatchResult }
  | { readonly kind: 'failed'; readonly text: string; readonly exitCode: number; readonly canPass: boolean }

interface Loaded {
  readonly library: Library
  readonly client: Pick<BrokerClient, 'topic' | 'close'>
  readonly program: Program
}

/** Runs one worker process from its start to its end. */
export async function runWorker(args: RunArguments): Promise<void> {
  const stopping = new AbortController()
  const { signal } = stopping
  // A terminal sends its signals to the workers, too.
  for (const event of ['message', 'disconnect', 'SIGINT', 'SIGTERM'])
    process.on(event, () => stopping.abort())
  process.on('SIGHUP', () => undefined)
  if (process.connected === false) return
  try {
    await withProgram(args, async (loaded) => {
      const { library, client, program } = loaded
      const { batch, workerOptions } = args
      if (batch === undefined) return await runStream(loaded, args, signal)
      const onProgress = (progress: BatchProgress): void => void report({ kind: 'progress', progress })
      const result = await library.runBatch(client, program, {
        ...batch,
        ...workerOptions,
        signal,
        onProgress,
      })
      await report({ kind: 'published', result })
    })
  } catch (error) {
    if (signal.aborted && isQuorateError(error, 'cancelled')) return
    const canPass = isQuorateError(error) && (error.retriable || error.code === 'outcome-unknown')
    await report({ kind: 'failed', text: textOf(error), exitCode: exitCodeOf(error), canPass })
    process.exitCode = exitCodeOf(error)
  }
}

/** Loads the program, and connects for the time of `work`. */
export async function withProgram<Result>(
  args: RunArguments,
  work: (loaded: Loaded) => Promise<Result>,
): Promise<Result> {
  const program = await loadProgram(args.file)
  const library = libraryOf(args.file)
  try {
    const client = clientOf(library, args)
    return await work({ library, client, program }).finally(() => client.close())
  } catch (error) {
    if (!isQuorateError(error)) throw error
    throw new QuorateError(error.code, error.message, { cause: error.cause })
  }
}

async function runStream(
  { library, client, program }: Loaded,
  args: RunArguments,
  signal: AbortSignal,
): Promise<void> {
  const worker = await library.startWorker(client, program, args.workerOptions)
  signal.addEventListener('abort', () => void worker.stop())
  if (signal.aborted) void worker.stop()
  void report({ kind: 'started', program: program.name })
  const showStatus = async (): Promise<void> => {
    for (; process.stderr.isTTY; await sleep(statusMs)) {
      const { lag, lateRecords = 0, deadLetters = 0 } = (await worker.status().catch(() => undefined)) ?? {}
      if (lag !== undefined) await report({ kind: 'status', lag, lateRecords, deadLetters })
    }
  }
  void showStatus()
  await worker.done
}

function clientOf({ connect }: Library, args: RunArguments): Loaded['client'] {
  const [login, tls, sasl] = [loginOf(args, ''), args.tlsFiles(), mechanismOf(args)]
  if (sasl === 'OAUTHBEARER')
    throw new QuorateError('flag-invalid', 'quorate run cannot log in with OAUTHBEARER')
  const options = {
    ...(login && { user: login.name, password: login.password, sasl }),
    tls,
    schemaRegistry: args.text('schema-registry'),
  }
  const { servers } = args
  if (servers?.kind !== 'brokers') return connect(endpointsOf(args), options)
  const brokers = brokersOf(servers.text).map(
    ({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`,
  )
  return connect({ ...options, brokers })
}

/** Formats an error. If a handler of the program has thrown it, the text includes that stack trace. */
function textOf(error: unknown): string {
  if (!isQuorateError(error)) return inspect(error)
  const { code, message, cause } = error
  const isOfProgram = code === 'invalid-argument' && cause instanceof Error && !isQuorateError(cause)
  return isOfProgram ? `${message}\n${stackOf(cause)}` : message
}

function report(message: Report): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()) ?? resolve())
}
