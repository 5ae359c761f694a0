/**
 * base/util: utilities that every module may import: assertions, error codes, byte formats, the checksum, seeded random
 * numbers, spans, a bounded queue, maps for any strings and for pending requests, and work in steps, also as a transaction.
 * It has an assembler for WebAssembly too. Pure: no clock, no network, no disk.
 */
export { AssertionError, assert, present, unreachable } from './assert.ts'
export { ByteQueue } from './byte-queue.ts'
export {
  allocateMemory,
  ByteReader,
  ByteWriter,
  bytesFromHex,
  bytesFromLatin1,
  compareBytes,
  concatBytes,
  contentEnd,
  copyBytes,
  emptyBytes,
  equalBytes,
  hexFromBytes,
  keyAfter,
  type Latin1Methods,
  latin1FromBytes,
  latin1FromRange,
  printableBytes,
  putBytes,
  putLatin1,
  Slab,
  utf8Decode,
  utf8Encode,
} from './bytes.ts'
export { crc32c } from './crc32c.ts'
export { type ErrorCode, errorCodes } from './error-codes.ts'
export { ErrorWithoutStack } from './error-without-stack.ts'
export { isQuorateError, QuorateError } from './errors.ts'
export {
  hasUnsafeInteger,
  isUnsafeInteger,
  looksLikeBigint,
  parseExactJson,
  parseJsonWith,
  printExactJson,
} from './exact-json.ts'
export { beginDetaching, bytesLeftToCollector, freeMemory, postponeDetaching } from './free-memory.ts'
export { type ClusterId, compareIds, formatId, type LeaseId, type NodeId, noNode } from './ids.ts'
export { type JsonShape, parseShaped, shapeProblem } from './json-shape.ts'
export { allocateView, copyBetween, type MemoryView } from './memory-view.ts'
export { nearest } from './nearest.ts'
export { PendingMap } from './pending-map.ts'
export { SeededRandom } from './random.ts'
export { RingQueue } from './ring-queue.ts'
export { exportClass, shareClass } from './shared-class.ts'
export { isSameText, putCharacters, Span, SpanSource, spanSizeMax, stringOf, type Text } from './span.ts'
export {
  afterFirstStep,
  afterSteps,
  countInSteps,
  eachInSteps,
  endsStep,
  filterInSteps,
  finish,
  isSteps,
  mapInSteps,
  type Steps,
  someInSteps,
  sortInSteps,
  stepsOf,
} from './steps.ts'
export { StringMap, StringSet } from './string-map.ts'
export { messageOf, stackOf, systemCodeOf } from './thrown.ts'
export { readTime, readZonedTime } from './times.ts'
export { transact } from './transaction.ts'
export { readDurationMs, readSize } from './units.ts'
export { constant, instantiate, noResult, op, varint, type WasmFunction } from './wasm-code.ts'
