// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import {
  type RecordHeader,
  readRecordHeader,
  readTopicRecord,
  type TopicRecord,
  writeRecordHeader,
  writeTopicRecord,
} from './records.ts'
import { readTxnRequest, type TxnRequest, writeTxnRequest } from './txn.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/**
 * WriteJobsRequest { operations repeated JobOperation=1, txn TxnRequest=2, records repeated
 * TopicRecord=3, session id=4, request count=5 }
 */
export interface WriteJobsRequest {
  readonly operations: readonly JobOperation[]
  readonly txn: TxnRequest | undefined
  readonly records: readonly TopicRecord[]
  readonly session: bigint
  readonly request: number
}

export function decodeWriteJobsRequest(bytes: Uint8Array): WriteJobsRequest {
  return readWriteJobsRequest(new MessageReader(bytes))
}
const fieldsOfWriteJobsRequest: readonly number[] = [1, 2, 3, 4, 5]
export function readWriteJobsRequest(reader: MessageReader): WriteJobsRequest {
  const operations: JobOperation[] = []
  let txn: TxnRequest | undefined
  const records: TopicRecord[] = []
  let session: bigint = 0n
  let request: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        operations.push(readJobOperation(reader))
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        txn = readTxnRequest(reader)
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        records.push(readTopicRecord(reader))
        reader.close(outer)
        break
      }
      case 0x20:
        session = reader.id()
        break
      case 0x28:
        request = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfWriteJobsRequest)
    }
  }
  return { operations, txn, records, session, request }
}

export function encodeWriteJobsRequest(message: WriteJobsRequest): Uint8Array {
  writer.begin()
  writeWriteJobsRequest(writer, message)
  return writer.finish()
}
export function writeWriteJobsRequest(to: MessageWriter, message: WriteJobsRequest): void {
  to.count(0x28, message.request)
  to.id(0x20, message.session)
  for (let i = message.records.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeTopicRecord(to, message.records[i] as TopicRecord)
    to.embedded(0x1a, mark)
  }
  if (message.txn !== undefined) {
    const mark = to.mark()
    writeTxnRequest(to, message.txn)
    to.embedded(0x12, mark)
  }
  for (let i = message.operations.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobOperation(to, message.operations[i] as JobOperation)
    to.embedded(0xa, mark)
  }
}

/** WriteJobsResponse { results repeated JobResult=1 } */
export interface WriteJobsResponse {
  readonly results: readonly JobResult[]
}

export function decodeWriteJobsResponse(bytes: Uint8Array): WriteJobsResponse {
  return readWriteJobsResponse(new MessageReader(bytes))
}
const fieldsOfWriteJobsResponse: readonly number[] = [1]
export function readWriteJobsResponse(reader: MessageReader): WriteJobsResponse {
  const results: JobResult[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        results.push(readJobResult(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfWriteJobsResponse)
    }
  }
  return { results }
}

export function encodeWriteJobsResponse(message: WriteJobsResponse): Uint8Array {
  writer.begin()
  writeWriteJobsResponse(writer, message)
  return writer.finish()
}
export function writeWriteJobsResponse(to: MessageWriter, message: WriteJobsResponse): void {
  for (let i = message.results.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobResult(to, message.results[i] as JobResult)
    to.embedded(0xa, mark)
  }
}

/**
 * JobOperation one of { add AddJob=1 | cancel JobName=2 | postpone PostponeJob=3 | send SendEvent=4 |
 * expect ExpectJob=5 | configure ConfigureQueue=6 | schedule PutSchedule=7 | unschedule JobName=8 |
 * drain DrainQueue=9 | retry JobNumber=10 | discard JobNumber=11 | obliterate QueueName=12 | bridge
 * BridgeTopic=13 | slots SetSlots=14 | progress ReportProgress=15 | finish FinishRun=16 | fail
 * FailRun=17 | release RunId=18 | step RecordStep=19 | children AddChildren=20 | suspend SuspendRun=21
 * }
 */
export type JobOperation =
  | { readonly kind: 'add'; readonly add: AddJob }
  | { readonly kind: 'cancel'; readonly cancel: JobName }
  | { readonly kind: 'postpone'; readonly postpone: PostponeJob }
  | { readonly kind: 'send'; readonly send: SendEvent }
  | { readonly kind: 'expect'; readonly expect: ExpectJob }
  | { readonly kind: 'configure'; readonly configure: ConfigureQueue }
  | { readonly kind: 'schedule'; readonly schedule: PutSchedule }
  | { readonly kind: 'unschedule'; readonly unschedule: JobName }
  | { readonly kind: 'drain'; readonly drain: DrainQueue }
  | { readonly kind: 'retry'; readonly retry: JobNumber }
  | { readonly kind: 'discard'; readonly discard: JobNumber }
  | { readonly kind: 'obliterate'; readonly obliterate: QueueName }
  | { readonly kind: 'bridge'; readonly bridge: BridgeTopic }
  | { readonly kind: 'slots'; readonly slots: SetSlots }
  | { readonly kind: 'progress'; readonly progress: ReportProgress }
  | { readonly kind: 'finish'; readonly finish: FinishRun }
  | { readonly kind: 'fail'; readonly fail: FailRun }
  | { readonly kind: 'release'; readonly release: RunId }
  | { readonly kind: 'step'; readonly step: RecordStep }
  | { readonly kind: 'children'; readonly children: AddChildren }
  | { readonly kind: 'suspend'; readonly suspend: SuspendRun }
  | { readonly kind: 'none' }

const fieldsOfJobOperation: readonly number[] = [
  1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21,
]
export function readJobOperation(reader: MessageReader): JobOperation {
  let choice: JobOperation = { kind: 'none' }
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        choice = { kind: 'add', add: readAddJob(reader) }
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        choice = { kind: 'cancel', cancel: readJobName(reader) }
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        choice = { kind: 'postpone', postpone: readPostponeJob(reader) }
        reader.close(outer)
        break
      }
      case 0x22: {
        const outer = reader.open()
        choice = { kind: 'send', send: readSendEvent(reader) }
        reader.close(outer)
        break
      }
      case 0x2a: {
        const outer = reader.open()
        choice = { kind: 'expect', expect: readExpectJob(reader) }
        reader.close(outer)
        break
      }
      case 0x32: {
        const outer = reader.open()
        choice = { kind: 'configure', configure: readConfigureQueue(reader) }
        reader.close(outer)
        break
      }
      case 0x3a: {
        const outer = reader.open()
        choice = { kind: 'schedule', schedule: readPutSchedule(reader) }
        reader.close(outer)
        break
      }
      case 0x42: {
        const outer = reader.open()
        choice = { kind: 'unschedule', unschedule: readJobName(reader) }
        reader.close(outer)
        break
      }
      case 0x4a: {
        const outer = reader.open()
        choice = { kind: 'drain', drain: readDrainQueue(reader) }
        reader.close(outer)
        break
      }
      case 0x52: {
        const outer = reader.open()
        choice = { kind: 'retry', retry: readJobNumber(reader) }
        reader.close(outer)
        break
      }
      case 0x5a: {
        const outer = reader.open()
        choice = { kind: 'discard', discard: readJobNumber(reader) }
        reader.close(outer)
        break
      }
      case 0x62: {
        const outer = reader.open()
        choice = { kind: 'obliterate', obliterate: readQueueName(reader) }
        reader.close(outer)
        break
      }
      case 0x6a: {
        const outer = reader.open()
        choice = { kind: 'bridge', bridge: readBridgeTopic(reader) }
        reader.close(outer)
        break
      }
      case 0x72: {
        const outer = reader.open()
        choice = { kind: 'slots', slots: readSetSlots(reader) }
        reader.close(outer)
        break
      }
      case 0x7a: {
        const outer = reader.open()
        choice = { kind: 'progress', progress: readReportProgress(reader) }
        reader.close(outer)
        break
      }
      case 0x82: {
        const outer = reader.open()
        choice = { kind: 'finish', finish: readFinishRun(reader) }
        reader.close(outer)
        break
      }
      case 0x8a: {
        const outer = reader.open()
        choice = { kind: 'fail', fail: readFailRun(reader) }
        reader.close(outer)
        break
      }
      case 0x92: {
        const outer = reader.open()
        choice = { kind: 'release', release: readRunId(reader) }
        reader.close(outer)
        break
      }
      case 0x9a: {
        const outer = reader.open()
        choice = { kind: 'step', step: readRecordStep(reader) }
        reader.close(outer)
        break
      }
      case 0xa2: {
        const outer = reader.open()
        choice = { kind: 'children', children: readAddChildren(reader) }
        reader.close(outer)
        break
      }
      case 0xaa: {
        const outer = reader.open()
        choice = { kind: 'suspend', suspend: readSuspendRun(reader) }
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfJobOperation)
    }
  }
  return choice
}

export function writeJobOperation(to: MessageWriter, message: JobOperation): void {
  const mark = to.mark()
  switch (message.kind) {
    case 'add':
      writeAddJob(to, message.add)
      to.embedded(0xa, mark)
      break
    case 'cancel':
      writeJobName(to, message.cancel)
      to.embedded(0x12, mark)
      break
    case 'postpone':
      writePostponeJob(to, message.postpone)
      to.embedded(0x1a, mark)
      break
    case 'send':
      writeSendEvent(to, message.send)
      to.embedded(0x22, mark)
      break
    case 'expect':
      writeExpectJob(to, message.expect)
      to.embedded(0x2a, mark)
      break
    case 'configure':
      writeConfigureQueue(to, message.configure)
      to.embedded(0x32, mark)
      break
    case 'schedule':
      writePutSchedule(to, message.schedule)
      to.embedded(0x3a, mark)
      break
    case 'unschedule':
      writeJobName(to, message.unschedule)
      to.embedded(0x42, mark)
      break
    case 'drain':
      writeDrainQueue(to, message.drain)
      to.embedded(0x4a, mark)
      break
    case 'retry':
      writeJobNumber(to, message.retry)
      to.embedded(0x52, mark)
      break
    case 'discard':
      writeJobNumber(to, message.discard)
      to.embedded(0x5a, mark)
      break
    case 'obliterate':
      writeQueueName(to, message.obliterate)
      to.embedded(0x62, mark)
      break
    case 'bridge':
      writeBridgeTopic(to, message.bridge)
      to.embedded(0x6a, mark)
      break
    case 'slots':
      writeSetSlots(to, message.slots)
      to.embedded(0x72, mark)
      break
    case 'progress':
      writeReportProgress(to, message.progress)
      to.embedded(0x7a, mark)
      break
    case 'finish':
      writeFinishRun(to, message.finish)
      to.embedded(0x82, mark)
      break
    case 'fail':
      writeFailRun(to, message.fail)
      to.embedded(0x8a, mark)
      break
    case 'release':
      writeRunId(to, message.release)
      to.embedded(0x92, mark)
      break
    case 'step':
      writeRecordStep(to, message.step)
      to.embedded(0x9a, mark)
      break
    case 'children':
      writeAddChildren(to, message.children)
      to.embedded(0xa2, mark)
      break
    case 'suspend':
      writeSuspendRun(to, message.suspend)
      to.embedded(0xaa, mark)
      break
  }
}

/** JobResult { error JobError=1, changed bool=2, count count=3, state enum=4, schedule JobSchedule=5 } */
export interface JobResult {
  readonly error: JobError | undefined
  readonly changed: boolean
  readonly count: number
  readonly state: number
  readonly schedule: JobSchedule | undefined
}

const fieldsOfJobResult: readonly number[] = [1, 2, 3, 4, 5]
export function readJobResult(reader: MessageReader): JobResult {
  let error: JobError | undefined
  let changed: boolean = false
  let count: number = 0
  let state: number = 0
  let schedule: JobSchedule | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        error = readJobError(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        changed = reader.bool()
        break
      case 0x18:
        count = reader.count()
        break
      case 0x20:
        state = reader.enumeration()
        break
      case 0x2a: {
        const outer = reader.open()
        schedule = readJobSchedule(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfJobResult)
    }
  }
  return { error, changed, count, state, schedule }
}

export function writeJobResult(to: MessageWriter, message: JobResult): void {
  if (message.schedule !== undefined) {
    const mark = to.mark()
    writeJobSchedule(to, message.schedule)
    to.embedded(0x2a, mark)
  }
  to.enumeration(0x20, message.state)
  to.count(0x18, message.count)
  to.bool(0x10, message.changed)
  if (message.error !== undefined) {
    const mark = to.mark()
    writeJobError(to, message.error)
    to.embedded(0xa, mark)
  }
}

/** JobError { code string=1, message string=2 } */
export interface JobError {
  readonly code: string
  readonly message: string
}

const fieldsOfJobError: readonly number[] = [1, 2]
export function readJobError(reader: MessageReader): JobError {
  let code: string = ''
  let message: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        code = reader.text()
        break
      case 0x12:
        message = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfJobError)
    }
  }
  return { code, message }
}

export function writeJobError(to: MessageWriter, message: JobError): void {
  to.text(0x12, message.message)
  to.text(0xa, message.code)
}

/** QueueName { queue string=1 } */
export interface QueueName {
  readonly queue: string
}

const fieldsOfQueueName: readonly number[] = [1]
export function readQueueName(reader: MessageReader): QueueName {
  let queue: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfQueueName)
    }
  }
  return { queue }
}

export function writeQueueName(to: MessageWriter, message: QueueName): void {
  to.text(0xa, message.queue)
}

/** JobName { queue string=1, id string=2 } */
export interface JobName {
  readonly queue: string
  readonly id: string
}

const fieldsOfJobName: readonly number[] = [1, 2]
export function readJobName(reader: MessageReader): JobName {
  let queue: string = ''
  let id: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfJobName)
    }
  }
  return { queue, id }
}

export function writeJobName(to: MessageWriter, message: JobName): void {
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/** JobNumber { queue string=1, number count=2 } */
export interface JobNumber {
  readonly queue: string
  readonly number: number
}

const fieldsOfJobNumber: readonly number[] = [1, 2]
export function readJobNumber(reader: MessageReader): JobNumber {
  let queue: string = ''
  let number: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        number = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobNumber)
    }
  }
  return { queue, number }
}

export function writeJobNumber(to: MessageWriter, message: JobNumber): void {
  to.count(0x10, message.number)
  to.text(0xa, message.queue)
}

/**
 * NewJob { id string=1, data bytes=2, key string=3, priority enum=4, delayMs count=5, keepMs count=6,
 * attempts count=7, backoffMs optional count=8, backoffMsMax optional count=9, headers repeated
 * RecordHeader=10 }
 */
export interface NewJob {
  readonly id: string
  readonly data: Uint8Array
  readonly key: string
  readonly priority: number
  readonly delayMs: number
  readonly keepMs: number
  readonly attempts: number
  readonly backoffMs: number | undefined
  readonly backoffMsMax: number | undefined
  readonly headers: readonly RecordHeader[]
}

const fieldsOfNewJob: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
export function readNewJob(reader: MessageReader): NewJob {
  let id: string = ''
  let data: Uint8Array = emptyBytes
  let key: string = ''
  let priority: number = 0
  let delayMs: number = 0
  let keepMs: number = 0
  let attempts: number = 0
  let backoffMs: number | undefined
  let backoffMsMax: number | undefined
  const headers: RecordHeader[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        id = reader.text()
        break
      case 0x12:
        data = reader.byteString()
        break
      case 0x1a:
        key = reader.text()
        break
      case 0x20:
        priority = reader.enumeration()
        break
      case 0x28:
        delayMs = reader.count()
        break
      case 0x30:
        keepMs = reader.count()
        break
      case 0x38:
        attempts = reader.count()
        break
      case 0x40:
        backoffMs = reader.count()
        break
      case 0x48:
        backoffMsMax = reader.count()
        break
      case 0x52: {
        const outer = reader.open()
        headers.push(readRecordHeader(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfNewJob)
    }
  }
  return { id, data, key, priority, delayMs, keepMs, attempts, backoffMs, backoffMsMax, headers }
}

export function writeNewJob(to: MessageWriter, message: NewJob): void {
  for (let i = message.headers.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRecordHeader(to, message.headers[i] as RecordHeader)
    to.embedded(0x52, mark)
  }
  if (message.backoffMsMax !== undefined) to.countAlways(0x48, message.backoffMsMax)
  if (message.backoffMs !== undefined) to.countAlways(0x40, message.backoffMs)
  to.count(0x38, message.attempts)
  to.count(0x30, message.keepMs)
  to.count(0x28, message.delayMs)
  to.enumeration(0x20, message.priority)
  to.text(0x1a, message.key)
  to.byteString(0x12, message.data)
  to.text(0xa, message.id)
}

/** AddJob { queue string=1, job NewJob=2, replace bool=3 } */
export interface AddJob {
  readonly queue: string
  readonly job: NewJob | undefined
  readonly replace: boolean
}

const fieldsOfAddJob: readonly number[] = [1, 2, 3]
export function readAddJob(reader: MessageReader): AddJob {
  let queue: string = ''
  let job: NewJob | undefined
  let replace: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        job = readNewJob(reader)
        reader.close(outer)
        break
      }
      case 0x18:
        replace = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfAddJob)
    }
  }
  return { queue, job, replace }
}

export function writeAddJob(to: MessageWriter, message: AddJob): void {
  to.bool(0x18, message.replace)
  if (message.job !== undefined) {
    const mark = to.mark()
    writeNewJob(to, message.job)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.queue)
}

/** PostponeJob { queue string=1, id string=2, delayMs count=3 } */
export interface PostponeJob {
  readonly queue: string
  readonly id: string
  readonly delayMs: number
}

const fieldsOfPostponeJob: readonly number[] = [1, 2, 3]
export function readPostponeJob(reader: MessageReader): PostponeJob {
  let queue: string = ''
  let id: string = ''
  let delayMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      case 0x18:
        delayMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfPostponeJob)
    }
  }
  return { queue, id, delayMs }
}

export function writePostponeJob(to: MessageWriter, message: PostponeJob): void {
  to.count(0x18, message.delayMs)
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/** SendEvent { queue string=1, id string=2, name string=3, value string=4 } */
export interface SendEvent {
  readonly queue: string
  readonly id: string
  readonly name: string
  readonly value: string
}

const fieldsOfSendEvent: readonly number[] = [1, 2, 3, 4]
export function readSendEvent(reader: MessageReader): SendEvent {
  let queue: string = ''
  let id: string = ''
  let name: string = ''
  let value: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      case 0x1a:
        name = reader.text()
        break
      case 0x22:
        value = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfSendEvent)
    }
  }
  return { queue, id, name, value }
}

export function writeSendEvent(to: MessageWriter, message: SendEvent): void {
  to.text(0x22, message.value)
  to.text(0x1a, message.name)
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/** ExpectJob { queue string=1, id string=2, states repeated enum=3, mayBeMissing bool=4 } */
export interface ExpectJob {
  readonly queue: string
  readonly id: string
  readonly states: readonly number[]
  readonly mayBeMissing: boolean
}

const fieldsOfExpectJob: readonly number[] = [1, 2, 3, 4]
export function readExpectJob(reader: MessageReader): ExpectJob {
  let queue: string = ''
  let id: string = ''
  const states: number[] = []
  let mayBeMissing: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      case 0x18:
        states.push(reader.enumeration())
        break
      case 0x1a:
        reader.packedEnumerations(states)
        break
      case 0x20:
        mayBeMissing = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfExpectJob)
    }
  }
  return { queue, id, states, mayBeMissing }
}

export function writeExpectJob(to: MessageWriter, message: ExpectJob): void {
  to.bool(0x20, message.mayBeMissing)
  to.packedEnumerations(0x1a, message.states)
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/**
 * ConfigureQueue { queue string=1, isPaused optional bool=2, concurrency optional count=3, rate
 * JobRate=4, keys KeyLimits=5 }
 */
export interface ConfigureQueue {
  readonly queue: string
  readonly isPaused: boolean | undefined
  readonly concurrency: number | undefined
  readonly rate: JobRate | undefined
  readonly keys: KeyLimits | undefined
}

const fieldsOfConfigureQueue: readonly number[] = [1, 2, 3, 4, 5]
export function readConfigureQueue(reader: MessageReader): ConfigureQueue {
  let queue: string = ''
  let isPaused: boolean | undefined
  let concurrency: number | undefined
  let rate: JobRate | undefined
  let keys: KeyLimits | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        isPaused = reader.bool()
        break
      case 0x18:
        concurrency = reader.count()
        break
      case 0x22: {
        const outer = reader.open()
        rate = readJobRate(reader)
        reader.close(outer)
        break
      }
      case 0x2a: {
        const outer = reader.open()
        keys = readKeyLimits(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfConfigureQueue)
    }
  }
  return { queue, isPaused, concurrency, rate, keys }
}

export function writeConfigureQueue(to: MessageWriter, message: ConfigureQueue): void {
  if (message.keys !== undefined) {
    const mark = to.mark()
    writeKeyLimits(to, message.keys)
    to.embedded(0x2a, mark)
  }
  if (message.rate !== undefined) {
    const mark = to.mark()
    writeJobRate(to, message.rate)
    to.embedded(0x22, mark)
  }
  if (message.concurrency !== undefined) to.countAlways(0x18, message.concurrency)
  if (message.isPaused !== undefined) to.boolAlways(0x10, message.isPaused)
  to.text(0xa, message.queue)
}

/** JobRate { count count=1, perMs count=2 } */
export interface JobRate {
  readonly count: number
  readonly perMs: number
}

const fieldsOfJobRate: readonly number[] = [1, 2]
export function readJobRate(reader: MessageReader): JobRate {
  let count: number = 0
  let perMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        count = reader.count()
        break
      case 0x10:
        perMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobRate)
    }
  }
  return { count, perMs }
}

export function writeJobRate(to: MessageWriter, message: JobRate): void {
  to.count(0x10, message.perMs)
  to.count(0x8, message.count)
}

/** KeyLimits { inOrder bool=1, concurrency count=2, rate JobRate=3 } */
export interface KeyLimits {
  readonly inOrder: boolean
  readonly concurrency: number
  readonly rate: JobRate | undefined
}

const fieldsOfKeyLimits: readonly number[] = [1, 2, 3]
export function readKeyLimits(reader: MessageReader): KeyLimits {
  let inOrder: boolean = false
  let concurrency: number = 0
  let rate: JobRate | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        inOrder = reader.bool()
        break
      case 0x10:
        concurrency = reader.count()
        break
      case 0x1a: {
        const outer = reader.open()
        rate = readJobRate(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfKeyLimits)
    }
  }
  return { inOrder, concurrency, rate }
}

export function writeKeyLimits(to: MessageWriter, message: KeyLimits): void {
  if (message.rate !== undefined) {
    const mark = to.mark()
    writeJobRate(to, message.rate)
    to.embedded(0x1a, mark)
  }
  to.count(0x10, message.concurrency)
  to.bool(0x8, message.inOrder)
}

/** PutSchedule { queue string=1, schedule JobSchedule=2 } */
export interface PutSchedule {
  readonly queue: string
  readonly schedule: JobSchedule | undefined
}

const fieldsOfPutSchedule: readonly number[] = [1, 2]
export function readPutSchedule(reader: MessageReader): PutSchedule {
  let queue: string = ''
  let schedule: JobSchedule | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        schedule = readJobSchedule(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfPutSchedule)
    }
  }
  return { queue, schedule }
}

export function writePutSchedule(to: MessageWriter, message: PutSchedule): void {
  if (message.schedule !== undefined) {
    const mark = to.mark()
    writeJobSchedule(to, message.schedule)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.queue)
}

/**
 * JobSchedule { name string=1, data bytes=2, cron string=3, timeZone string=4, everyMs count=5,
 * addsAllMissed bool=6, skipsOverlap bool=7, priority enum=8, keepMs optional count=9, nextMs
 * count=10, lastMs count=11 }
 */
export interface JobSchedule {
  readonly name: string
  readonly data: Uint8Array
  readonly cron: string
  readonly timeZone: string
  readonly everyMs: number
  readonly addsAllMissed: boolean
  readonly skipsOverlap: boolean
  readonly priority: number
  readonly keepMs: number | undefined
  readonly nextMs: number
  readonly lastMs: number
}

const fieldsOfJobSchedule: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
export function readJobSchedule(reader: MessageReader): JobSchedule {
  let name: string = ''
  let data: Uint8Array = emptyBytes
  let cron: string = ''
  let timeZone: string = ''
  let everyMs: number = 0
  let addsAllMissed: boolean = false
  let skipsOverlap: boolean = false
  let priority: number = 0
  let keepMs: number | undefined
  let nextMs: number = 0
  let lastMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        data = reader.byteString()
        break
      case 0x1a:
        cron = reader.text()
        break
      case 0x22:
        timeZone = reader.text()
        break
      case 0x28:
        everyMs = reader.count()
        break
      case 0x30:
        addsAllMissed = reader.bool()
        break
      case 0x38:
        skipsOverlap = reader.bool()
        break
      case 0x40:
        priority = reader.enumeration()
        break
      case 0x48:
        keepMs = reader.count()
        break
      case 0x50:
        nextMs = reader.count()
        break
      case 0x58:
        lastMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobSchedule)
    }
  }
  return {
    name,
    data,
    cron,
    timeZone,
    everyMs,
    addsAllMissed,
    skipsOverlap,
    priority,
    keepMs,
    nextMs,
    lastMs,
  }
}

export function writeJobSchedule(to: MessageWriter, message: JobSchedule): void {
  to.count(0x58, message.lastMs)
  to.count(0x50, message.nextMs)
  if (message.keepMs !== undefined) to.countAlways(0x48, message.keepMs)
  to.enumeration(0x40, message.priority)
  to.bool(0x38, message.skipsOverlap)
  to.bool(0x30, message.addsAllMissed)
  to.count(0x28, message.everyMs)
  to.text(0x22, message.timeZone)
  to.text(0x1a, message.cron)
  to.byteString(0x12, message.data)
  to.text(0xa, message.name)
}

/** DrainQueue { queue string=1, state enum=2 } */
export interface DrainQueue {
  readonly queue: string
  readonly state: number
}

const fieldsOfDrainQueue: readonly number[] = [1, 2]
export function readDrainQueue(reader: MessageReader): DrainQueue {
  let queue: string = ''
  let state: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        state = reader.enumeration()
        break
      default:
        reader.skip(tag, fieldsOfDrainQueue)
    }
  }
  return { queue, state }
}

export function writeDrainQueue(to: MessageWriter, message: DrainQueue): void {
  to.enumeration(0x10, message.state)
  to.text(0xa, message.queue)
}

/** BridgeTopic { queue string=1, topicId string=2 } */
export interface BridgeTopic {
  readonly queue: string
  readonly topicId: string
}

const fieldsOfBridgeTopic: readonly number[] = [1, 2]
export function readBridgeTopic(reader: MessageReader): BridgeTopic {
  let queue: string = ''
  let topicId: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        topicId = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfBridgeTopic)
    }
  }
  return { queue, topicId }
}

export function writeBridgeTopic(to: MessageWriter, message: BridgeTopic): void {
  to.text(0x12, message.topicId)
  to.text(0xa, message.queue)
}

/** SetSlots { queue string=1, worker id=2, slots count=3, leaves bool=4 } */
export interface SetSlots {
  readonly queue: string
  readonly worker: bigint
  readonly slots: number
  readonly leaves: boolean
}

const fieldsOfSetSlots: readonly number[] = [1, 2, 3, 4]
export function readSetSlots(reader: MessageReader): SetSlots {
  let queue: string = ''
  let worker: bigint = 0n
  let slots: number = 0
  let leaves: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        worker = reader.id()
        break
      case 0x18:
        slots = reader.count()
        break
      case 0x20:
        leaves = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfSetSlots)
    }
  }
  return { queue, worker, slots, leaves }
}

export function writeSetSlots(to: MessageWriter, message: SetSlots): void {
  to.bool(0x20, message.leaves)
  to.count(0x18, message.slots)
  to.id(0x10, message.worker)
  to.text(0xa, message.queue)
}

/** RunId { queue string=1, worker id=2, lock count=3 } */
export interface RunId {
  readonly queue: string
  readonly worker: bigint
  readonly lock: number
}

const fieldsOfRunId: readonly number[] = [1, 2, 3]
export function readRunId(reader: MessageReader): RunId {
  let queue: string = ''
  let worker: bigint = 0n
  let lock: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        worker = reader.id()
        break
      case 0x18:
        lock = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfRunId)
    }
  }
  return { queue, worker, lock }
}

export function writeRunId(to: MessageWriter, message: RunId): void {
  to.count(0x18, message.lock)
  to.id(0x10, message.worker)
  to.text(0xa, message.queue)
}

/** ReportProgress { run RunId=1, value string=2 } */
export interface ReportProgress {
  readonly run: RunId | undefined
  readonly value: string
}

const fieldsOfReportProgress: readonly number[] = [1, 2]
export function readReportProgress(reader: MessageReader): ReportProgress {
  let run: RunId | undefined
  let value: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        value = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfReportProgress)
    }
  }
  return { run, value }
}

export function writeReportProgress(to: MessageWriter, message: ReportProgress): void {
  to.text(0x12, message.value)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/** FinishRun { run RunId=1, result optional string=2 } */
export interface FinishRun {
  readonly run: RunId | undefined
  readonly result: string | undefined
}

const fieldsOfFinishRun: readonly number[] = [1, 2]
export function readFinishRun(reader: MessageReader): FinishRun {
  let run: RunId | undefined
  let result: string | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        result = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfFinishRun)
    }
  }
  return { run, result }
}

export function writeFinishRun(to: MessageWriter, message: FinishRun): void {
  if (message.result !== undefined) to.textAlways(0x12, message.result)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/**
 * FailRun { run RunId=1, error string=2, stack string=3, isPermanent bool=4, keepsAttempt bool=5,
 * delayMs optional count=6, step string=7 }
 */
export interface FailRun {
  readonly run: RunId | undefined
  readonly error: string
  readonly stack: string
  readonly isPermanent: boolean
  readonly keepsAttempt: boolean
  readonly delayMs: number | undefined
  readonly step: string
}

const fieldsOfFailRun: readonly number[] = [1, 2, 3, 4, 5, 6, 7]
export function readFailRun(reader: MessageReader): FailRun {
  let run: RunId | undefined
  let error: string = ''
  let stack: string = ''
  let isPermanent: boolean = false
  let keepsAttempt: boolean = false
  let delayMs: number | undefined
  let step: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        error = reader.text()
        break
      case 0x1a:
        stack = reader.text()
        break
      case 0x20:
        isPermanent = reader.bool()
        break
      case 0x28:
        keepsAttempt = reader.bool()
        break
      case 0x30:
        delayMs = reader.count()
        break
      case 0x3a:
        step = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfFailRun)
    }
  }
  return { run, error, stack, isPermanent, keepsAttempt, delayMs, step }
}

export function writeFailRun(to: MessageWriter, message: FailRun): void {
  to.text(0x3a, message.step)
  if (message.delayMs !== undefined) to.countAlways(0x30, message.delayMs)
  to.bool(0x28, message.keepsAttempt)
  to.bool(0x20, message.isPermanent)
  to.text(0x1a, message.stack)
  to.text(0x12, message.error)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/** RecordStep { run RunId=1, name string=2, value string=3, isFailed bool=4 } */
export interface RecordStep {
  readonly run: RunId | undefined
  readonly name: string
  readonly value: string
  readonly isFailed: boolean
}

const fieldsOfRecordStep: readonly number[] = [1, 2, 3, 4]
export function readRecordStep(reader: MessageReader): RecordStep {
  let run: RunId | undefined
  let name: string = ''
  let value: string = ''
  let isFailed: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        name = reader.text()
        break
      case 0x1a:
        value = reader.text()
        break
      case 0x20:
        isFailed = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfRecordStep)
    }
  }
  return { run, name, value, isFailed }
}

export function writeRecordStep(to: MessageWriter, message: RecordStep): void {
  to.bool(0x20, message.isFailed)
  to.text(0x1a, message.value)
  to.text(0x12, message.name)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/**
 * AddChildren { run RunId=1, name string=2, queue string=3, total count=4, first count=5, jobs
 * repeated NewJob=6 }
 */
export interface AddChildren {
  readonly run: RunId | undefined
  readonly name: string
  readonly queue: string
  readonly total: number
  readonly first: number
  readonly jobs: readonly NewJob[]
}

const fieldsOfAddChildren: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readAddChildren(reader: MessageReader): AddChildren {
  let run: RunId | undefined
  let name: string = ''
  let queue: string = ''
  let total: number = 0
  let first: number = 0
  const jobs: NewJob[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        name = reader.text()
        break
      case 0x1a:
        queue = reader.text()
        break
      case 0x20:
        total = reader.count()
        break
      case 0x28:
        first = reader.count()
        break
      case 0x32: {
        const outer = reader.open()
        jobs.push(readNewJob(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfAddChildren)
    }
  }
  return { run, name, queue, total, first, jobs }
}

export function writeAddChildren(to: MessageWriter, message: AddChildren): void {
  for (let i = message.jobs.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeNewJob(to, message.jobs[i] as NewJob)
    to.embedded(0x32, mark)
  }
  to.count(0x28, message.first)
  to.count(0x20, message.total)
  to.text(0x1a, message.queue)
  to.text(0x12, message.name)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/** SuspendRun { run RunId=1, waits repeated JobWait=2 } */
export interface SuspendRun {
  readonly run: RunId | undefined
  readonly waits: readonly JobWait[]
}

const fieldsOfSuspendRun: readonly number[] = [1, 2]
export function readSuspendRun(reader: MessageReader): SuspendRun {
  let run: RunId | undefined
  const waits: JobWait[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        waits.push(readJobWait(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfSuspendRun)
    }
  }
  return { run, waits }
}

export function writeSuspendRun(to: MessageWriter, message: SuspendRun): void {
  for (let i = message.waits.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobWait(to, message.waits[i] as JobWait)
    to.embedded(0x12, mark)
  }
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/** JobWait { name string=1, kind enum=2, delayMs optional count=3 } */
export interface JobWait {
  readonly name: string
  readonly kind: number
  readonly delayMs: number | undefined
}

const fieldsOfJobWait: readonly number[] = [1, 2, 3]
export function readJobWait(reader: MessageReader): JobWait {
  let name: string = ''
  let kind: number = 0
  let delayMs: number | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x10:
        kind = reader.enumeration()
        break
      case 0x18:
        delayMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobWait)
    }
  }
  return { name, kind, delayMs }
}

export function writeJobWait(to: MessageWriter, message: JobWait): void {
  if (message.delayMs !== undefined) to.countAlways(0x18, message.delayMs)
  to.enumeration(0x10, message.kind)
  to.text(0xa, message.name)
}

/**
 * WorkRequest { queue string=1, worker id=2, slots count=3, knownRuns repeated RunId=4, retries
 * RetryRules=5 }
 */
export interface WorkRequest {
  readonly queue: string
  readonly worker: bigint
  readonly slots: number
  readonly knownRuns: readonly RunId[]
  readonly retries: RetryRules | undefined
}

export function decodeWorkRequest(bytes: Uint8Array): WorkRequest {
  return readWorkRequest(new MessageReader(bytes))
}
const fieldsOfWorkRequest: readonly number[] = [1, 2, 3, 4, 5]
export function readWorkRequest(reader: MessageReader): WorkRequest {
  let queue: string = ''
  let worker: bigint = 0n
  let slots: number = 0
  const knownRuns: RunId[] = []
  let retries: RetryRules | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        worker = reader.id()
        break
      case 0x18:
        slots = reader.count()
        break
      case 0x22: {
        const outer = reader.open()
        knownRuns.push(readRunId(reader))
        reader.close(outer)
        break
      }
      case 0x2a: {
        const outer = reader.open()
        retries = readRetryRules(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfWorkRequest)
    }
  }
  return { queue, worker, slots, knownRuns, retries }
}

export function encodeWorkRequest(message: WorkRequest): Uint8Array {
  writer.begin()
  writeWorkRequest(writer, message)
  return writer.finish()
}
export function writeWorkRequest(to: MessageWriter, message: WorkRequest): void {
  if (message.retries !== undefined) {
    const mark = to.mark()
    writeRetryRules(to, message.retries)
    to.embedded(0x2a, mark)
  }
  for (let i = message.knownRuns.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRunId(to, message.knownRuns[i] as RunId)
    to.embedded(0x22, mark)
  }
  to.count(0x18, message.slots)
  to.id(0x10, message.worker)
  to.text(0xa, message.queue)
}

/** RetryRules { attempts count=1, backoffMs count=2, backoffMsMax count=3, interruptions count=4 } */
export interface RetryRules {
  readonly attempts: number
  readonly backoffMs: number
  readonly backoffMsMax: number
  readonly interruptions: number
}

const fieldsOfRetryRules: readonly number[] = [1, 2, 3, 4]
export function readRetryRules(reader: MessageReader): RetryRules {
  let attempts: number = 0
  let backoffMs: number = 0
  let backoffMsMax: number = 0
  let interruptions: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        attempts = reader.count()
        break
      case 0x10:
        backoffMs = reader.count()
        break
      case 0x18:
        backoffMsMax = reader.count()
        break
      case 0x20:
        interruptions = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfRetryRules)
    }
  }
  return { attempts, backoffMs, backoffMsMax, interruptions }
}

export function writeRetryRules(to: MessageWriter, message: RetryRules): void {
  to.count(0x20, message.interruptions)
  to.count(0x18, message.backoffMsMax)
  to.count(0x10, message.backoffMs)
  to.count(0x8, message.attempts)
}

/** WorkResponse { runs repeated JobRun=1, cancelled repeated RunId=2, warnings repeated string=3 } */
export interface WorkResponse {
  readonly runs: readonly JobRun[]
  readonly cancelled: readonly RunId[]
  readonly warnings: readonly string[]
}

export function decodeWorkResponse(bytes: Uint8Array): WorkResponse {
  return readWorkResponse(new MessageReader(bytes))
}
const fieldsOfWorkResponse: readonly number[] = [1, 2, 3]
export function readWorkResponse(reader: MessageReader): WorkResponse {
  const runs: JobRun[] = []
  const cancelled: RunId[] = []
  const warnings: string[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        runs.push(readJobRun(reader))
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        cancelled.push(readRunId(reader))
        reader.close(outer)
        break
      }
      case 0x1a:
        warnings.push(reader.text())
        break
      default:
        reader.skip(tag, fieldsOfWorkResponse)
    }
  }
  return { runs, cancelled, warnings }
}

export function encodeWorkResponse(message: WorkResponse): Uint8Array {
  writer.begin()
  writeWorkResponse(writer, message)
  return writer.finish()
}
export function writeWorkResponse(to: MessageWriter, message: WorkResponse): void {
  for (let i = message.warnings.length - 1; i >= 0; i--) {
    to.textAlways(0x1a, message.warnings[i] as string)
  }
  for (let i = message.cancelled.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRunId(to, message.cancelled[i] as RunId)
    to.embedded(0x12, mark)
  }
  for (let i = message.runs.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobRun(to, message.runs[i] as JobRun)
    to.embedded(0xa, mark)
  }
}

/**
 * JobRun { run RunId=1, id string=2, data bytes=3, key string=4, attempt count=5, scheduledMs count=6,
 * headers repeated RecordHeader=7, steps repeated JobStep=8, number count=9 }
 */
export interface JobRun {
  readonly run: RunId | undefined
  readonly id: string
  readonly data: Uint8Array
  readonly key: string
  readonly attempt: number
  readonly scheduledMs: number
  readonly headers: readonly RecordHeader[]
  readonly steps: readonly JobStep[]
  readonly number: number
}

const fieldsOfJobRun: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9]
export function readJobRun(reader: MessageReader): JobRun {
  let run: RunId | undefined
  let id: string = ''
  let data: Uint8Array = emptyBytes
  let key: string = ''
  let attempt: number = 0
  let scheduledMs: number = 0
  const headers: RecordHeader[] = []
  const steps: JobStep[] = []
  let number: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        run = readRunId(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        id = reader.text()
        break
      case 0x1a:
        data = reader.byteString()
        break
      case 0x22:
        key = reader.text()
        break
      case 0x28:
        attempt = reader.count()
        break
      case 0x30:
        scheduledMs = reader.count()
        break
      case 0x3a: {
        const outer = reader.open()
        headers.push(readRecordHeader(reader))
        reader.close(outer)
        break
      }
      case 0x42: {
        const outer = reader.open()
        steps.push(readJobStep(reader))
        reader.close(outer)
        break
      }
      case 0x48:
        number = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobRun)
    }
  }
  return { run, id, data, key, attempt, scheduledMs, headers, steps, number }
}

export function writeJobRun(to: MessageWriter, message: JobRun): void {
  to.count(0x48, message.number)
  for (let i = message.steps.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobStep(to, message.steps[i] as JobStep)
    to.embedded(0x42, mark)
  }
  for (let i = message.headers.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRecordHeader(to, message.headers[i] as RecordHeader)
    to.embedded(0x3a, mark)
  }
  to.count(0x30, message.scheduledMs)
  to.count(0x28, message.attempt)
  to.text(0x22, message.key)
  to.byteString(0x1a, message.data)
  to.text(0x12, message.id)
  if (message.run !== undefined) {
    const mark = to.mark()
    writeRunId(to, message.run)
    to.embedded(0xa, mark)
  }
}

/**
 * JobStep { name string=1, kind enum=2, isDone bool=3, timeMs count=4, value optional string=5, total
 * count=6, added count=7, ended count=8, isFailed bool=9, rankMs count=10, order count=11 }
 */
export interface JobStep {
  readonly name: string
  readonly kind: number
  readonly isDone: boolean
  readonly timeMs: number
  readonly value: string | undefined
  readonly total: number
  readonly added: number
  readonly ended: number
  readonly isFailed: boolean
  readonly rankMs: number
  readonly order: number
}

const fieldsOfJobStep: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
export function readJobStep(reader: MessageReader): JobStep {
  let name: string = ''
  let kind: number = 0
  let isDone: boolean = false
  let timeMs: number = 0
  let value: string | undefined
  let total: number = 0
  let added: number = 0
  let ended: number = 0
  let isFailed: boolean = false
  let rankMs: number = 0
  let order: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x10:
        kind = reader.enumeration()
        break
      case 0x18:
        isDone = reader.bool()
        break
      case 0x20:
        timeMs = reader.count()
        break
      case 0x2a:
        value = reader.text()
        break
      case 0x30:
        total = reader.count()
        break
      case 0x38:
        added = reader.count()
        break
      case 0x40:
        ended = reader.count()
        break
      case 0x48:
        isFailed = reader.bool()
        break
      case 0x50:
        rankMs = reader.count()
        break
      case 0x58:
        order = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobStep)
    }
  }
  return { name, kind, isDone, timeMs, value, total, added, ended, isFailed, rankMs, order }
}

export function writeJobStep(to: MessageWriter, message: JobStep): void {
  to.count(0x58, message.order)
  to.count(0x50, message.rankMs)
  to.bool(0x48, message.isFailed)
  to.count(0x40, message.ended)
  to.count(0x38, message.added)
  to.count(0x30, message.total)
  if (message.value !== undefined) to.textAlways(0x2a, message.value)
  to.count(0x20, message.timeMs)
  to.bool(0x18, message.isDone)
  to.enumeration(0x10, message.kind)
  to.text(0xa, message.name)
}

/** WatchJobsRequest { add repeated JobWatch=1, remove repeated JobWatch=2 } */
export interface WatchJobsRequest {
  readonly add: readonly JobWatch[]
  readonly remove: readonly JobWatch[]
}

export function decodeWatchJobsRequest(bytes: Uint8Array): WatchJobsRequest {
  return readWatchJobsRequest(new MessageReader(bytes))
}
const fieldsOfWatchJobsRequest: readonly number[] = [1, 2]
export function readWatchJobsRequest(reader: MessageReader): WatchJobsRequest {
  const add: JobWatch[] = []
  const remove: JobWatch[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        add.push(readJobWatch(reader))
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        remove.push(readJobWatch(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfWatchJobsRequest)
    }
  }
  return { add, remove }
}

export function encodeWatchJobsRequest(message: WatchJobsRequest): Uint8Array {
  writer.begin()
  writeWatchJobsRequest(writer, message)
  return writer.finish()
}
export function writeWatchJobsRequest(to: MessageWriter, message: WatchJobsRequest): void {
  for (let i = message.remove.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobWatch(to, message.remove[i] as JobWatch)
    to.embedded(0x12, mark)
  }
  for (let i = message.add.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobWatch(to, message.add[i] as JobWatch)
    to.embedded(0xa, mark)
  }
}

/** JobWatch { watchId count=1, queue string=2, id string=3 } */
export interface JobWatch {
  readonly watchId: number
  readonly queue: string
  readonly id: string
}

const fieldsOfJobWatch: readonly number[] = [1, 2, 3]
export function readJobWatch(reader: MessageReader): JobWatch {
  let watchId: number = 0
  let queue: string = ''
  let id: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        watchId = reader.count()
        break
      case 0x12:
        queue = reader.text()
        break
      case 0x1a:
        id = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfJobWatch)
    }
  }
  return { watchId, queue, id }
}

export function writeJobWatch(to: MessageWriter, message: JobWatch): void {
  to.text(0x1a, message.id)
  to.text(0x12, message.queue)
  to.count(0x8, message.watchId)
}

/** WatchJobsResponse { changes repeated JobChange=1 } */
export interface WatchJobsResponse {
  readonly changes: readonly JobChange[]
}

export function decodeWatchJobsResponse(bytes: Uint8Array): WatchJobsResponse {
  return readWatchJobsResponse(new MessageReader(bytes))
}
const fieldsOfWatchJobsResponse: readonly number[] = [1]
export function readWatchJobsResponse(reader: MessageReader): WatchJobsResponse {
  const changes: JobChange[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        changes.push(readJobChange(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfWatchJobsResponse)
    }
  }
  return { changes }
}

export function encodeWatchJobsResponse(message: WatchJobsResponse): Uint8Array {
  writer.begin()
  writeWatchJobsResponse(writer, message)
  return writer.finish()
}
export function writeWatchJobsResponse(to: MessageWriter, message: WatchJobsResponse): void {
  for (let i = message.changes.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobChange(to, message.changes[i] as JobChange)
    to.embedded(0xa, mark)
  }
}

/** JobChange { watchId count=1, status JobStatus=2, error JobError=3 } */
export interface JobChange {
  readonly watchId: number
  readonly status: JobStatus | undefined
  readonly error: JobError | undefined
}

const fieldsOfJobChange: readonly number[] = [1, 2, 3]
export function readJobChange(reader: MessageReader): JobChange {
  let watchId: number = 0
  let status: JobStatus | undefined
  let error: JobError | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        watchId = reader.count()
        break
      case 0x12: {
        const outer = reader.open()
        status = readJobStatus(reader)
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        error = readJobError(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfJobChange)
    }
  }
  return { watchId, status, error }
}

export function writeJobChange(to: MessageWriter, message: JobChange): void {
  if (message.error !== undefined) {
    const mark = to.mark()
    writeJobError(to, message.error)
    to.embedded(0x1a, mark)
  }
  if (message.status !== undefined) {
    const mark = to.mark()
    writeJobStatus(to, message.status)
    to.embedded(0x12, mark)
  }
  to.count(0x8, message.watchId)
}

/**
 * JobStatus { id string=1, state enum=2, attempts count=3, error string=4, dueMs count=5, timeMs
 * count=6, priority enum=7, key string=8, progress string=9, result optional string=10, number
 * count=11 }
 */
export interface JobStatus {
  readonly id: string
  readonly state: number
  readonly attempts: number
  readonly error: string
  readonly dueMs: number
  readonly timeMs: number
  readonly priority: number
  readonly key: string
  readonly progress: string
  readonly result: string | undefined
  readonly number: number
}

const fieldsOfJobStatus: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
export function readJobStatus(reader: MessageReader): JobStatus {
  let id: string = ''
  let state: number = 0
  let attempts: number = 0
  let error: string = ''
  let dueMs: number = 0
  let timeMs: number = 0
  let priority: number = 0
  let key: string = ''
  let progress: string = ''
  let result: string | undefined
  let number: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        id = reader.text()
        break
      case 0x10:
        state = reader.enumeration()
        break
      case 0x18:
        attempts = reader.count()
        break
      case 0x22:
        error = reader.text()
        break
      case 0x28:
        dueMs = reader.count()
        break
      case 0x30:
        timeMs = reader.count()
        break
      case 0x38:
        priority = reader.enumeration()
        break
      case 0x42:
        key = reader.text()
        break
      case 0x4a:
        progress = reader.text()
        break
      case 0x52:
        result = reader.text()
        break
      case 0x58:
        number = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobStatus)
    }
  }
  return { id, state, attempts, error, dueMs, timeMs, priority, key, progress, result, number }
}

export function writeJobStatus(to: MessageWriter, message: JobStatus): void {
  to.count(0x58, message.number)
  if (message.result !== undefined) to.textAlways(0x52, message.result)
  to.text(0x4a, message.progress)
  to.text(0x42, message.key)
  to.enumeration(0x38, message.priority)
  to.count(0x30, message.timeMs)
  to.count(0x28, message.dueMs)
  to.text(0x22, message.error)
  to.count(0x18, message.attempts)
  to.enumeration(0x10, message.state)
  to.text(0xa, message.id)
}

/** GetJobRequest { queue string=1, id string=2 } */
export interface GetJobRequest {
  readonly queue: string
  readonly id: string
}

export function decodeGetJobRequest(bytes: Uint8Array): GetJobRequest {
  return readGetJobRequest(new MessageReader(bytes))
}
const fieldsOfGetJobRequest: readonly number[] = [1, 2]
export function readGetJobRequest(reader: MessageReader): GetJobRequest {
  let queue: string = ''
  let id: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfGetJobRequest)
    }
  }
  return { queue, id }
}

export function encodeGetJobRequest(message: GetJobRequest): Uint8Array {
  writer.begin()
  writeGetJobRequest(writer, message)
  return writer.finish()
}
export function writeGetJobRequest(to: MessageWriter, message: GetJobRequest): void {
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/** GetJobResponse { status JobStatus=1 } */
export interface GetJobResponse {
  readonly status: JobStatus | undefined
}

export function decodeGetJobResponse(bytes: Uint8Array): GetJobResponse {
  return readGetJobResponse(new MessageReader(bytes))
}
const fieldsOfGetJobResponse: readonly number[] = [1]
export function readGetJobResponse(reader: MessageReader): GetJobResponse {
  let status: JobStatus | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        status = readJobStatus(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfGetJobResponse)
    }
  }
  return { status }
}

export function encodeGetJobResponse(message: GetJobResponse): Uint8Array {
  writer.begin()
  writeGetJobResponse(writer, message)
  return writer.finish()
}
export function writeGetJobResponse(to: MessageWriter, message: GetJobResponse): void {
  if (message.status !== undefined) {
    const mark = to.mark()
    writeJobStatus(to, message.status)
    to.embedded(0xa, mark)
  }
}

/**
 * ListJobsRequest { queue string=1, state enum=2, limit count=3, after string=4, dataBytesMax optional
 * count=5 }
 */
export interface ListJobsRequest {
  readonly queue: string
  readonly state: number
  readonly limit: number
  readonly after: string
  readonly dataBytesMax: number | undefined
}

export function decodeListJobsRequest(bytes: Uint8Array): ListJobsRequest {
  return readListJobsRequest(new MessageReader(bytes))
}
const fieldsOfListJobsRequest: readonly number[] = [1, 2, 3, 4, 5]
export function readListJobsRequest(reader: MessageReader): ListJobsRequest {
  let queue: string = ''
  let state: number = 0
  let limit: number = 0
  let after: string = ''
  let dataBytesMax: number | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        state = reader.enumeration()
        break
      case 0x18:
        limit = reader.count()
        break
      case 0x22:
        after = reader.text()
        break
      case 0x28:
        dataBytesMax = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfListJobsRequest)
    }
  }
  return { queue, state, limit, after, dataBytesMax }
}

export function encodeListJobsRequest(message: ListJobsRequest): Uint8Array {
  writer.begin()
  writeListJobsRequest(writer, message)
  return writer.finish()
}
export function writeListJobsRequest(to: MessageWriter, message: ListJobsRequest): void {
  if (message.dataBytesMax !== undefined) to.countAlways(0x28, message.dataBytesMax)
  to.text(0x22, message.after)
  to.count(0x18, message.limit)
  to.enumeration(0x10, message.state)
  to.text(0xa, message.queue)
}

/** ListJobsResponse { jobs repeated ListedJob=1, next string=2, position count=3, total count=4 } */
export interface ListJobsResponse {
  readonly jobs: readonly ListedJob[]
  readonly next: string
  readonly position: number
  readonly total: number
}

export function decodeListJobsResponse(bytes: Uint8Array): ListJobsResponse {
  return readListJobsResponse(new MessageReader(bytes))
}
const fieldsOfListJobsResponse: readonly number[] = [1, 2, 3, 4]
export function readListJobsResponse(reader: MessageReader): ListJobsResponse {
  const jobs: ListedJob[] = []
  let next: string = ''
  let position: number = 0
  let total: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        jobs.push(readListedJob(reader))
        reader.close(outer)
        break
      }
      case 0x12:
        next = reader.text()
        break
      case 0x18:
        position = reader.count()
        break
      case 0x20:
        total = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfListJobsResponse)
    }
  }
  return { jobs, next, position, total }
}

export function encodeListJobsResponse(message: ListJobsResponse): Uint8Array {
  writer.begin()
  writeListJobsResponse(writer, message)
  return writer.finish()
}
export function writeListJobsResponse(to: MessageWriter, message: ListJobsResponse): void {
  to.count(0x20, message.total)
  to.count(0x18, message.position)
  to.text(0x12, message.next)
  for (let i = message.jobs.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeListedJob(to, message.jobs[i] as ListedJob)
    to.embedded(0xa, mark)
  }
}

/** ListedJob { status JobStatus=1, data bytes=2, dataSize count=3, stack string=4 } */
export interface ListedJob {
  readonly status: JobStatus | undefined
  readonly data: Uint8Array
  readonly dataSize: number
  readonly stack: string
}

const fieldsOfListedJob: readonly number[] = [1, 2, 3, 4]
export function readListedJob(reader: MessageReader): ListedJob {
  let status: JobStatus | undefined
  let data: Uint8Array = emptyBytes
  let dataSize: number = 0
  let stack: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        status = readJobStatus(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        data = reader.byteString()
        break
      case 0x18:
        dataSize = reader.count()
        break
      case 0x22:
        stack = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfListedJob)
    }
  }
  return { status, data, dataSize, stack }
}

export function writeListedJob(to: MessageWriter, message: ListedJob): void {
  to.text(0x22, message.stack)
  to.count(0x18, message.dataSize)
  to.byteString(0x12, message.data)
  if (message.status !== undefined) {
    const mark = to.mark()
    writeJobStatus(to, message.status)
    to.embedded(0xa, mark)
  }
}

/** InspectJobRequest { queue string=1, id string=2, number count=3 } */
export interface InspectJobRequest {
  readonly queue: string
  readonly id: string
  readonly number: number
}

export function decodeInspectJobRequest(bytes: Uint8Array): InspectJobRequest {
  return readInspectJobRequest(new MessageReader(bytes))
}
const fieldsOfInspectJobRequest: readonly number[] = [1, 2, 3]
export function readInspectJobRequest(reader: MessageReader): InspectJobRequest {
  let queue: string = ''
  let id: string = ''
  let number: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      case 0x18:
        number = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfInspectJobRequest)
    }
  }
  return { queue, id, number }
}

export function encodeInspectJobRequest(message: InspectJobRequest): Uint8Array {
  writer.begin()
  writeInspectJobRequest(writer, message)
  return writer.finish()
}
export function writeInspectJobRequest(to: MessageWriter, message: InspectJobRequest): void {
  to.count(0x18, message.number)
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/**
 * InspectJobResponse { job ListedJob=1, addedMs count=2, steps repeated JobStep=3, failures repeated
 * JobFailure=4, interruptions count=5, parent JobName=6 }
 */
export interface InspectJobResponse {
  readonly job: ListedJob | undefined
  readonly addedMs: number
  readonly steps: readonly JobStep[]
  readonly failures: readonly JobFailure[]
  readonly interruptions: number
  readonly parent: JobName | undefined
}

export function decodeInspectJobResponse(bytes: Uint8Array): InspectJobResponse {
  return readInspectJobResponse(new MessageReader(bytes))
}
const fieldsOfInspectJobResponse: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readInspectJobResponse(reader: MessageReader): InspectJobResponse {
  let job: ListedJob | undefined
  let addedMs: number = 0
  const steps: JobStep[] = []
  const failures: JobFailure[] = []
  let interruptions: number = 0
  let parent: JobName | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        job = readListedJob(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        addedMs = reader.count()
        break
      case 0x1a: {
        const outer = reader.open()
        steps.push(readJobStep(reader))
        reader.close(outer)
        break
      }
      case 0x22: {
        const outer = reader.open()
        failures.push(readJobFailure(reader))
        reader.close(outer)
        break
      }
      case 0x28:
        interruptions = reader.count()
        break
      case 0x32: {
        const outer = reader.open()
        parent = readJobName(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfInspectJobResponse)
    }
  }
  return { job, addedMs, steps, failures, interruptions, parent }
}

export function encodeInspectJobResponse(message: InspectJobResponse): Uint8Array {
  writer.begin()
  writeInspectJobResponse(writer, message)
  return writer.finish()
}
export function writeInspectJobResponse(to: MessageWriter, message: InspectJobResponse): void {
  if (message.parent !== undefined) {
    const mark = to.mark()
    writeJobName(to, message.parent)
    to.embedded(0x32, mark)
  }
  to.count(0x28, message.interruptions)
  for (let i = message.failures.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobFailure(to, message.failures[i] as JobFailure)
    to.embedded(0x22, mark)
  }
  for (let i = message.steps.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobStep(to, message.steps[i] as JobStep)
    to.embedded(0x1a, mark)
  }
  to.count(0x10, message.addedMs)
  if (message.job !== undefined) {
    const mark = to.mark()
    writeListedJob(to, message.job)
    to.embedded(0xa, mark)
  }
}

/** JobFailure { timeMs count=1, error string=2 } */
export interface JobFailure {
  readonly timeMs: number
  readonly error: string
}

const fieldsOfJobFailure: readonly number[] = [1, 2]
export function readJobFailure(reader: MessageReader): JobFailure {
  let timeMs: number = 0
  let error: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        timeMs = reader.count()
        break
      case 0x12:
        error = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfJobFailure)
    }
  }
  return { timeMs, error }
}

export function writeJobFailure(to: MessageWriter, message: JobFailure): void {
  to.text(0x12, message.error)
  to.count(0x8, message.timeMs)
}

/** JobChildrenRequest { queue string=1, number count=2, step string=3, first count=4, limit count=5 } */
export interface JobChildrenRequest {
  readonly queue: string
  readonly number: number
  readonly step: string
  readonly first: number
  readonly limit: number
}

export function decodeJobChildrenRequest(bytes: Uint8Array): JobChildrenRequest {
  return readJobChildrenRequest(new MessageReader(bytes))
}
const fieldsOfJobChildrenRequest: readonly number[] = [1, 2, 3, 4, 5]
export function readJobChildrenRequest(reader: MessageReader): JobChildrenRequest {
  let queue: string = ''
  let number: number = 0
  let step: string = ''
  let first: number = 0
  let limit: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        number = reader.count()
        break
      case 0x1a:
        step = reader.text()
        break
      case 0x20:
        first = reader.count()
        break
      case 0x28:
        limit = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobChildrenRequest)
    }
  }
  return { queue, number, step, first, limit }
}

export function encodeJobChildrenRequest(message: JobChildrenRequest): Uint8Array {
  writer.begin()
  writeJobChildrenRequest(writer, message)
  return writer.finish()
}
export function writeJobChildrenRequest(to: MessageWriter, message: JobChildrenRequest): void {
  to.count(0x28, message.limit)
  to.count(0x20, message.first)
  to.text(0x1a, message.step)
  to.count(0x10, message.number)
  to.text(0xa, message.queue)
}

/** JobChildrenResponse { children repeated JobChild=1 } */
export interface JobChildrenResponse {
  readonly children: readonly JobChild[]
}

export function decodeJobChildrenResponse(bytes: Uint8Array): JobChildrenResponse {
  return readJobChildrenResponse(new MessageReader(bytes))
}
const fieldsOfJobChildrenResponse: readonly number[] = [1]
export function readJobChildrenResponse(reader: MessageReader): JobChildrenResponse {
  const children: JobChild[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        children.push(readJobChild(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfJobChildrenResponse)
    }
  }
  return { children }
}

export function encodeJobChildrenResponse(message: JobChildrenResponse): Uint8Array {
  writer.begin()
  writeJobChildrenResponse(writer, message)
  return writer.finish()
}
export function writeJobChildrenResponse(to: MessageWriter, message: JobChildrenResponse): void {
  for (let i = message.children.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobChild(to, message.children[i] as JobChild)
    to.embedded(0xa, mark)
  }
}

/**
 * JobChild { queue string=1, id string=2, state enum=3, result optional string=4, error string=5,
 * number count=6 }
 */
export interface JobChild {
  readonly queue: string
  readonly id: string
  readonly state: number
  readonly result: string | undefined
  readonly error: string
  readonly number: number
}

const fieldsOfJobChild: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readJobChild(reader: MessageReader): JobChild {
  let queue: string = ''
  let id: string = ''
  let state: number = 0
  let result: string | undefined
  let error: string = ''
  let number: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        id = reader.text()
        break
      case 0x18:
        state = reader.enumeration()
        break
      case 0x22:
        result = reader.text()
        break
      case 0x2a:
        error = reader.text()
        break
      case 0x30:
        number = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobChild)
    }
  }
  return { queue, id, state, result, error, number }
}

export function writeJobChild(to: MessageWriter, message: JobChild): void {
  to.count(0x30, message.number)
  to.text(0x2a, message.error)
  if (message.result !== undefined) to.textAlways(0x22, message.result)
  to.enumeration(0x18, message.state)
  to.text(0x12, message.id)
  to.text(0xa, message.queue)
}

/** DescribeQueuesRequest { queue string=1, withSettings bool=2, keysMax count=3 } */
export interface DescribeQueuesRequest {
  readonly queue: string
  readonly withSettings: boolean
  readonly keysMax: number
}

export function decodeDescribeQueuesRequest(bytes: Uint8Array): DescribeQueuesRequest {
  return readDescribeQueuesRequest(new MessageReader(bytes))
}
const fieldsOfDescribeQueuesRequest: readonly number[] = [1, 2, 3]
export function readDescribeQueuesRequest(reader: MessageReader): DescribeQueuesRequest {
  let queue: string = ''
  let withSettings: boolean = false
  let keysMax: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x10:
        withSettings = reader.bool()
        break
      case 0x18:
        keysMax = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfDescribeQueuesRequest)
    }
  }
  return { queue, withSettings, keysMax }
}

export function encodeDescribeQueuesRequest(message: DescribeQueuesRequest): Uint8Array {
  writer.begin()
  writeDescribeQueuesRequest(writer, message)
  return writer.finish()
}
export function writeDescribeQueuesRequest(to: MessageWriter, message: DescribeQueuesRequest): void {
  to.count(0x18, message.keysMax)
  to.bool(0x10, message.withSettings)
  to.text(0xa, message.queue)
}

/** DescribeQueuesResponse { queues repeated QueueInfo=1, usedBytes count=2, quotaBytes count=3 } */
export interface DescribeQueuesResponse {
  readonly queues: readonly QueueInfo[]
  readonly usedBytes: number
  readonly quotaBytes: number
}

export function decodeDescribeQueuesResponse(bytes: Uint8Array): DescribeQueuesResponse {
  return readDescribeQueuesResponse(new MessageReader(bytes))
}
const fieldsOfDescribeQueuesResponse: readonly number[] = [1, 2, 3]
export function readDescribeQueuesResponse(reader: MessageReader): DescribeQueuesResponse {
  const queues: QueueInfo[] = []
  let usedBytes: number = 0
  let quotaBytes: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        queues.push(readQueueInfo(reader))
        reader.close(outer)
        break
      }
      case 0x10:
        usedBytes = reader.count()
        break
      case 0x18:
        quotaBytes = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfDescribeQueuesResponse)
    }
  }
  return { queues, usedBytes, quotaBytes }
}

export function encodeDescribeQueuesResponse(message: DescribeQueuesResponse): Uint8Array {
  writer.begin()
  writeDescribeQueuesResponse(writer, message)
  return writer.finish()
}
export function writeDescribeQueuesResponse(to: MessageWriter, message: DescribeQueuesResponse): void {
  to.count(0x18, message.quotaBytes)
  to.count(0x10, message.usedBytes)
  for (let i = message.queues.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeQueueInfo(to, message.queues[i] as QueueInfo)
    to.embedded(0xa, mark)
  }
}

/**
 * QueueInfo { name string=1, waiting count=2, delayed count=3, running count=4, sleeping count=5,
 * finished count=6, cancelled count=7, dead count=8, overdue count=9, workers count=10,
 * oldestPendingMs count=11, nextWorkMs count=12, isPaused bool=13, hasDueSchedule bool=14, settings
 * ConfigureQueue=15, schedules repeated JobSchedule=16, keys repeated KeyBacklog=17, runs count=18,
 * hasTopics bool=19 }
 */
export interface QueueInfo {
  readonly name: string
  readonly waiting: number
  readonly delayed: number
  readonly running: number
  readonly sleeping: number
  readonly finished: number
  readonly cancelled: number
  readonly dead: number
  readonly overdue: number
  readonly workers: number
  readonly oldestPendingMs: number
  readonly nextWorkMs: number
  readonly isPaused: boolean
  readonly hasDueSchedule: boolean
  readonly settings: ConfigureQueue | undefined
  readonly schedules: readonly JobSchedule[]
  readonly keys: readonly KeyBacklog[]
  readonly runs: number
  readonly hasTopics: boolean
}

const fieldsOfQueueInfo: readonly number[] = [
  1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19,
]
export function readQueueInfo(reader: MessageReader): QueueInfo {
  let name: string = ''
  let waiting: number = 0
  let delayed: number = 0
  let running: number = 0
  let sleeping: number = 0
  let finished: number = 0
  let cancelled: number = 0
  let dead: number = 0
  let overdue: number = 0
  let workers: number = 0
  let oldestPendingMs: number = 0
  let nextWorkMs: number = 0
  let isPaused: boolean = false
  let hasDueSchedule: boolean = false
  let settings: ConfigureQueue | undefined
  const schedules: JobSchedule[] = []
  const keys: KeyBacklog[] = []
  let runs: number = 0
  let hasTopics: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x10:
        waiting = reader.count()
        break
      case 0x18:
        delayed = reader.count()
        break
      case 0x20:
        running = reader.count()
        break
      case 0x28:
        sleeping = reader.count()
        break
      case 0x30:
        finished = reader.count()
        break
      case 0x38:
        cancelled = reader.count()
        break
      case 0x40:
        dead = reader.count()
        break
      case 0x48:
        overdue = reader.count()
        break
      case 0x50:
        workers = reader.count()
        break
      case 0x58:
        oldestPendingMs = reader.count()
        break
      case 0x60:
        nextWorkMs = reader.count()
        break
      case 0x68:
        isPaused = reader.bool()
        break
      case 0x70:
        hasDueSchedule = reader.bool()
        break
      case 0x7a: {
        const outer = reader.open()
        settings = readConfigureQueue(reader)
        reader.close(outer)
        break
      }
      case 0x82: {
        const outer = reader.open()
        schedules.push(readJobSchedule(reader))
        reader.close(outer)
        break
      }
      case 0x8a: {
        const outer = reader.open()
        keys.push(readKeyBacklog(reader))
        reader.close(outer)
        break
      }
      case 0x90:
        runs = reader.count()
        break
      case 0x98:
        hasTopics = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfQueueInfo)
    }
  }
  return {
    name,
    waiting,
    delayed,
    running,
    sleeping,
    finished,
    cancelled,
    dead,
    overdue,
    workers,
    oldestPendingMs,
    nextWorkMs,
    isPaused,
    hasDueSchedule,
    settings,
    schedules,
    keys,
    runs,
    hasTopics,
  }
}

export function writeQueueInfo(to: MessageWriter, message: QueueInfo): void {
  to.bool(0x98, message.hasTopics)
  to.count(0x90, message.runs)
  for (let i = message.keys.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeKeyBacklog(to, message.keys[i] as KeyBacklog)
    to.embedded(0x8a, mark)
  }
  for (let i = message.schedules.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobSchedule(to, message.schedules[i] as JobSchedule)
    to.embedded(0x82, mark)
  }
  if (message.settings !== undefined) {
    const mark = to.mark()
    writeConfigureQueue(to, message.settings)
    to.embedded(0x7a, mark)
  }
  to.bool(0x70, message.hasDueSchedule)
  to.bool(0x68, message.isPaused)
  to.count(0x60, message.nextWorkMs)
  to.count(0x58, message.oldestPendingMs)
  to.count(0x50, message.workers)
  to.count(0x48, message.overdue)
  to.count(0x40, message.dead)
  to.count(0x38, message.cancelled)
  to.count(0x30, message.finished)
  to.count(0x28, message.sleeping)
  to.count(0x20, message.running)
  to.count(0x18, message.delayed)
  to.count(0x10, message.waiting)
  to.text(0xa, message.name)
}

/** KeyBacklog { key string=1, waiting count=2, running count=3 } */
export interface KeyBacklog {
  readonly key: string
  readonly waiting: number
  readonly running: number
}

const fieldsOfKeyBacklog: readonly number[] = [1, 2, 3]
export function readKeyBacklog(reader: MessageReader): KeyBacklog {
  let key: string = ''
  let waiting: number = 0
  let running: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        key = reader.text()
        break
      case 0x10:
        waiting = reader.count()
        break
      case 0x18:
        running = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfKeyBacklog)
    }
  }
  return { key, waiting, running }
}

export function writeKeyBacklog(to: MessageWriter, message: KeyBacklog): void {
  to.count(0x18, message.running)
  to.count(0x10, message.waiting)
  to.text(0xa, message.key)
}
