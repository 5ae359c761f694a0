// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import {
  type ConfigureQueue,
  type JobChild,
  type JobError,
  type JobFailure,
  type JobOperation,
  type JobRate,
  type JobSchedule,
  type JobStatus,
  type JobStep,
  type KeyLimits,
  type NewJob,
  type RetryRules,
  type RunId,
  readConfigureQueue,
  readJobChild,
  readJobError,
  readJobFailure,
  readJobOperation,
  readJobRate,
  readJobSchedule,
  readJobStatus,
  readJobStep,
  readKeyLimits,
  readNewJob,
  readRetryRules,
  readRunId,
  readWorkRequest,
  type WorkRequest,
  writeConfigureQueue,
  writeJobChild,
  writeJobError,
  writeJobFailure,
  writeJobOperation,
  writeJobRate,
  writeJobSchedule,
  writeJobStatus,
  writeJobStep,
  writeKeyLimits,
  writeNewJob,
  writeRetryRules,
  writeRunId,
  writeWorkRequest,
} from './jobs.ts'
import { type RecordHeader, readRecordHeader, writeRecordHeader } from './records.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/**
 * JobsCommand { operations repeated JobOperation=1, refusals repeated JobError=2, task JobTask=3,
 * bytesMax count=4 }
 */
export interface JobsCommand {
  readonly operations: readonly JobOperation[]
  readonly refusals: readonly JobError[]
  readonly task: JobTask | undefined
  readonly bytesMax: number
}

export function decodeJobsCommand(bytes: Uint8Array): JobsCommand {
  return readJobsCommand(new MessageReader(bytes))
}
const fieldsOfJobsCommand: readonly number[] = [1, 2, 3, 4]
export function readJobsCommand(reader: MessageReader): JobsCommand {
  const operations: JobOperation[] = []
  const refusals: JobError[] = []
  let task: JobTask | undefined
  let bytesMax: number = 0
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
        refusals.push(readJobError(reader))
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        task = readJobTask(reader)
        reader.close(outer)
        break
      }
      case 0x20:
        bytesMax = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfJobsCommand)
    }
  }
  return { operations, refusals, task, bytesMax }
}

export function encodeJobsCommand(message: JobsCommand): Uint8Array {
  writer.begin()
  writeJobsCommand(writer, message)
  return writer.finish()
}
export function writeJobsCommand(to: MessageWriter, message: JobsCommand): void {
  to.count(0x20, message.bytesMax)
  if (message.task !== undefined) {
    const mark = to.mark()
    writeJobTask(to, message.task)
    to.embedded(0x1a, mark)
  }
  for (let i = message.refusals.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobError(to, message.refusals[i] as JobError)
    to.embedded(0x12, mark)
  }
  for (let i = message.operations.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobOperation(to, message.operations[i] as JobOperation)
    to.embedded(0xa, mark)
  }
}

/**
 * JobTask one of { attach WorkRequest=1 | detach RunId=2 | occur Occurrences=3 | copy CopiedJobs=4 |
 * restore RestoreCommand=5 }
 */
export type JobTask =
  | { readonly kind: 'attach'; readonly attach: WorkRequest }
  | { readonly kind: 'detach'; readonly detach: RunId }
  | { readonly kind: 'occur'; readonly occur: Occurrences }
  | { readonly kind: 'copy'; readonly copy: CopiedJobs }
  | { readonly kind: 'restore'; readonly restore: RestoreCommand }
  | { readonly kind: 'none' }

const fieldsOfJobTask: readonly number[] = [1, 2, 3, 4, 5]
export function readJobTask(reader: MessageReader): JobTask {
  let choice: JobTask = { kind: 'none' }
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        choice = { kind: 'attach', attach: readWorkRequest(reader) }
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        choice = { kind: 'detach', detach: readRunId(reader) }
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        choice = { kind: 'occur', occur: readOccurrences(reader) }
        reader.close(outer)
        break
      }
      case 0x22: {
        const outer = reader.open()
        choice = { kind: 'copy', copy: readCopiedJobs(reader) }
        reader.close(outer)
        break
      }
      case 0x2a: {
        const outer = reader.open()
        choice = { kind: 'restore', restore: readRestoreCommand(reader) }
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfJobTask)
    }
  }
  return choice
}

export function writeJobTask(to: MessageWriter, message: JobTask): void {
  const mark = to.mark()
  switch (message.kind) {
    case 'attach':
      writeWorkRequest(to, message.attach)
      to.embedded(0xa, mark)
      break
    case 'detach':
      writeRunId(to, message.detach)
      to.embedded(0x12, mark)
      break
    case 'occur':
      writeOccurrences(to, message.occur)
      to.embedded(0x1a, mark)
      break
    case 'copy':
      writeCopiedJobs(to, message.copy)
      to.embedded(0x22, mark)
      break
    case 'restore':
      writeRestoreCommand(to, message.restore)
      to.embedded(0x2a, mark)
      break
  }
}

/** Occurrences { schedule count=1, version count=2, times repeated count=3, nextMs count=4 } */
export interface Occurrences {
  readonly schedule: number
  readonly version: number
  readonly times: readonly number[]
  readonly nextMs: number
}

const fieldsOfOccurrences: readonly number[] = [1, 2, 3, 4]
export function readOccurrences(reader: MessageReader): Occurrences {
  let schedule: number = 0
  let version: number = 0
  const times: number[] = []
  let nextMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        schedule = reader.count()
        break
      case 0x10:
        version = reader.count()
        break
      case 0x18:
        times.push(reader.count())
        break
      case 0x20:
        nextMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfOccurrences)
    }
  }
  return { schedule, version, times, nextMs }
}

export function writeOccurrences(to: MessageWriter, message: Occurrences): void {
  to.count(0x20, message.nextMs)
  for (let i = message.times.length - 1; i >= 0; i--) {
    to.countAlways(0x18, message.times[i] as number)
  }
  to.count(0x10, message.version)
  to.count(0x8, message.schedule)
}

/**
 * CopiedJobs { queue string=1, jobs repeated CopiedJob=2, positions repeated TopicPosition=3, settings
 * ConfigureQueue=4, schedules repeated JobSchedule=5, endsMigration bool=6 }
 */
export interface CopiedJobs {
  readonly queue: string
  readonly jobs: readonly CopiedJob[]
  readonly positions: readonly TopicPosition[]
  readonly settings: ConfigureQueue | undefined
  readonly schedules: readonly JobSchedule[]
  readonly endsMigration: boolean
}

const fieldsOfCopiedJobs: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readCopiedJobs(reader: MessageReader): CopiedJobs {
  let queue: string = ''
  const jobs: CopiedJob[] = []
  const positions: TopicPosition[] = []
  let settings: ConfigureQueue | undefined
  const schedules: JobSchedule[] = []
  let endsMigration: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        jobs.push(readCopiedJob(reader))
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        positions.push(readTopicPosition(reader))
        reader.close(outer)
        break
      }
      case 0x22: {
        const outer = reader.open()
        settings = readConfigureQueue(reader)
        reader.close(outer)
        break
      }
      case 0x2a: {
        const outer = reader.open()
        schedules.push(readJobSchedule(reader))
        reader.close(outer)
        break
      }
      case 0x30:
        endsMigration = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfCopiedJobs)
    }
  }
  return { queue, jobs, positions, settings, schedules, endsMigration }
}

export function writeCopiedJobs(to: MessageWriter, message: CopiedJobs): void {
  to.bool(0x30, message.endsMigration)
  for (let i = message.schedules.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobSchedule(to, message.schedules[i] as JobSchedule)
    to.embedded(0x2a, mark)
  }
  if (message.settings !== undefined) {
    const mark = to.mark()
    writeConfigureQueue(to, message.settings)
    to.embedded(0x22, mark)
  }
  for (let i = message.positions.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeTopicPosition(to, message.positions[i] as TopicPosition)
    to.embedded(0x1a, mark)
  }
  for (let i = message.jobs.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeCopiedJob(to, message.jobs[i] as CopiedJob)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.queue)
}

/**
 * CopiedJob { job NewJob=1, status JobStatus=2, hasOwnId bool=3, stack string=4, interruptions
 * count=5, scheduledMs count=6 }
 */
export interface CopiedJob {
  readonly job: NewJob | undefined
  readonly status: JobStatus | undefined
  readonly hasOwnId: boolean
  readonly stack: string
  readonly interruptions: number
  readonly scheduledMs: number
}

const fieldsOfCopiedJob: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readCopiedJob(reader: MessageReader): CopiedJob {
  let job: NewJob | undefined
  let status: JobStatus | undefined
  let hasOwnId: boolean = false
  let stack: string = ''
  let interruptions: number = 0
  let scheduledMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        job = readNewJob(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        status = readJobStatus(reader)
        reader.close(outer)
        break
      }
      case 0x18:
        hasOwnId = reader.bool()
        break
      case 0x22:
        stack = reader.text()
        break
      case 0x28:
        interruptions = reader.count()
        break
      case 0x30:
        scheduledMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfCopiedJob)
    }
  }
  return { job, status, hasOwnId, stack, interruptions, scheduledMs }
}

export function writeCopiedJob(to: MessageWriter, message: CopiedJob): void {
  to.count(0x30, message.scheduledMs)
  to.count(0x28, message.interruptions)
  to.text(0x22, message.stack)
  to.bool(0x18, message.hasOwnId)
  if (message.status !== undefined) {
    const mark = to.mark()
    writeJobStatus(to, message.status)
    to.embedded(0x12, mark)
  }
  if (message.job !== undefined) {
    const mark = to.mark()
    writeNewJob(to, message.job)
    to.embedded(0xa, mark)
  }
}

/** TopicPosition { topicId string=1, partition count=2, offset count=3, expected count=4 } */
export interface TopicPosition {
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly expected: number
}

const fieldsOfTopicPosition: readonly number[] = [1, 2, 3, 4]
export function readTopicPosition(reader: MessageReader): TopicPosition {
  let topicId: string = ''
  let partition: number = 0
  let offset: number = 0
  let expected: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        topicId = reader.text()
        break
      case 0x10:
        partition = reader.count()
        break
      case 0x18:
        offset = reader.count()
        break
      case 0x20:
        expected = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfTopicPosition)
    }
  }
  return { topicId, partition, offset, expected }
}

export function writeTopicPosition(to: MessageWriter, message: TopicPosition): void {
  to.count(0x20, message.expected)
  to.count(0x18, message.offset)
  to.count(0x10, message.partition)
  to.text(0xa, message.topicId)
}

/**
 * RestoreCommand { queue string=1, source string=2, begin RestoreBegin=3, position count=4, entries
 * repeated RestoredEntry=5, end RestoreEnd=6 }
 */
export interface RestoreCommand {
  readonly queue: string
  readonly source: string
  readonly begin: RestoreBegin | undefined
  readonly position: number
  readonly entries: readonly RestoredEntry[]
  readonly end: RestoreEnd | undefined
}

export function decodeRestoreCommand(bytes: Uint8Array): RestoreCommand {
  return readRestoreCommand(new MessageReader(bytes))
}
const fieldsOfRestoreCommand: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readRestoreCommand(reader: MessageReader): RestoreCommand {
  let queue: string = ''
  let source: string = ''
  let begin: RestoreBegin | undefined
  let position: number = 0
  const entries: RestoredEntry[] = []
  let end: RestoreEnd | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        queue = reader.text()
        break
      case 0x12:
        source = reader.text()
        break
      case 0x1a: {
        const outer = reader.open()
        begin = readRestoreBegin(reader)
        reader.close(outer)
        break
      }
      case 0x20:
        position = reader.count()
        break
      case 0x2a: {
        const outer = reader.open()
        entries.push(readRestoredEntry(reader))
        reader.close(outer)
        break
      }
      case 0x32: {
        const outer = reader.open()
        end = readRestoreEnd(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfRestoreCommand)
    }
  }
  return { queue, source, begin, position, entries, end }
}

export function encodeRestoreCommand(message: RestoreCommand): Uint8Array {
  writer.begin()
  writeRestoreCommand(writer, message)
  return writer.finish()
}
export function writeRestoreCommand(to: MessageWriter, message: RestoreCommand): void {
  if (message.end !== undefined) {
    const mark = to.mark()
    writeRestoreEnd(to, message.end)
    to.embedded(0x32, mark)
  }
  for (let i = message.entries.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRestoredEntry(to, message.entries[i] as RestoredEntry)
    to.embedded(0x2a, mark)
  }
  to.count(0x20, message.position)
  if (message.begin !== undefined) {
    const mark = to.mark()
    writeRestoreBegin(to, message.begin)
    to.embedded(0x1a, mark)
  }
  to.text(0x12, message.source)
  to.text(0xa, message.queue)
}

/**
 * RestoreBegin { settings ConfigureQueue=1, numberCount count=2, replacedNumber count=3, isMigrated
 * bool=4 }
 */
export interface RestoreBegin {
  readonly settings: ConfigureQueue | undefined
  readonly numberCount: number
  readonly replacedNumber: number
  readonly isMigrated: boolean
}

const fieldsOfRestoreBegin: readonly number[] = [1, 2, 3, 4]
export function readRestoreBegin(reader: MessageReader): RestoreBegin {
  let settings: ConfigureQueue | undefined
  let numberCount: number = 0
  let replacedNumber: number = 0
  let isMigrated: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        settings = readConfigureQueue(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        numberCount = reader.count()
        break
      case 0x18:
        replacedNumber = reader.count()
        break
      case 0x20:
        isMigrated = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfRestoreBegin)
    }
  }
  return { settings, numberCount, replacedNumber, isMigrated }
}

export function writeRestoreBegin(to: MessageWriter, message: RestoreBegin): void {
  to.bool(0x20, message.isMigrated)
  to.count(0x18, message.replacedNumber)
  to.count(0x10, message.numberCount)
  if (message.settings !== undefined) {
    const mark = to.mark()
    writeConfigureQueue(to, message.settings)
    to.embedded(0xa, mark)
  }
}

/** RestoreEnd { topicId string=1, positions repeated TopicPosition=2 } */
export interface RestoreEnd {
  readonly topicId: string
  readonly positions: readonly TopicPosition[]
}

const fieldsOfRestoreEnd: readonly number[] = [1, 2]
export function readRestoreEnd(reader: MessageReader): RestoreEnd {
  let topicId: string = ''
  const positions: TopicPosition[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        topicId = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        positions.push(readTopicPosition(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfRestoreEnd)
    }
  }
  return { topicId, positions }
}

export function writeRestoreEnd(to: MessageWriter, message: RestoreEnd): void {
  for (let i = message.positions.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeTopicPosition(to, message.positions[i] as TopicPosition)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.topicId)
}

/** RestoredEntry one of { schedule JobSchedule=1 | job RestoredJob=2 | part RestoredPart=3 } */
export type RestoredEntry =
  | { readonly kind: 'schedule'; readonly schedule: JobSchedule }
  | { readonly kind: 'job'; readonly job: RestoredJob }
  | { readonly kind: 'part'; readonly part: RestoredPart }
  | { readonly kind: 'none' }

const fieldsOfRestoredEntry: readonly number[] = [1, 2, 3]
export function readRestoredEntry(reader: MessageReader): RestoredEntry {
  let choice: RestoredEntry = { kind: 'none' }
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        choice = { kind: 'schedule', schedule: readJobSchedule(reader) }
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        choice = { kind: 'job', job: readRestoredJob(reader) }
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        choice = { kind: 'part', part: readRestoredPart(reader) }
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfRestoredEntry)
    }
  }
  return choice
}

export function writeRestoredEntry(to: MessageWriter, message: RestoredEntry): void {
  const mark = to.mark()
  switch (message.kind) {
    case 'schedule':
      writeJobSchedule(to, message.schedule)
      to.embedded(0xa, mark)
      break
    case 'job':
      writeRestoredJob(to, message.job)
      to.embedded(0x12, mark)
      break
    case 'part':
      writeRestoredPart(to, message.part)
      to.embedded(0x1a, mark)
      break
  }
}

/** RestoredJob { row JobRow=1, data DataRow=2, notes NotesRow=3 } */
export interface RestoredJob {
  readonly row: JobRow | undefined
  readonly data: DataRow | undefined
  readonly notes: NotesRow | undefined
}

const fieldsOfRestoredJob: readonly number[] = [1, 2, 3]
export function readRestoredJob(reader: MessageReader): RestoredJob {
  let row: JobRow | undefined
  let data: DataRow | undefined
  let notes: NotesRow | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        row = readJobRow(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        data = readDataRow(reader)
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        notes = readNotesRow(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfRestoredJob)
    }
  }
  return { row, data, notes }
}

export function writeRestoredJob(to: MessageWriter, message: RestoredJob): void {
  if (message.notes !== undefined) {
    const mark = to.mark()
    writeNotesRow(to, message.notes)
    to.embedded(0x1a, mark)
  }
  if (message.data !== undefined) {
    const mark = to.mark()
    writeDataRow(to, message.data)
    to.embedded(0x12, mark)
  }
  if (message.row !== undefined) {
    const mark = to.mark()
    writeJobRow(to, message.row)
    to.embedded(0xa, mark)
  }
}

/** RestoredPart { job count=1, next NextRow=2, step JobStep=3, child RestoredChild=4, endsRun bool=5 } */
export interface RestoredPart {
  readonly job: number
  readonly next: NextRow | undefined
  readonly step: JobStep | undefined
  readonly child: RestoredChild | undefined
  readonly endsRun: boolean
}

const fieldsOfRestoredPart: readonly number[] = [1, 2, 3, 4, 5]
export function readRestoredPart(reader: MessageReader): RestoredPart {
  let job: number = 0
  let next: NextRow | undefined
  let step: JobStep | undefined
  let child: RestoredChild | undefined
  let endsRun: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        job = reader.count()
        break
      case 0x12: {
        const outer = reader.open()
        next = readNextRow(reader)
        reader.close(outer)
        break
      }
      case 0x1a: {
        const outer = reader.open()
        step = readJobStep(reader)
        reader.close(outer)
        break
      }
      case 0x22: {
        const outer = reader.open()
        child = readRestoredChild(reader)
        reader.close(outer)
        break
      }
      case 0x28:
        endsRun = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfRestoredPart)
    }
  }
  return { job, next, step, child, endsRun }
}

export function writeRestoredPart(to: MessageWriter, message: RestoredPart): void {
  to.bool(0x28, message.endsRun)
  if (message.child !== undefined) {
    const mark = to.mark()
    writeRestoredChild(to, message.child)
    to.embedded(0x22, mark)
  }
  if (message.step !== undefined) {
    const mark = to.mark()
    writeJobStep(to, message.step)
    to.embedded(0x1a, mark)
  }
  if (message.next !== undefined) {
    const mark = to.mark()
    writeNextRow(to, message.next)
    to.embedded(0x12, mark)
  }
  to.count(0x8, message.job)
}

/** RestoredChild { step string=1, child JobChild=2 } */
export interface RestoredChild {
  readonly step: string
  readonly child: JobChild | undefined
}

const fieldsOfRestoredChild: readonly number[] = [1, 2]
export function readRestoredChild(reader: MessageReader): RestoredChild {
  let step: string = ''
  let child: JobChild | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        step = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        child = readJobChild(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfRestoredChild)
    }
  }
  return { step, child }
}

export function writeRestoredChild(to: MessageWriter, message: RestoredChild): void {
  if (message.child !== undefined) {
    const mark = to.mark()
    writeJobChild(to, message.child)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.step)
}

/**
 * RestoreProgress { source string=1, position count=2, numberBase count=3, numberCount count=4,
 * isRunning bool=5 }
 */
export interface RestoreProgress {
  readonly source: string
  readonly position: number
  readonly numberBase: number
  readonly numberCount: number
  readonly isRunning: boolean
}

const fieldsOfRestoreProgress: readonly number[] = [1, 2, 3, 4, 5]
export function readRestoreProgress(reader: MessageReader): RestoreProgress {
  let source: string = ''
  let position: number = 0
  let numberBase: number = 0
  let numberCount: number = 0
  let isRunning: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        source = reader.text()
        break
      case 0x10:
        position = reader.count()
        break
      case 0x18:
        numberBase = reader.count()
        break
      case 0x20:
        numberCount = reader.count()
        break
      case 0x28:
        isRunning = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfRestoreProgress)
    }
  }
  return { source, position, numberBase, numberCount, isRunning }
}

export function writeRestoreProgress(to: MessageWriter, message: RestoreProgress): void {
  to.bool(0x28, message.isRunning)
  to.count(0x20, message.numberCount)
  to.count(0x18, message.numberBase)
  to.count(0x10, message.position)
  to.text(0xa, message.source)
}

/** HeadRow { counter count=1, usedBytes count=2 } */
export interface HeadRow {
  readonly counter: number
  readonly usedBytes: number
}

export function decodeHeadRow(bytes: Uint8Array): HeadRow {
  return readHeadRow(new MessageReader(bytes))
}
const fieldsOfHeadRow: readonly number[] = [1, 2]
export function readHeadRow(reader: MessageReader): HeadRow {
  let counter: number = 0
  let usedBytes: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        counter = reader.count()
        break
      case 0x10:
        usedBytes = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfHeadRow)
    }
  }
  return { counter, usedBytes }
}

export function encodeHeadRow(message: HeadRow): Uint8Array {
  writer.begin()
  writeHeadRow(writer, message)
  return writer.finish()
}
export function writeHeadRow(to: MessageWriter, message: HeadRow): void {
  to.count(0x10, message.usedBytes)
  to.count(0x8, message.counter)
}

/**
 * QueueRow { number count=1, name string=2, isPaused bool=3, concurrency count=4, rate JobRate=5, keys
 * KeyLimits=6, starts repeated StartCount=7, runCount count=8, dueMs count=9, scheduleDueMs count=10,
 * lineCursor count=11, isObliterated bool=12, topicId string=13, isMigrated bool=14, restore
 * RestoreProgress=15 }
 */
export interface QueueRow {
  readonly number: number
  readonly name: string
  readonly isPaused: boolean
  readonly concurrency: number
  readonly rate: JobRate | undefined
  readonly keys: KeyLimits | undefined
  readonly starts: readonly StartCount[]
  readonly runCount: number
  readonly dueMs: number
  readonly scheduleDueMs: number
  readonly lineCursor: number
  readonly isObliterated: boolean
  readonly topicId: string
  readonly isMigrated: boolean
  readonly restore: RestoreProgress | undefined
}

export function decodeQueueRow(bytes: Uint8Array): QueueRow {
  return readQueueRow(new MessageReader(bytes))
}
const fieldsOfQueueRow: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15]
export function readQueueRow(reader: MessageReader): QueueRow {
  let number: number = 0
  let name: string = ''
  let isPaused: boolean = false
  let concurrency: number = 0
  let rate: JobRate | undefined
  let keys: KeyLimits | undefined
  const starts: StartCount[] = []
  let runCount: number = 0
  let dueMs: number = 0
  let scheduleDueMs: number = 0
  let lineCursor: number = 0
  let isObliterated: boolean = false
  let topicId: string = ''
  let isMigrated: boolean = false
  let restore: RestoreProgress | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x12:
        name = reader.text()
        break
      case 0x18:
        isPaused = reader.bool()
        break
      case 0x20:
        concurrency = reader.count()
        break
      case 0x2a: {
        const outer = reader.open()
        rate = readJobRate(reader)
        reader.close(outer)
        break
      }
      case 0x32: {
        const outer = reader.open()
        keys = readKeyLimits(reader)
        reader.close(outer)
        break
      }
      case 0x3a: {
        const outer = reader.open()
        starts.push(readStartCount(reader))
        reader.close(outer)
        break
      }
      case 0x40:
        runCount = reader.count()
        break
      case 0x48:
        dueMs = reader.count()
        break
      case 0x50:
        scheduleDueMs = reader.count()
        break
      case 0x58:
        lineCursor = reader.count()
        break
      case 0x60:
        isObliterated = reader.bool()
        break
      case 0x6a:
        topicId = reader.text()
        break
      case 0x70:
        isMigrated = reader.bool()
        break
      case 0x7a: {
        const outer = reader.open()
        restore = readRestoreProgress(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfQueueRow)
    }
  }
  return {
    number,
    name,
    isPaused,
    concurrency,
    rate,
    keys,
    starts,
    runCount,
    dueMs,
    scheduleDueMs,
    lineCursor,
    isObliterated,
    topicId,
    isMigrated,
    restore,
  }
}

export function encodeQueueRow(message: QueueRow): Uint8Array {
  writer.begin()
  writeQueueRow(writer, message)
  return writer.finish()
}
export function writeQueueRow(to: MessageWriter, message: QueueRow): void {
  if (message.restore !== undefined) {
    const mark = to.mark()
    writeRestoreProgress(to, message.restore)
    to.embedded(0x7a, mark)
  }
  to.bool(0x70, message.isMigrated)
  to.text(0x6a, message.topicId)
  to.bool(0x60, message.isObliterated)
  to.count(0x58, message.lineCursor)
  to.count(0x50, message.scheduleDueMs)
  to.count(0x48, message.dueMs)
  to.count(0x40, message.runCount)
  for (let i = message.starts.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeStartCount(to, message.starts[i] as StartCount)
    to.embedded(0x3a, mark)
  }
  if (message.keys !== undefined) {
    const mark = to.mark()
    writeKeyLimits(to, message.keys)
    to.embedded(0x32, mark)
  }
  if (message.rate !== undefined) {
    const mark = to.mark()
    writeJobRate(to, message.rate)
    to.embedded(0x2a, mark)
  }
  to.count(0x20, message.concurrency)
  to.bool(0x18, message.isPaused)
  to.text(0x12, message.name)
  to.count(0x8, message.number)
}

/** StartCount { timeMs count=1, count count=2 } */
export interface StartCount {
  readonly timeMs: number
  readonly count: number
}

const fieldsOfStartCount: readonly number[] = [1, 2]
export function readStartCount(reader: MessageReader): StartCount {
  let timeMs: number = 0
  let count: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        timeMs = reader.count()
        break
      case 0x10:
        count = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfStartCount)
    }
  }
  return { timeMs, count }
}

export function writeStartCount(to: MessageWriter, message: StartCount): void {
  to.count(0x10, message.count)
  to.count(0x8, message.timeMs)
}

/** PositionsRow { positions repeated TopicPosition=1 } */
export interface PositionsRow {
  readonly positions: readonly TopicPosition[]
}

export function decodePositionsRow(bytes: Uint8Array): PositionsRow {
  return readPositionsRow(new MessageReader(bytes))
}
const fieldsOfPositionsRow: readonly number[] = [1]
export function readPositionsRow(reader: MessageReader): PositionsRow {
  const positions: TopicPosition[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        positions.push(readTopicPosition(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfPositionsRow)
    }
  }
  return { positions }
}

export function encodePositionsRow(message: PositionsRow): Uint8Array {
  writer.begin()
  writePositionsRow(writer, message)
  return writer.finish()
}
export function writePositionsRow(to: MessageWriter, message: PositionsRow): void {
  for (let i = message.positions.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeTopicPosition(to, message.positions[i] as TopicPosition)
    to.embedded(0xa, mark)
  }
}

/**
 * WorkerRow { number count=1, queue count=2, lease id=3, slots count=4, stream count=5, retries
 * RetryRules=6, runCount count=7, suspectCount count=8 }
 */
export interface WorkerRow {
  readonly number: number
  readonly queue: number
  readonly lease: bigint
  readonly slots: number
  readonly stream: number
  readonly retries: RetryRules | undefined
  readonly runCount: number
  readonly suspectCount: number
}

export function decodeWorkerRow(bytes: Uint8Array): WorkerRow {
  return readWorkerRow(new MessageReader(bytes))
}
const fieldsOfWorkerRow: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8]
export function readWorkerRow(reader: MessageReader): WorkerRow {
  let number: number = 0
  let queue: number = 0
  let lease: bigint = 0n
  let slots: number = 0
  let stream: number = 0
  let retries: RetryRules | undefined
  let runCount: number = 0
  let suspectCount: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x10:
        queue = reader.count()
        break
      case 0x18:
        lease = reader.id()
        break
      case 0x20:
        slots = reader.count()
        break
      case 0x28:
        stream = reader.count()
        break
      case 0x32: {
        const outer = reader.open()
        retries = readRetryRules(reader)
        reader.close(outer)
        break
      }
      case 0x38:
        runCount = reader.count()
        break
      case 0x40:
        suspectCount = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfWorkerRow)
    }
  }
  return { number, queue, lease, slots, stream, retries, runCount, suspectCount }
}

export function encodeWorkerRow(message: WorkerRow): Uint8Array {
  writer.begin()
  writeWorkerRow(writer, message)
  return writer.finish()
}
export function writeWorkerRow(to: MessageWriter, message: WorkerRow): void {
  to.count(0x40, message.suspectCount)
  to.count(0x38, message.runCount)
  if (message.retries !== undefined) {
    const mark = to.mark()
    writeRetryRules(to, message.retries)
    to.embedded(0x32, mark)
  }
  to.count(0x28, message.stream)
  to.count(0x20, message.slots)
  to.id(0x18, message.lease)
  to.count(0x10, message.queue)
  to.count(0x8, message.number)
}

/**
 * LineRow { number count=1, queue count=2, key string=3, turn count=4, waitingCount count=5, runCount
 * count=6, absentCount count=7, starts repeated StartCount=8, rank count=9, wakeMs count=10 }
 */
export interface LineRow {
  readonly number: number
  readonly queue: number
  readonly key: string
  readonly turn: number
  readonly waitingCount: number
  readonly runCount: number
  readonly absentCount: number
  readonly starts: readonly StartCount[]
  readonly rank: number
  readonly wakeMs: number
}

export function decodeLineRow(bytes: Uint8Array): LineRow {
  return readLineRow(new MessageReader(bytes))
}
const fieldsOfLineRow: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
export function readLineRow(reader: MessageReader): LineRow {
  let number: number = 0
  let queue: number = 0
  let key: string = ''
  let turn: number = 0
  let waitingCount: number = 0
  let runCount: number = 0
  let absentCount: number = 0
  const starts: StartCount[] = []
  let rank: number = 0
  let wakeMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x10:
        queue = reader.count()
        break
      case 0x1a:
        key = reader.text()
        break
      case 0x20:
        turn = reader.count()
        break
      case 0x28:
        waitingCount = reader.count()
        break
      case 0x30:
        runCount = reader.count()
        break
      case 0x38:
        absentCount = reader.count()
        break
      case 0x42: {
        const outer = reader.open()
        starts.push(readStartCount(reader))
        reader.close(outer)
        break
      }
      case 0x48:
        rank = reader.count()
        break
      case 0x50:
        wakeMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfLineRow)
    }
  }
  return { number, queue, key, turn, waitingCount, runCount, absentCount, starts, rank, wakeMs }
}

export function encodeLineRow(message: LineRow): Uint8Array {
  writer.begin()
  writeLineRow(writer, message)
  return writer.finish()
}
export function writeLineRow(to: MessageWriter, message: LineRow): void {
  to.count(0x50, message.wakeMs)
  to.count(0x48, message.rank)
  for (let i = message.starts.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeStartCount(to, message.starts[i] as StartCount)
    to.embedded(0x42, mark)
  }
  to.count(0x38, message.absentCount)
  to.count(0x30, message.runCount)
  to.count(0x28, message.waitingCount)
  to.count(0x20, message.turn)
  to.text(0x1a, message.key)
  to.count(0x10, message.queue)
  to.count(0x8, message.number)
}

/** ScheduleRow { number count=1, queue count=2, schedule JobSchedule=3, version count=4 } */
export interface ScheduleRow {
  readonly number: number
  readonly queue: number
  readonly schedule: JobSchedule | undefined
  readonly version: number
}

export function decodeScheduleRow(bytes: Uint8Array): ScheduleRow {
  return readScheduleRow(new MessageReader(bytes))
}
const fieldsOfScheduleRow: readonly number[] = [1, 2, 3, 4]
export function readScheduleRow(reader: MessageReader): ScheduleRow {
  let number: number = 0
  let queue: number = 0
  let schedule: JobSchedule | undefined
  let version: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x10:
        queue = reader.count()
        break
      case 0x1a: {
        const outer = reader.open()
        schedule = readJobSchedule(reader)
        reader.close(outer)
        break
      }
      case 0x20:
        version = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfScheduleRow)
    }
  }
  return { number, queue, schedule, version }
}

export function encodeScheduleRow(message: ScheduleRow): Uint8Array {
  writer.begin()
  writeScheduleRow(writer, message)
  return writer.finish()
}
export function writeScheduleRow(to: MessageWriter, message: ScheduleRow): void {
  to.count(0x20, message.version)
  if (message.schedule !== undefined) {
    const mark = to.mark()
    writeJobSchedule(to, message.schedule)
    to.embedded(0x1a, mark)
  }
  to.count(0x10, message.queue)
  to.count(0x8, message.number)
}

/**
 * JobRow { number count=1, queue count=2, id string=3, state enum=4, priority enum=5, timeMs count=6,
 * addedMs count=7, dueMs count=8, order count=9, keepMs count=10, line count=11, worker count=12, lock
 * count=13, result optional string=14, key string=15, attempts count=16, backoffMs optional count=17,
 * backoffMsMax optional count=18, failures count=19, forgivenFailures count=20, interruptions
 * count=21, scheduledMs count=22, holdsKey bool=23, isSuspect bool=24, isUnlisted bool=25, hasNotes
 * bool=26, hasNext bool=27, startMs count=28, stepCount count=29, stepBytes count=30, childCount
 * count=31, parent count=32, parentStep string=33, parentSlot count=34, depth count=35, failedStep
 * string=36, chore enum=37, choreCursor count=38, isRemoved bool=39 }
 */
export interface JobRow {
  readonly number: number
  readonly queue: number
  readonly id: string
  readonly state: number
  readonly priority: number
  readonly timeMs: number
  readonly addedMs: number
  readonly dueMs: number
  readonly order: number
  readonly keepMs: number
  readonly line: number
  readonly worker: number
  readonly lock: number
  readonly result: string | undefined
  readonly key: string
  readonly attempts: number
  readonly backoffMs: number | undefined
  readonly backoffMsMax: number | undefined
  readonly failures: number
  readonly forgivenFailures: number
  readonly interruptions: number
  readonly scheduledMs: number
  readonly holdsKey: boolean
  readonly isSuspect: boolean
  readonly isUnlisted: boolean
  readonly hasNotes: boolean
  readonly hasNext: boolean
  readonly startMs: number
  readonly stepCount: number
  readonly stepBytes: number
  readonly childCount: number
  readonly parent: number
  readonly parentStep: string
  readonly parentSlot: number
  readonly depth: number
  readonly failedStep: string
  readonly chore: number
  readonly choreCursor: number
  readonly isRemoved: boolean
}

export function decodeJobRow(bytes: Uint8Array): JobRow {
  return readJobRow(new MessageReader(bytes))
}
const fieldsOfJobRow: readonly number[] = [
  1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29,
  30, 31, 32, 33, 34, 35, 36, 37, 38, 39,
]
export function readJobRow(reader: MessageReader): JobRow {
  let number: number = 0
  let queue: number = 0
  let id: string = ''
  let state: number = 0
  let priority: number = 0
  let timeMs: number = 0
  let addedMs: number = 0
  let dueMs: number = 0
  let order: number = 0
  let keepMs: number = 0
  let line: number = 0
  let worker: number = 0
  let lock: number = 0
  let result: string | undefined
  let key: string = ''
  let attempts: number = 0
  let backoffMs: number | undefined
  let backoffMsMax: number | undefined
  let failures: number = 0
  let forgivenFailures: number = 0
  let interruptions: number = 0
  let scheduledMs: number = 0
  let holdsKey: boolean = false
  let isSuspect: boolean = false
  let isUnlisted: boolean = false
  let hasNotes: boolean = false
  let hasNext: boolean = false
  let startMs: number = 0
  let stepCount: number = 0
  let stepBytes: number = 0
  let childCount: number = 0
  let parent: number = 0
  let parentStep: string = ''
  let parentSlot: number = 0
  let depth: number = 0
  let failedStep: string = ''
  let chore: number = 0
  let choreCursor: number = 0
  let isRemoved: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x10:
        queue = reader.count()
        break
      case 0x1a:
        id = reader.text()
        break
      case 0x20:
        state = reader.enumeration()
        break
      case 0x28:
        priority = reader.enumeration()
        break
      case 0x30:
        timeMs = reader.count()
        break
      case 0x38:
        addedMs = reader.count()
        break
      case 0x40:
        dueMs = reader.count()
        break
      case 0x48:
        order = reader.count()
        break
      case 0x50:
        keepMs = reader.count()
        break
      case 0x58:
        line = reader.count()
        break
      case 0x60:
        worker = reader.count()
        break
      case 0x68:
        lock = reader.count()
        break
      case 0x72:
        result = reader.text()
        break
      case 0x7a:
        key = reader.text()
        break
      case 0x80:
        attempts = reader.count()
        break
      case 0x88:
        backoffMs = reader.count()
        break
      case 0x90:
        backoffMsMax = reader.count()
        break
      case 0x98:
        failures = reader.count()
        break
      case 0xa0:
        forgivenFailures = reader.count()
        break
      case 0xa8:
        interruptions = reader.count()
        break
      case 0xb0:
        scheduledMs = reader.count()
        break
      case 0xb8:
        holdsKey = reader.bool()
        break
      case 0xc0:
        isSuspect = reader.bool()
        break
      case 0xc8:
        isUnlisted = reader.bool()
        break
      case 0xd0:
        hasNotes = reader.bool()
        break
      case 0xd8:
        hasNext = reader.bool()
        break
      case 0xe0:
        startMs = reader.count()
        break
      case 0xe8:
        stepCount = reader.count()
        break
      case 0xf0:
        stepBytes = reader.count()
        break
      case 0xf8:
        childCount = reader.count()
        break
      case 0x100:
        parent = reader.count()
        break
      case 0x10a:
        parentStep = reader.text()
        break
      case 0x110:
        parentSlot = reader.count()
        break
      case 0x118:
        depth = reader.count()
        break
      case 0x122:
        failedStep = reader.text()
        break
      case 0x128:
        chore = reader.enumeration()
        break
      case 0x130:
        choreCursor = reader.count()
        break
      case 0x138:
        isRemoved = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfJobRow)
    }
  }
  return {
    number,
    queue,
    id,
    state,
    priority,
    timeMs,
    addedMs,
    dueMs,
    order,
    keepMs,
    line,
    worker,
    lock,
    result,
    key,
    attempts,
    backoffMs,
    backoffMsMax,
    failures,
    forgivenFailures,
    interruptions,
    scheduledMs,
    holdsKey,
    isSuspect,
    isUnlisted,
    hasNotes,
    hasNext,
    startMs,
    stepCount,
    stepBytes,
    childCount,
    parent,
    parentStep,
    parentSlot,
    depth,
    failedStep,
    chore,
    choreCursor,
    isRemoved,
  }
}

export function encodeJobRow(message: JobRow): Uint8Array {
  writer.begin()
  writeJobRow(writer, message)
  return writer.finish()
}
export function writeJobRow(to: MessageWriter, message: JobRow): void {
  to.bool(0x138, message.isRemoved)
  to.count(0x130, message.choreCursor)
  to.enumeration(0x128, message.chore)
  to.text(0x122, message.failedStep)
  to.count(0x118, message.depth)
  to.count(0x110, message.parentSlot)
  to.text(0x10a, message.parentStep)
  to.count(0x100, message.parent)
  to.count(0xf8, message.childCount)
  to.count(0xf0, message.stepBytes)
  to.count(0xe8, message.stepCount)
  to.count(0xe0, message.startMs)
  to.bool(0xd8, message.hasNext)
  to.bool(0xd0, message.hasNotes)
  to.bool(0xc8, message.isUnlisted)
  to.bool(0xc0, message.isSuspect)
  to.bool(0xb8, message.holdsKey)
  to.count(0xb0, message.scheduledMs)
  to.count(0xa8, message.interruptions)
  to.count(0xa0, message.forgivenFailures)
  to.count(0x98, message.failures)
  if (message.backoffMsMax !== undefined) to.countAlways(0x90, message.backoffMsMax)
  if (message.backoffMs !== undefined) to.countAlways(0x88, message.backoffMs)
  to.count(0x80, message.attempts)
  to.text(0x7a, message.key)
  if (message.result !== undefined) to.textAlways(0x72, message.result)
  to.count(0x68, message.lock)
  to.count(0x60, message.worker)
  to.count(0x58, message.line)
  to.count(0x50, message.keepMs)
  to.count(0x48, message.order)
  to.count(0x40, message.dueMs)
  to.count(0x38, message.addedMs)
  to.count(0x30, message.timeMs)
  to.enumeration(0x28, message.priority)
  to.enumeration(0x20, message.state)
  to.text(0x1a, message.id)
  to.count(0x10, message.queue)
  to.count(0x8, message.number)
}

/** DataRow { data bytes=1, headers repeated RecordHeader=2 } */
export interface DataRow {
  readonly data: Uint8Array
  readonly headers: readonly RecordHeader[]
}

export function decodeDataRow(bytes: Uint8Array): DataRow {
  return readDataRow(new MessageReader(bytes))
}
const fieldsOfDataRow: readonly number[] = [1, 2]
export function readDataRow(reader: MessageReader): DataRow {
  let data: Uint8Array = emptyBytes
  const headers: RecordHeader[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        data = reader.byteString()
        break
      case 0x12: {
        const outer = reader.open()
        headers.push(readRecordHeader(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfDataRow)
    }
  }
  return { data, headers }
}

export function encodeDataRow(message: DataRow): Uint8Array {
  writer.begin()
  writeDataRow(writer, message)
  return writer.finish()
}
export function writeDataRow(to: MessageWriter, message: DataRow): void {
  for (let i = message.headers.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRecordHeader(to, message.headers[i] as RecordHeader)
    to.embedded(0x12, mark)
  }
  to.byteString(0xa, message.data)
}

/** NotesRow { progress string=1, failures repeated JobFailure=2, stack string=3 } */
export interface NotesRow {
  readonly progress: string
  readonly failures: readonly JobFailure[]
  readonly stack: string
}

export function decodeNotesRow(bytes: Uint8Array): NotesRow {
  return readNotesRow(new MessageReader(bytes))
}
const fieldsOfNotesRow: readonly number[] = [1, 2, 3]
export function readNotesRow(reader: MessageReader): NotesRow {
  let progress: string = ''
  const failures: JobFailure[] = []
  let stack: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        progress = reader.text()
        break
      case 0x12: {
        const outer = reader.open()
        failures.push(readJobFailure(reader))
        reader.close(outer)
        break
      }
      case 0x1a:
        stack = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfNotesRow)
    }
  }
  return { progress, failures, stack }
}

export function encodeNotesRow(message: NotesRow): Uint8Array {
  writer.begin()
  writeNotesRow(writer, message)
  return writer.finish()
}
export function writeNotesRow(to: MessageWriter, message: NotesRow): void {
  to.text(0x1a, message.stack)
  for (let i = message.failures.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeJobFailure(to, message.failures[i] as JobFailure)
    to.embedded(0x12, mark)
  }
  to.text(0xa, message.progress)
}

/** NextRow { job NewJob=1, dueMs count=2 } */
export interface NextRow {
  readonly job: NewJob | undefined
  readonly dueMs: number
}

export function decodeNextRow(bytes: Uint8Array): NextRow {
  return readNextRow(new MessageReader(bytes))
}
const fieldsOfNextRow: readonly number[] = [1, 2]
export function readNextRow(reader: MessageReader): NextRow {
  let job: NewJob | undefined
  let dueMs: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        job = readNewJob(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        dueMs = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfNextRow)
    }
  }
  return { job, dueMs }
}

export function encodeNextRow(message: NextRow): Uint8Array {
  writer.begin()
  writeNextRow(writer, message)
  return writer.finish()
}
export function writeNextRow(to: MessageWriter, message: NextRow): void {
  to.count(0x10, message.dueMs)
  if (message.job !== undefined) {
    const mark = to.mark()
    writeNewJob(to, message.job)
    to.embedded(0xa, mark)
  }
}

/** StepRow { step JobStep=1, firstSlot count=2 } */
export interface StepRow {
  readonly step: JobStep | undefined
  readonly firstSlot: number
}

export function decodeStepRow(bytes: Uint8Array): StepRow {
  return readStepRow(new MessageReader(bytes))
}
const fieldsOfStepRow: readonly number[] = [1, 2]
export function readStepRow(reader: MessageReader): StepRow {
  let step: JobStep | undefined
  let firstSlot: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        step = readJobStep(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        firstSlot = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfStepRow)
    }
  }
  return { step, firstSlot }
}

export function encodeStepRow(message: StepRow): Uint8Array {
  writer.begin()
  writeStepRow(writer, message)
  return writer.finish()
}
export function writeStepRow(to: MessageWriter, message: StepRow): void {
  to.count(0x10, message.firstSlot)
  if (message.step !== undefined) {
    const mark = to.mark()
    writeJobStep(to, message.step)
    to.embedded(0xa, mark)
  }
}

/** ChildRow { child JobChild=1 } */
export interface ChildRow {
  readonly child: JobChild | undefined
}

export function decodeChildRow(bytes: Uint8Array): ChildRow {
  return readChildRow(new MessageReader(bytes))
}
const fieldsOfChildRow: readonly number[] = [1]
export function readChildRow(reader: MessageReader): ChildRow {
  let child: JobChild | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        child = readJobChild(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfChildRow)
    }
  }
  return { child }
}

export function encodeChildRow(message: ChildRow): Uint8Array {
  writer.begin()
  writeChildRow(writer, message)
  return writer.finish()
}
export function writeChildRow(to: MessageWriter, message: ChildRow): void {
  if (message.child !== undefined) {
    const mark = to.mark()
    writeJobChild(to, message.child)
    to.embedded(0xa, mark)
  }
}
