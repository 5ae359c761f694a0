/**
 * A continuous backup runs in a process of its own, with the code of `quorate backup save`. A thread would share the node's
 * memory budget and its thread pool, where a hanging DNS query delays syncs. The process pulls one part at a time, so no parts
 * queue in the node while the store is slow.
 */
import { dirname, join } from 'node:path'
import type { Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, messageOf, QuorateError, stackOf } from '../../base/util/index.ts'
import type { BackupEvent } from '../backup-store/index.ts'
import type { MeasuredBudget } from '../budget/index.ts'
import type { BackupConfig } from '../config/index.ts'
import type { IncrementSource } from '../increments/index.ts'
import type { BackupLease, ClusterSource, RunBackup, WiredNode } from '../wiring/index.ts'
import { ownSource } from './own-source.ts'

/** The argument of the process, as JSON. */
export interface SaveOrder extends BackupConfig, Pick<BackupLease, 'marks'> {
  readonly cluster: string
  readonly scratch: string
}

/** What the process can ask of the node. Each call is a stream. */
export interface NodeCalls extends ClusterSource {
  readonly increment: IncrementSource['read']
  announce(...marks: Parameters<BackupLease['announce']>): AsyncIterable<true>
  loggedBytes(): AsyncIterable<number>
}

export interface StreamMessage {
  readonly kind: 'next' | 'close'
  readonly stream: number
  /** Only in the first message of the stream. */
  readonly call?: { readonly method: keyof NodeCalls; readonly args: readonly unknown[] } | undefined
}

/** From the process. It awaits the `SourceReply` to each `next` and `close`. */
export type SaveMessage = StreamMessage | BackupEvent | { readonly kind: 'failed'; readonly problem: string }

/** Without `part` and `problem`, the stream has ended. */
export interface SourceReply {
  readonly stream: number
  readonly part?: unknown
  readonly problem?: string
}

/** In the data directory. */
export const scratchName = 'backup.tmp'

export function backUpInProcess(backup: BackupConfig, wired: WiredNode, budget: MeasuredBudget): RunBackup {
  const { disk, time, logger } = wired.platform
  const scratch = join(wired.config.dataDirectory, scratchName)
  return async (lease, signal) => {
    await disk.makeDirectory(scratch)
    const [source, increments] = [ownSource(wired, signal), wired.openIncrements()]
    const calls: NodeCalls = {
      ...source,
      keys() {
        requireSpace(wired, budget)
        return source.keys()
      },
      increment: (request) => increments.read(request),
      async *announce(...marks) {
        await lease.announce(...marks)
        yield true
      },
      async *loggedBytes() {
        yield wired.node.log.gauges.bytesWritten
      },
    }
    const report = (event: BackupEvent): void => {
      if (event.kind === 'saved') lease.saved(event.savedMs, event.problem)
      else if ('problem' in event) logger.log('warn', `backup-${event.kind}`, { cause: event.problem })
      else logger.log('info', `backup-${event.kind}`, { url: backup.url })
    }
    const streams = new SourceStreams(calls, time)
    const order = { ...backup, marks: lease.marks, scratch, cluster: formatId(wired.node.group.clusterId) }
    const problem = await runProcess(order, streams, report, signal).catch(messageOf)
    streams.close()
    increments.close()
    await disk.removeTree(scratch)
    throw new QuorateError('cancelled', problem)
  }
}

/** The node and the process each write a copy of the keys, which must not use up the space for clients. */
function requireSpace({ backend }: WiredNode, budget: MeasuredBudget): void {
  const { disk } = budget.status()
  const bytes = 2 * backend.sizeBytes().used
  if (disk !== undefined && disk.freeBytes - bytes < disk.reserveBytes)
    throw new QuorateError(
      'disk-full',
      `a save needs ${bytes} free bytes in the data directory, besides the reserve`,
    )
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
    execArgv: [],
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
  return join(
    dirname(filename),
    filename.endsWith('.ts') ? '../../cli/backup/backup-worker.ts' : 'backup-worker.cjs',
  )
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

  /** It does not wait: a stream ends only after its current read. */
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
