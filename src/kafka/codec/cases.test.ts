// Shows messages as bytes and bytes as messages. The commands of the case files:
//   request NAME VERSION JSON    the frame of a request; fields that are left out have their default
//   response NAME VERSION JSON   the frame of the response to such a request
//   read HEX                     header and message of a request, without the size of the frame; or the error
import assert from 'node:assert/strict'
import { type CaseCommand, runTestdata } from '../../../test/support/testdata.ts'
import { type Field, readTable, scalarTypes } from '../../../tools/kafka-codec/table.ts'
import { bytesFromHex, concatBytes, emptyBytes, isQuorateError } from '../../base/util/index.ts'
import * as codec from './index.ts'
import {
  apis,
  KafkaReader,
  KafkaWriter,
  readRequestHeader,
  writeRequestHeader,
  writeResponseHeader,
  zeroUuid,
} from './index.ts'

type Plain = { [name: string]: unknown }
type Read = (reader: KafkaReader, version: number) => unknown
type Write = (writer: KafkaWriter, message: Plain, version: number) => void
const functions = codec as unknown as Record<string, unknown>
const table = readTable()

runTestdata('src/kafka/codec/testdata', () => (command) => {
  try {
    return run(command)
  } catch (error) {
    if (isQuorateError(error)) return `${error.code}: ${error.message}`
    throw error
  }
})

function run({ name, args }: CaseCommand): string {
  if (name === 'read') return read(bytesFromHex(args.join('')))
  const [message = '', version = '', ...json] = args
  const api = table.apis.find((candidate) => candidate.name === message)
  assert.ok(api, message)
  const header = { apiKey: api.key, apiVersion: Number(version), correlationId: 1, clientId: 'app' }
  const writer = new KafkaWriter()
  writer.begin()
  const type = `${message}${name === 'request' ? 'Request' : 'Response'}`
  if (name === 'request') writeRequestHeader(writer, header)
  else writeResponseHeader(writer, header)
  const write = functions[`write${type}`] as Write
  write(writer, complete(type, JSON.parse(json.join(' '))), header.apiVersion)
  return hexDump(concatBytes(writer.finish().parts))
}

function read(bytes: Uint8Array): string {
  const reader = new KafkaReader(bytes)
  const header = readRequestHeader(reader)
  const api = apis.get(header.apiKey)
  if (api === undefined || header.apiVersion > api.versionMax) return `${JSON.stringify(header)}\nunknown`
  const message = (functions[`read${api.name}Request`] as Read)(reader, header.apiVersion)
  return `${JSON.stringify(header)}\n${api.name} ${JSON.stringify(message)}`
}

/** The message with the default of each field that `given` leaves out. */
function complete(type: string, given: Plain): Plain {
  const struct = table.structs.get(type)
  assert.ok(struct, type)
  return Object.fromEntries(
    struct.fields.map((field) => {
      const value = given[field.name]
      if (value === undefined) return [field.name, defaultOf(field)]
      if (scalarTypes.includes(field.type)) return [field.name, value]
      const inner = (element: unknown): Plain => complete(field.type, element as Plain)
      return [field.name, Array.isArray(value) ? value.map(inner) : inner(value)]
    }),
  )
}

function defaultOf(field: Field): unknown {
  if (field.nullable !== undefined) return undefined
  if (field.isArray) return []
  if (field.initial !== undefined) return JSON.parse(field.initial)
  const defaults: Plain = { bool: false, string: '', bytes: emptyBytes, records: [], uuid: zeroUuid }
  return scalarTypes.includes(field.type) ? (defaults[field.type] ?? 0) : undefined
}

/** 16 bytes a line, in groups of four, and as text. */
function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += 16) {
    const row = Buffer.from(bytes.subarray(at, at + 16))
    const groups = row.toString('hex').replace(/(.{8})(?!$)/g, '$1 ')
    lines.push(`${groups.padEnd(35)}  ${row.toString('latin1').replace(/[^ -~]/g, '.')}`)
  }
  return lines.join('\n')
}
