/**
 * A scheduled save runs in a process of its own, with the code of `quorate backup save`. A thread would share the node's memory
 * budget and its thread pool, where a hanging DNS query delays syncs. The process pulls one part at a time, so no parts queue in
 * the node while the store is slow.
 */
import { dirname, join } from 'node:path'
import type { Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, messageOf, QuorateError, stackOf } from '../../base/util/index.ts'
import type { MeasuredBudget } from '../budget/index.ts'
import type { BackupConfig } from '../config/index.ts'
import type { ClusterSource, SaveBackup, ScheduledSave, WiredNode } from '../wiring/index.ts'
import { ownSource } from './own-source.ts'

/** The argument of the process, as JSON. */
export interface SaveOrder extends BackupConfig, ScheduledSave {
  readonly cluster: string
  readonly scratch: string
}

export type SourceCall =
  | { readonly method: 'keys' | 'open' | 'redis' }
  | { readonly method: 'read'; readonly range: Parameters<ClusterSource['read']> }

interface StreamMessage {
  readonly kind: 'next' | 'close'
  readonly stream: number
  readonly call: SourceCall
}

/** From the process. It awaits the `SourceReply` to each `next` and `close`. */
export type SaveMessage =
  | StreamMessage
  | { readonly kind: 'saved'; readonly cleanupProblem: string | undefined }
  | { readonly kind: 'failed'; readonly problem: string }

/** Without `part` and `problem`, the stream has ended. */
export interface SourceReply {
  readonly part?: unknown
  readonly problem?: string
}

type Outcome = Exclude<SaveMessage, StreamMessage>

/** In the data directory. */
export const scratchName = 'backup.tmp'

export function saveInProcess(backup: BackupConfig, wired: WiredNode, budget: MeasuredBudget): SaveBackup {
  const { disk, time, logger } = wired.platform
  const scratch = join(wired.config.dataDirectory, scratchName)
  return async (save, signal) => {
    requireSpace(wired, budget)
    await disk.makeDirectory(scratch)
    const order = { ...backup, ...save, scratch, cluster: formatId(wired.node.group.clusterId) }
    const streams = new SourceStreams(ownSource(wired, signal), time)
    const outcome = await runProcess(order, streams, signal).catch(
      (error: unknown): Outcome => ({ kind: 'failed', problem: messageOf(error) }),
    )
    streams.close()
    await disk.removeTree(scratch)
    if (outcome.kind === 'failed') throw new QuorateError('cancelled', outcome.problem)
    if (outcome.cleanupProblem !== undefined)
      logger.log('warn', 'backup-not-cleaned', { cause: outcome.cleanupProblem })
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

/** Settles when the process has ended. */
async function runProcess(order: SaveOrder, streams: SourceStreams, signal: AbortSignal): Promise<Outcome> {
  signal.throwIfAborted()
  const { fork } = process.getBuiltinModule('node:child_process')
  const child = fork(programPath(), [JSON.stringify(order)], {
    execArgv: [],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  })
  let outcome: Outcome | undefined
  const end = (known: Outcome): void => {
    outcome ??= known
    child.kill('SIGKILL')
  }
  signal.addEventListener('abort', () => end({ kind: 'failed', problem: messageOf(signal.reason) }))
  child.on('message', (message: SaveMessage) => {
    // A reply to a dead process fails, and its exit follows.
    if ('call' in message) void streams.reply(message).then((reply) => child.send(reply, () => undefined))
    else end(message)
  })
  const ending = await new Promise((resolve, reject) => {
    child.on('error', reject).on('exit', (code, killer) => resolve(killer ?? `code ${code}`))
  })
  return outcome ?? { kind: 'failed', problem: `the process of the save has ended with ${ending}` }
}

function programPath(): string {
  const filename = import.meta.filename
  return join(
    dirname(filename),
    filename.endsWith('.ts') ? '../../cli/backup/backup-worker.ts' : 'backup-worker.cjs',
  )
}

class SourceStreams {
  readonly #source: ClusterSource
  readonly #time: Time
  readonly #open = new Map<number, AsyncIterator<unknown>>()
  #isClosed = false

  constructor(source: ClusterSource, time: Time) {
    this.#source = source
    this.#time = time
  }

  async reply({ kind, stream, call }: StreamMessage): Promise<SourceReply> {
    await this.#time.yieldBulkTurn()
    try {
      if (kind === 'next' && !this.#isClosed)
        return { part: (await this.#streamOf(stream, call).next()).value }
      await this.#end(stream)
      return {}
    } catch (error) {
      return { problem: isQuorateError(error) ? error.message : stackOf(error) }
    }
  }

  /** It does not wait: a stream ends only after its current read. */
  close(): void {
    this.#isClosed = true
    for (const number of this.#open.keys()) this.#end(number).catch(() => undefined)
  }

  #streamOf(number: number, call: SourceCall): AsyncIterator<unknown> {
    const known = this.#open.get(number)
    if (known !== undefined) return known
    const parts = call.method === 'read' ? this.#source.read(...call.range) : this.#source[call.method]()
    const stream = parts[Symbol.asyncIterator]()
    this.#open.set(number, stream)
    return stream
  }

  async #end(number: number): Promise<void> {
    const stream = this.#open.get(number)
    this.#open.delete(number)
    await stream?.return?.()
  }
}
