import type { Logger, NodeBudget, Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, type Steps } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import { copyKey, type Keyspace } from '../../redis/commands/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import {
  type BackupPart,
  type RedisSummary,
  type WholeSlots,
  wholeSlotsOf,
} from '../../redis-leaderless/backup/index.ts'
import {
  encodeModeRecord,
  type ModeRecord,
  type ModeRequest,
  type ModeResponse,
  modeRecordName,
  obstacleOf,
  retryMsAfter,
  roundFailureOf,
  type SurveyedNode,
} from '../redis-mode/index.ts'
import { askNodes, readRecord, recordMsMax, surveyMsMax } from './mode-calls.ts'

interface ConverterOptions {
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'list' | 'get'>
  readonly rpc: NodeRpc
  readonly time: Time
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  /** Scans the always-writable data of the whole cluster. */
  collect(): AsyncIterable<BackupPart>
  failed(error: unknown): void
}

/** One term of this node as the leader of the consistent databases. */
interface Term {
  /** Runs `work` on the dataset, and resolves with true when that is committed. After the term, it does nothing. */
  change(work: (dataset: Dataset) => Steps<void>): Promise<boolean>
}

/** A round may wait for a conditional write, which takes up to five seconds. */
const roundMsMax = 8_000
/** One change of the consistent database copies up to about this many bytes, in at most this many steps. */
const [changeBytes, changeStepsMax] = [1024 * 1024, 4_096]

/**
 * Converts database 0, on the leader of the consistent databases. Its term fences the copy, and the version of the record fences
 * the flip: the next leader commits a new version before it changes the database.
 */
export class Converter {
  readonly #options: ConverterOptions
  #progress = 'begins'
  #isRunning = false
  #notBeforeMs = 0
  #failureCount = 0

  constructor(options: ConverterOptions) {
    this.#options = options
  }

  /** Begins an attempt, unless one runs or has just failed. Returns what the conversion does or waits for. */
  request(term: Term): string {
    const { time, failed } = this.#options
    if (!this.#isRunning && time.monotonicMs() >= this.#notBeforeMs) {
      this.#isRunning = true
      this.#run(term).then(() => {
        this.#isRunning = false
      }, failed)
    }
    return this.#progress
  }

  async #run(term: Term): Promise<void> {
    const { catalog, logger } = this.#options
    try {
      const survey = await this.#askAll('survey', surveyMsMax)
      const { record, version } = await catalog.update(recordMsMax, () => ({
        changes: [],
        value: readRecord(catalog),
      }))
      if (record.mode === 'consistent') return
      const obstacle = obstacleOf(record, survey)
      if (obstacle === undefined) return await this.#attempt(term, record, version)
      this.#progress = `waits, because ${obstacle}`
      // An earlier leader has left the nodes fenced, so its attempt is aborted.
      if (record.isConverting === true) await this.#abort(term, record, version)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#progress = `has failed and will be tried again: ${error.message}`
      logger.log('warn', 'redis-conversion-failed', { cause: error.message })
    }
  }

  async #attempt(term: Term, before: ModeRecord, expected: number): Promise<void> {
    const { time, logger } = this.#options
    const version = await this.#commit({ mode: before.mode, isConverting: true }, expected)
    const startMs = time.monotonicMs()
    this.#progress = 'copies the data, and writes wait'
    logger.log('info', 'redis-conversion-begins')
    try {
      await this.#round('pause')
      await this.#round('freeze')
      const isEmpty = (await this.#round('settle')).every((response) => response.isEmpty === true)
      await change(term, flush)
      const keys = isEmpty ? 0 : await this.#copy(term)
      await this.#round('seal')
      this.#note('flip')
      await this.#commit({ mode: 'consistent' }, version)
      logger.log('info', 'redis-converted', { keys, pausedMs: Math.round(time.monotonicMs() - startMs) })
    } catch (error) {
      if (!isQuorateError(error)) throw error
      await this.#abort(term, before, version).catch(ignoreQuorateError)
      const [nowMs, isShortage] = [time.monotonicMs(), error.code === 'overloaded']
      if (readRecord(this.#options.catalog).record.isConverting !== true)
        this.#notBeforeMs = nowMs + retryMsAfter(nowMs - startMs, ++this.#failureCount, isShortage)
      throw error
    }
  }

  /** Ends an attempt. The copy is deleted only after the commit, which fails if a flip with an unknown outcome has happened. */
  async #abort(term: Term, { mode }: ModeRecord, version: number): Promise<void> {
    await this.#commit({ mode }, version)
    await change(term, flush)
  }

  #note(round: string): void {
    this.#options.logger.log('debug', 'redis-conversion-round', { round })
  }

  #commit(record: ModeRecord, expected: number): Promise<number> {
    const change = { name: modeRecordName, value: encodeModeRecord(record), expected }
    return this.#options.catalog.commit([change], { timeoutMs: recordMsMax })
  }

  /** Sends one round to all nodes. Error `cluster-unhealthy`: a node has not completed it. */
  async #round(request: ModeRequest): Promise<readonly ModeResponse[]> {
    this.#note(request)
    const responses = await this.#askAll(request, roundMsMax)
    const failure = roundFailureOf(responses)
    if (failure !== undefined) throw new QuorateError('cluster-unhealthy', failure)
    return responses.flatMap(({ response }) => (typeof response === 'string' ? [] : [response]))
  }

  #askAll(request: ModeRequest, timeoutMs: number): Promise<SurveyedNode[]> {
    return askNodes(this.#options, this.#options.nodes.list().ids, request, timeoutMs)
  }

  /** Copies the always-writable data into the consistent database 0, and resolves with the number of keys. */
  async #copy(term: Term): Promise<number> {
    const { time, budget, collect } = this.#options
    let keyCount = 0
    function* copySlots({ keyspace, slots }: WholeSlots, target: Keyspace): Steps<void> {
      for (const slot of slots) {
        for (const page of keyspace.keysOf(slot)) {
          for (const key of page) {
            yield* copyKey({ keyspace, key }, { keyspace: target, key })
            keyCount++
            yield
          }
        }
      }
    }
    for await (const whole of wholeSlotsOf(completePieces(collect()), time.wallMs())) {
      this.#note('copy')
      let steps: Steps<void> | undefined
      // A large key takes several changes. No client sees the database before the flip.
      for (let isDone = whole.slots.length === 0; !isDone;) {
        const shortage = budget?.shortage('redis')
        if (shortage !== undefined)
          throw new QuorateError(
            'overloaded',
            `the ${shortage.resource} has no room for a second copy of the data`,
          )
        await change(term, function* (dataset) {
          steps ??= copySlots(whole, dataset.keyspace(0))
          const endBytes = dataset.counts(0).bytes + changeBytes
          for (
            let count = 0;
            !isDone && count < changeStepsMax && dataset.counts(0).bytes < endBytes;
            count++
          ) {
            isDone = steps.next().done === true
            yield
          }
        })
      }
    }
    return keyCount
  }
}

async function change(term: Term, work: (dataset: Dataset) => Steps<void>): Promise<void> {
  if (!(await term.change(work)))
    throw new QuorateError(
      'leader-changed',
      'the consistent databases have lost their leader, or its disk is full',
    )
}

function flush(dataset: Dataset): Steps<void> {
  return dataset.keyspace(0).flush()
}

/** Yields the updates of all nodes. Error `cluster-unhealthy`: the last writes of a node may be missing. */
async function* completePieces(parts: AsyncIterable<BackupPart>): AsyncGenerator<Uint8Array, void, void> {
  for await (const { updates, summary } of parts) {
    if (summary === '') yield updates
    else {
      const { absentMembers }: RedisSummary = JSON.parse(summary)
      if (absentMembers.length === 0) return
      const text = `the writes of member ${absentMembers.join(', ')} have not reached the others`
      throw new QuorateError('cluster-unhealthy', text)
    }
  }
}

function ignoreQuorateError(error: unknown): void {
  if (!isQuorateError(error)) throw error
}
