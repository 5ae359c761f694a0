import type { KeyStore } from '../../sdk/api/index.ts'
import { callFields, describe, invalid, optional, readFields } from '../../sdk/arguments/index.ts'
import type { Messaging } from '../../sdk/messaging/index.ts'
import { SparseWarnings } from '../../sdk/topics/index.ts'
import {
  type BatchInput,
  type BatchProgress,
  type BatchResult,
  cancelJob,
  type JobSettings,
  type Request,
  requestOf,
  runJob,
} from '../batch/index.ts'
import { openStores, removeStores } from '../disk/index.ts'
import { type Program, planOf } from '../program/index.ts'
import { inputFields } from './batch-input.ts'
import type { WorkerOptions } from './contract.ts'
import { linkOf, workerFields } from './options.ts'

export interface BatchOptions extends BatchInput, WorkerOptions {
  /** Ends this worker with the error `cancelled`. The job can be resumed. */
  readonly signal?: AbortSignal | undefined
  /** Called several times a second. */
  readonly onProgress?: ((progress: BatchProgress) => void) | undefined
}

type Client = Pick<Messaging, 'topic'> & Partial<Pick<KeyStore, 'list'>>

/**
 * Runs a program over a fixed input, together with all other workers of the job. Resolves when the output is published: all at
 * once for readers of committed records, and only once. After an error or a crash, the same call resumes the job. Errors: those
 * of `startWorker` and of the program, `offset-out-of-range`, `revision-compacted`, `cancelled`.
 */
export async function runBatch(
  client: Client,
  program: Program,
  options: BatchOptions,
): Promise<BatchResult> {
  return await withJob({ call: 'runBatch', client, program, options }, runJob)
}

/**
 * Discards the job that these options name, with all that it has computed. Its workers end with the error `cancelled`. Returns
 * false if the job is published already, or there is no such job.
 */
export async function cancelBatch(client: Client, program: Program, options: BatchOptions): Promise<boolean> {
  return await withJob({ call: 'cancelBatch', client, program, options }, cancelJob)
}

async function withJob<Result>(
  {
    call,
    client,
    program,
    options,
  }: { call: string; client: Client; program: Program; options: BatchOptions },
  work: (settings: JobSettings, request: Request) => Promise<Result>,
): Promise<Result> {
  const link = linkOf(client, `${call}: the first argument`)
  const readers = {
    ...inputFields,
    ...workerFields,
    signal: callFields.signal,
    onProgress: optional(readListener),
  }
  const fields = readFields(call, options, readers)
  const { job, request } = requestOf(fields)
  const directory = fields.stateDirectory
  const warnings = new SparseWarnings(link.time, link.warn)
  const settings: JobSettings = {
    ...fields,
    link,
    job,
    warn: (text) => warnings.add(text),
    keyStore: client.list === undefined ? undefined : (client as Pick<KeyStore, 'list'>),
    planOf: (name) => planOf(program, name),
    openStores: (name) => openStores({ directory, name, time: link.time }),
    removeStores: (name) => removeStores({ directory, name }),
  }
  return await work(settings, request).finally(() => warnings.end())
}

function readListener(given: unknown, name: string): (progress: BatchProgress) => void {
  if (typeof given === 'function') return given as (progress: BatchProgress) => void
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}
