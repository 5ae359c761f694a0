import type { Time } from '../../base/io/index.ts'
import { messageOf, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import { RecordViewer, RegistryClient } from '../../schemas/client/index.ts'
import { decodeJson, parseJsonAsWritten } from '../../schemas/values/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { clusterRegistry } from '../shared/registry-flags.ts'

/** Turns keys and values in Confluent's wire format into JSON. Undefined without the flags for it. */
export function recordDecoder(
  args: ClientArguments,
  time: Time,
): ((record: ReceivedRecord) => Promise<ReceivedRecord>) | undefined {
  if (!args.has('schema') && args.text('schema-registry') === undefined) return undefined
  const viewer = new RecordViewer(openRegistry(args, time))
  return async (record) => {
    const [key, value] = [await viewer.view(record, 'key'), await viewer.view(record, 'value')]
    if (value !== undefined && 'problem' in value) {
      const place = `offset ${record.offset} in partition ${record.partition} of ${record.topic}`
      throw new QuorateError('invalid-argument', `the record at ${place} is undecodable: ${value.problem}`)
    }
    return {
      ...record,
      // An undecodable key stays as it is: a binary number also begins with a zero byte, like the wire format.
      ...(key !== undefined && 'json' in key && { key: utf8Encode(key.json) }),
      ...(value !== undefined && { value: utf8Encode(value.json) }),
    }
  }
}

/** Turns JSON into the wire format of the subject's latest version. Undefined without the flags for it. */
export async function valueEncoder(
  args: ClientArguments,
  time: Time,
): Promise<((json: Uint8Array, lineNumber: number) => Uint8Array) | undefined> {
  const [subject, message] = [args.text('subject'), args.text('message')]
  if (!args.has('schema') && (subject ?? message ?? args.text('schema-registry')) === undefined)
    return undefined
  const settings = { subject: subject ?? `${args.name('the topic')}-value`, message, isJson: true }
  const encode = await openRegistry(args, time).codec(settings).encoder()
  return (json, lineNumber) => {
    try {
      return encode(decodeJson(json, parseJsonAsWritten))
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      throw new QuorateError(error.code, `line ${lineNumber}: ${messageOf(error)}`)
    }
  }
}

function openRegistry(args: ClientArguments, time: Time): RegistryClient {
  return new RegistryClient({ call: clusterRegistry(args, time), time, timeoutMs: args.timeoutMs })
}
