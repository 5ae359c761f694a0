import { dirname, join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { QuorateError, systemCodeOf } from '../../base/util/index.ts'
import { errorCodes, type ParserRequest, type ParserResponse, Refusal } from '../../schemas/registry/index.ts'

const requestMsMax = 10_000
const heapMegabytesMax = 256
/** An idle thread ends after this time, to give its memory back. */
const idleMs = 60_000

/** Runs one parser request at a time in a worker thread, started when needed. Its timers are real, also in a test cluster. */
export class SchemaThread {
  readonly #limitMs: number
  readonly #program: string
  #worker: Worker | undefined
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(program: string = ownProgram(), limitMs: number = requestMsMax) {
    this.#limitMs = limitMs
    this.#program = program
  }

  /** Throws a `Refusal` for a request that exceeds the limits of time or memory. Error `stopped`. */
  async answer(request: ParserRequest): Promise<ParserResponse> {
    if (this.#isStopped) throw new QuorateError('stopped', 'this node has stopped')
    clearTimeout(this.#timer)
    try {
      const worker = this.#worker ?? (await this.#start())
      worker.ref()
      worker.postMessage(request)
      const answer = await this.#nextMessage(worker, this.#limitMs)
      worker.unref()
      this.#timer = setTimeout(() => this.#end(), idleMs).unref()
      return answer
    } catch (error) {
      this.#end()
      if (systemCodeOf(error) !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
      throw new Refusal(errorCodes.tooLarge, `The schema needs more than ${heapMegabytesMax} MiB of memory`)
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#end()
  }

  async #start(): Promise<Worker> {
    const resourceLimits = { maxOldGenerationSizeMb: heapMegabytesMax }
    const worker = new Worker(this.#program, { execArgv: [], env: {}, resourceLimits })
    this.#worker = worker.on('error', () => this.#worker === worker && this.#end())
    await this.#nextMessage(worker, undefined)
    return worker
  }

  #nextMessage(worker: Worker, limitMs: number | undefined): Promise<ParserResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<ParserResponse>()
    const exited = (): void => reject(new QuorateError('stopped', 'the thread for schemas has ended'))
    const expired = (): void =>
      reject(new Refusal(errorCodes.tooLarge, `The schema takes more than ${limitMs} ms to check`))
    const timer = limitMs === undefined ? undefined : setTimeout(expired, limitMs)
    worker.on('message', resolve).on('error', reject).on('exit', exited)
    return promise.finally(() => {
      clearTimeout(timer)
      worker.off('message', resolve).off('error', reject).off('exit', exited)
    })
  }

  #end(): void {
    clearTimeout(this.#timer)
    void this.#worker?.terminate()
    this.#worker = undefined
  }
}

function ownProgram(): string {
  const filename = import.meta.filename
  return join(dirname(filename), filename.endsWith('.ts') ? 'worker.ts' : 'schema-worker.cjs')
}
