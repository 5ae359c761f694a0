import { Progress } from '../../base/terminal/index.ts'
import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type KafkaClient, Producer } from '../../kafka/client/index.ts'
import type { NewRecord, RecordHeader } from '../../kafka/codec/index.ts'
import { type ClientArguments, namedValues } from '../shared/client-arguments.ts'
import { linesOf } from '../shared/input-text.ts'
import { recordFromJson } from '../shared/record-json.ts'
import { onStopRequest } from '../shared/stop-requests.ts'
import { valueEncoder } from './schema-registry.ts'

/** Sends each line of standard input as a record, and ends when all are acknowledged. */
export async function runProduce(client: KafkaClient, args: ClientArguments): Promise<void> {
  const recordOf = recordParser(args)
  const encode = await valueEncoder(args, client.time)
  const producer = await Producer.open(client, args.name('the topic'))
  const progress = new Progress(() => `${producer.acknowledgedCount} records acknowledged`)
  // Lines that were already read are still sent.
  onStopRequest(() => process.stdin.destroy())
  let lineNumber = 0
  try {
    for await (const line of linesOf(process.stdin)) {
      lineNumber++
      let record = encode !== undefined && isBlank(line) ? undefined : recordOf(line, lineNumber)
      if (encode !== undefined && record?.value !== undefined)
        record = { ...record, value: encode(record.value, lineNumber) }
      if (record !== undefined && !producer.add(record)) await producer.hasRoom()
    }
    await producer.flush()
  } catch (error) {
    // The lines before an invalid one are still sent. If the producer itself has failed, `flush` throws the same error.
    await producer.flush()
    throw error
  } finally {
    progress.end()
  }
}

/**
 * The parser returns undefined for a blank line, unless it is a valid record. Errors: `flag-invalid`; later `invalid-argument`
 * for a wrong line.
 */
function recordParser(args: ClientArguments): (line: Buffer, lineNumber: number) => NewRecord | undefined {
  const separator = args.text('key-separator')
  if (separator === '') throw new QuorateError('flag-invalid', '--key-separator is empty')
  const headers: readonly RecordHeader[] = [...namedValues(args.texts('header'))].map(([key, value]) => ({
    key,
    value: utf8Encode(value),
  }))
  if (args.isJson) {
    if (separator !== undefined)
      throw new QuorateError('flag-invalid', '--json has keys without --key-separator')
    return (line, lineNumber) => {
      if (isBlank(line)) return undefined
      const record = recordOfJson(line, lineNumber)
      return { ...record, headers: [...(record.headers ?? []), ...headers] }
    }
  }
  if (separator === undefined) return (value) => ({ value, headers })
  const between = Buffer.from(separator)
  return (line, lineNumber) => {
    const end = line.indexOf(between)
    if (end >= 0) return { key: line.subarray(0, end), value: line.subarray(end + between.length), headers }
    if (isBlank(line)) return undefined
    throw new QuorateError('invalid-argument', `line ${lineNumber} has no key: "${separator}" is not in it`)
  }
}

function recordOfJson(line: Uint8Array, lineNumber: number): NewRecord {
  const text = utf8Decode(line)
  if (text === undefined)
    throw new QuorateError('invalid-argument', `line ${lineNumber} is not text in UTF-8`)
  try {
    return recordFromJson(text)
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    throw new QuorateError(error.code, `line ${lineNumber} is no record: ${error.message}`)
  }
}

function isBlank(line: Uint8Array): boolean {
  return line.every((byte) => byte === 32 || byte === 9)
}
