import type { Time } from '../../base/io/index.ts'
import { messageOf, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import {
  callOverHttp,
  RecordViewer,
  RegistryClient,
  readRegistryUrls,
  registryOfMembers,
} from '../../schemas/client/index.ts'
import { decodeJson } from '../../schemas/values/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { endpointOf, endpointsOf, loginOf } from '../shared/member-flags.ts'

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
      // A key that is a binary number also begins with zeros.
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
      return encode(decodeJson(json))
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      throw new QuorateError(error.code, `line ${lineNumber}: ${messageOf(error)}`)
    }
  }
}

/** The password of `--user` goes only to the endpoints. Another registry has its own in its URL. */
function openRegistry(args: ClientArguments, time: Time): RegistryClient {
  const url = args.text('schema-registry')
  if (url === undefined && args.servers !== undefined && args.servers.kind !== 'endpoints')
    throw new QuorateError('flag-invalid', 'with brokers in place of endpoints, give --schema-registry')
  const named = url === undefined ? undefined : readRegistryUrls(url, '--schema-registry')
  const addresses =
    named?.addresses ?? registryOfMembers(endpointsOf(args).map((text) => endpointOf(args, text)))
  const tls = () => ({ ...args.tlsFiles(), allowPartialTrustChain: true })
  const call = callOverHttp({ addresses, login: named === undefined ? loginOf(args, '') : named.login, tls })
  // The sockets of the client do not keep the command alive.
  const awaited: typeof call = (request) => {
    const timer = time.startTimer(2 ** 31 - 1, () => undefined)
    return call(request).finally(() => timer.cancel())
  }
  return new RegistryClient({ call: awaited, time, timeoutMs: args.timeoutMs })
}
