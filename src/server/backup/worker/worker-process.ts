/**
 * A continuous backup runs in a process of its own, with the code of `quorate backup save`. A thread would share the node's
 * memory budget and its thread pool, where a hanging DNS query delays syncs. The process pulls one part at a time, so no parts
 * queue in the node while the store is slow.
 */
import { dirname, join } from 'node:path'
import type { Time } from '../../../base/io/index.ts'
import { isQuorateError, messageOf, stackOf } from '../../../base/util/index.ts'
import type { BackupEvent } from '../store/index.ts'
import type { NodeCalls, SaveMessage, SaveOrder, SourceReply, StreamMessage } from './backup-messages.ts'

/** A small young generation suffices, because the data is in buffers. V8 would grow it to several times the live memory. */
const semiSpaceMiBMax = 4
/** glibc returns a freed buffer of this size to the system. It would raise the threshold by itself, and keep ever more memory. */
const mappedBytesMin = 128 * 1024

export interface WorkerHost {
  readonly calls: NodeCalls
  readonly time: Time
  report(event: BackupEvent): void
}

/** Runs the process until it fails or `signal` ends it, and resolves with the cause. */
export async function runBackupWorker(
  order: SaveOrder,
  { calls, time, report }: WorkerHost,
  signal: AbortSignal,
): Promise<string> {
  const streams = new SourceStreams(calls, time)
  const problem = await runProcess(order, streams, report, signal).catch(messageOf)
  streams.close()
  return problem
}

/** Resolves with the cause when the process has ended. */
async function runProcess(
  order: SaveOrder,
  streams: SourceStreams,
  report: (event: BackupEvent) => void,
  signal: AbortSignal,
): Promise<string> {
  signal.throwIfAborted()
  const { fork } = process.getBuiltinModule('node:child_process')
  const child = fork(programPath(), [JSON.stringify(order)], {
    execArgv: [`--max-semi-space-size=${semiSpaceMiBMax}`],
    env: { MALLOC_MMAP_THRESHOLD_: `${mappedBytesMin}`, ...process.env },
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  })
  let problem: string | undefined
  const end = (known: string): void => {
    problem ??= known
    child.kill('SIGKILL')
  }
  signal.addEventListener('abort', () => end(messageOf(signal.reason)))
  child.on('message', (message: SaveMessage) => {
    // A reply to a dead process fails, and its exit follows.
    if ('stream' in message) void streams.reply(message).then((reply) => child.send(reply, () => undefined))
    else if (message.kind === 'failed') end(message.problem)
    else report(message)
  })
  const ending = await new Promise((resolve, reject) => {
    child.on('error', reject).on('exit', (code, killer) => resolve(killer ?? `code ${code}`))
  })
  return problem ?? `the process of the backup has ended with ${ending}`
}

function programPath(): string {
  const filename = import.meta.filename
  return join(dirname(filename), filename.endsWith('.ts') ? './backup-worker.ts' : './backup-worker.cjs')
}

class SourceStreams {
  readonly #calls: NodeCalls
  readonly #time: Time
  readonly #open = new Map<number, AsyncIterator<unknown>>()
  #isClosed = false

  constructor(calls: NodeCalls, time: Time) {
    this.#calls = calls
    this.#time = time
  }

  async reply({ kind, stream, call }: StreamMessage): Promise<SourceReply> {
    await this.#time.yieldBulkTurn()
    try {
      if (call !== undefined && !this.#isClosed) {
        const parts: AsyncIterable<unknown> = Reflect.apply(this.#calls[call.method], undefined, call.args)
        this.#open.set(stream, parts[Symbol.asyncIterator]())
      }
      if (kind === 'next') return { stream, part: (await this.#open.get(stream)?.next())?.value }
      await this.#end(stream)
      return { stream }
    } catch (error) {
      return { stream, problem: isQuorateError(error) ? error.message : stackOf(error) }
    }
  }

  /** Closes all streams without waiting, because a stream ends only after its current read. */
  close(): void {
    this.#isClosed = true
    for (const number of this.#open.keys()) this.#end(number).catch(() => undefined)
  }

  async #end(number: number): Promise<void> {
    const stream = this.#open.get(number)
    this.#open.delete(number)
    await stream?.return?.()
  }
}
