import { Progress, replaceMessage } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { BatchProgress, BatchResult } from '../../streams/batch/index.ts'
import { exitCode } from '../exit-codes.ts'
import { printResult } from '../shared/output.ts'
import { onStopRequest } from '../shared/stop-requests.ts'
import { openKafkaClient } from '../topics/kafka-client.ts'
import { checkFile } from './program-file.ts'
import { RunArguments } from './run-arguments.ts'
import { Supervisor } from './supervisor.ts'
import { type Report, runWorker, withProgram } from './worker-process.ts'

const workersMax = 256
const restartsDefault = 10
/** Stop requests within this time count as one: npm and the launcher pass on a Ctrl-C that this process gets directly too. */
const sameRequestMs = 500

/** `quorate run`, and each of its worker processes. */
export async function runProgram(given: readonly string[]): Promise<void> {
  const args = new RunArguments(given)
  if (args.text('worker-since') !== undefined) return await runWorker(args)
  const { file, batch, workerOptions } = args
  const count = args.count('workers', 1) ?? 1
  const restartsMax = args.count('restarts', 0) ?? restartsDefault
  if (count > workersMax) throw new QuorateError('flag-invalid', `--workers can be at most ${workersMax}`)
  checkFile(file)
  // Connect once, so that a wrong address or password is reported at once and not after all restarts.
  const probe = await openKafkaClient(args)
  await probe.topics([]).finally(() => probe.close())
  if (args.has('cancel')) {
    const isCancelled = await withProgram(args, ({ library, client, program }) =>
      library.cancelBatch(client, program, { ...batch, ...workerOptions }),
    )
    const text = isCancelled ? 'The job is cancelled.' : 'There is no such job, or it is published already.'
    return printResult(args, text, { isCancelled })
  }
  const watcher = new Watcher(args, {
    args: ['run', `--worker-since=${args.startMs}`, ...given],
    count,
    restartsMax,
  })
  process.exitCode = await watcher.finish()
}

/** Shows what the workers report, and decides when they end. */
class Watcher {
  readonly #args: RunArguments
  readonly #count: number
  readonly #supervisor: Supervisor<Report>
  readonly #progress = new Progress(() => this.#line)
  #line = 'starting'
  #isStarted = false
  #result: BatchResult | undefined
  #failure: { readonly text: string; readonly exitCode: number } | undefined

  constructor(args: RunArguments, processes: { args: string[]; count: number; restartsMax: number }) {
    this.#args = args
    this.#count = processes.count
    this.#supervisor = new Supervisor<Report>({
      ...processes,
      reported: (worker, report) => this.#reported(worker, report),
      died: (worker, how, restartMs) => {
        if (restartMs !== undefined) return say(`worker ${worker} ${how}; restarting it in ${restartMs} ms`)
        this.#fail({
          text: `worker ${worker} ${how}, after ${processes.restartsMax} restarts`,
          exitCode: exitCode.failed,
        })
      },
    })
    let firstMs: number | undefined
    const stop = (): void => {
      firstMs ??= performance.now()
      if (performance.now() - firstMs > sameRequestMs) this.#supervisor.kill()
      else this.#supervisor.stop()
    }
    onStopRequest(stop)
  }

  /** Resolves with the exit code. */
  async finish(): Promise<number> {
    await this.#supervisor.ended
    this.#progress.end()
    if (this.#result !== undefined) {
      printResult(this.#args, resultText(this.#result), this.#result)
      return exitCode.ok
    }
    const isBatch = this.#args.batch !== undefined
    if (this.#failure !== undefined) say(this.#failure.text)
    if (isBatch && (this.#isStarted || this.#failure === undefined))
      say(
        'the job is not finished: the same command runs it again from its last commit, and --cancel discards it',
      )
    return this.#failure?.exitCode ?? (isBatch ? exitCode.failed : exitCode.ok)
  }

  #reported(worker: number, report: Report): void {
    if (report.kind === 'started') {
      if (!this.#isStarted)
        say(`${report.program} runs as a stream on ${counted(this.#count, 'worker')}; Ctrl-C stops it`)
      this.#isStarted = true
    } else if (report.kind === 'status') {
      const { lag, lateRecords, deadLetters } = report
      const others = `${counted(lateRecords, 'late record')}, ${counted(deadLetters, 'dead letter')}`
      this.#line = `lag ${lag.toLocaleString('en')}, ${others}`
    } else if (report.kind === 'progress') {
      this.#isStarted = true
      this.#line = progressText(report.progress)
    } else if (report.kind === 'published') {
      this.#result = { ...report.result, wasPublished: report.result.wasPublished && !this.#isStarted }
      this.#line = 'published'
      this.#supervisor.stop()
    } else if (report.kind !== 'failed') return
    else if (report.canPass) say(`worker ${worker}: ${report.text}`)
    else this.#fail(report)
  }

  #fail(failure: { readonly text: string; readonly exitCode: number }): void {
    this.#failure ??= failure
    this.#supervisor.stop()
  }
}

function progressText({ phase, offsetsRead, offsetCount, tasksFinished, taskCount }: BatchProgress): string {
  if (phase !== 'running') return phase
  const percent = Math.floor((100 * offsetsRead) / Math.max(1, offsetCount))
  return `read ${percent}% of ${counted(offsetCount, 'offset')}, finished ${tasksFinished} of ${counted(taskCount, 'task')}`
}

function resultText({ job, outputs, publishedAtMs, wasPublished }: BatchResult): string {
  const counts = Object.entries(outputs).map(([topic, count]) => `${counted(count, 'record')} in ${topic}`)
  const records = counts.join(', ') || 'no output'
  if (!wasPublished) return `The job ${job} is published: ${records}.`
  const time = new Date(publishedAtMs).toISOString()
  return `The job ${job} was published at ${time}: ${records}. To run it again, give it another name with --job.`
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}

/** Prints a message in place of the progress line. */
function say(text: string): void {
  replaceMessage(`quorate: ${text}\n`)
}
