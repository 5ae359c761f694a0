import { performance } from 'node:perf_hooks'
import { isDeepStrictEqual } from 'node:util'
import { getHeapStatistics } from 'node:v8'
import { type ErrorCode, isQuorateError, type SeededRandom } from '../../src/base/util/index.ts'
import { GrpcError } from '../../src/net/grpc/index.ts'

/** A decoder of bytes that may come from a hostile client, a faulty peer or a failing disk. */
export interface FuzzTarget {
  readonly name: string
  /** Valid inputs, made by the encoders. */
  readonly seeds: readonly Uint8Array[]
  /** Returns the decoded value, or a promise of it if the decoder reads through the interfaces of `io`. */
  readonly read: (input: Uint8Array) => unknown
  /** The error codes that it may throw; `grpc` is any GrpcError. */
  readonly refusals: readonly (ErrorCode | 'grpc')[]
  /** Encodes a value. Decoding the result must give the same value. */
  readonly write?: (value: never) => Uint8Array
  /** Corrects the checksums, so that the code behind them is tested. */
  readonly seal?: (input: Uint8Array) => Uint8Array
  /** A change that knows the format. Half of the inputs come from it. */
  readonly mutate?: (random: SeededRandom, input: Uint8Array) => Uint8Array
  /** A whole node runs each input. It has higher limits, and the seeds are not tried truncated at each byte. */
  readonly isSlow?: true
  /** Stops what `read` has started. */
  readonly end?: () => Promise<void>
  /** Checks a decoded value and returns a problem. */
  readonly judge?: (value: never, input: Uint8Array) => string | undefined
}

/** The result of one input. An input with a new `signature` is kept for further changes. */
export type Outcome =
  | { readonly kind: 'read' | 'refused'; readonly signature: string }
  | { readonly kind: 'finding'; readonly what: string }

/** Limit of the CPU time for one input. A slower input is measured again before it counts as a finding. */
const processorMsMax = 100
/** Memory limit for one input. It grows with the size of the input, not with the lengths that the input claims. */
const allowance = { bytes: 8 * 1024 * 1024, bytesPerByte: 1000 }

/** A node runs many requests for one input, and one of them may be a script that it ends after a second. */
const slowFactor = 20

/** Decodes `input` and checks the result, the time and the memory. */
export async function tryInput(target: FuzzTarget, input: Uint8Array): Promise<Outcome> {
  const { outcome, elapsedMs, bytes } = await measure(target, input)
  if (outcome.kind === 'finding') return outcome
  const factor = target.isSlow ? slowFactor : 1
  if (elapsedMs > factor * processorMsMax) {
    const usedMs = await leastOfThree(async () => (await measure(target, input)).usedMs)
    if (usedMs > factor * processorMsMax) return { kind: 'finding', what: `takes ${usedMs.toFixed(0)} ms` }
  }
  if (bytes > factor * allowance.bytes + allowance.bytesPerByte * input.length) {
    const allocated = await leastOfThree(async () => (await measure(target, input)).bytes)
    if (allocated > factor * allowance.bytes)
      return { kind: 'finding', what: `allocates ${allocated >> 20} MiB` }
  }
  return outcome
}

/** The minimum leaves out the effects of other processes and of garbage collection. */
async function leastOfThree(value: () => Promise<number>): Promise<number> {
  return Math.min(await value(), await value(), await value())
}

interface Measured {
  readonly outcome: Outcome
  readonly elapsedMs: number
  readonly usedMs: number
  /** Allocated bytes inside and outside of the heap; too small if garbage was collected meanwhile. */
  readonly bytes: number
}

async function measure(target: FuzzTarget, input: Uint8Array): Promise<Measured> {
  const bytesBefore = allocatedBytes()
  const startedAt = performance.now()
  const before = process.cpuUsage()
  const outcome = await readOnce(target, input)
  const { user, system } = process.cpuUsage(before)
  const elapsedMs = performance.now() - startedAt
  return { outcome, elapsedMs, usedMs: (user + system) / 1000, bytes: allocatedBytes() - bytesBefore }
}

function allocatedBytes(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics()
  return heap + external
}

async function readOnce(target: FuzzTarget, input: Uint8Array): Promise<Outcome> {
  let value: unknown
  try {
    const result = target.read(input)
    value = result instanceof Promise ? await result : result
  } catch (error) {
    return judgeError(target, error)
  }
  const wrong = target.judge?.(value as never, input) ?? (await judgeRewriting(target, value))
  if (wrong !== undefined) return { kind: 'finding', what: wrong }
  return { kind: 'read', signature: shapeOf(value, 0) }
}

function judgeError(target: FuzzTarget, error: unknown): Outcome {
  if (error instanceof GrpcError && target.refusals.includes('grpc')) {
    return { kind: 'refused', signature: `grpc ${error.status} ${wordsOf(error.message)}` }
  }
  if (isQuorateError(error) && target.refusals.includes(error.code)) {
    if (error.message.length < 5) return { kind: 'finding', what: `refuses without a reason: ${error.code}` }
    return { kind: 'refused', signature: `${error.code} ${wordsOf(error.message)}` }
  }
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return { kind: 'finding', what: `throws ${text.split('\n').slice(0, 4).join(' | ')}` }
}

async function judgeRewriting(target: FuzzTarget, value: unknown): Promise<string | undefined> {
  if (target.write === undefined || value === undefined) return undefined
  let again: unknown
  try {
    again = await target.read(target.write(value as never))
  } catch (error) {
    return `cannot decode its own output: ${error instanceof Error ? error.stack : String(error)}`
  }
  return isDeepStrictEqual(again, value) ? undefined : 'decodes its own output to another value'
}

/** The message without numbers and quoted texts, so that equal refusals have equal signatures. */
function wordsOf(message: string): string {
  return message.replaceAll(/"[^"]*"|[0-9a-f]{4,}|\d+/g, '#').slice(0, 80)
}

/** The types and rough sizes of a value. One more byte gives the same shape, a new kind of value a new one. */
function shapeOf(value: unknown, depth: number): string {
  if (value instanceof Uint8Array) return `b${Math.min(9, Math.ceil(Math.log2(value.length + 1)))}`
  if (Array.isArray(value))
    return `[${value.length > 3 ? 'many' : value.map((one) => shapeOf(one, depth + 1)).join()}]`
  if (typeof value === 'number') return value === 0 ? '0' : value < 0 ? '-' : value < 256 ? 'n' : 'N'
  if (typeof value === 'string')
    return depth > 0 && value.length < 12 && /^[a-zA-Z]+$/.test(value) ? value : 's'
  if (typeof value !== 'object' || value === null) return typeof value
  if (depth > 3) return '{'
  return `{${Object.values(value)
    .map((one) => shapeOf(one, depth + 1))
    .join()}}`
}
