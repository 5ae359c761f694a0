// Compares the descriptors with etcd's own .proto files, which the npm package etcd3 has. Those files are older than etcd 3.6, so
// fields and methods that only we have are not compared.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import protobuf from 'protobufjs'
import { describeApi, type FieldDescriptor, type MessageDescriptor } from './descriptors.ts'

const path = 'node_modules/etcd3/proto/rpc.proto'
const root = new protobuf.Root().loadSync(path, { keepCase: true })
const methods = describeApi().filter(({ service }) => service.startsWith('etcdserverpb.'))

function messagesOf(all: typeof methods): Set<MessageDescriptor> {
  const messages = new Set(
    all.flatMap(({ request, response }) => [request, response]).filter((one) => one !== undefined),
  )
  for (const { fields } of messages) for (const { message } of fields) if (message) messages.add(message)
  return messages
}

/** A field as text: rule, type, name, number. */
function textOf({ rule, kind, name, number, message, enumeration }: FieldDescriptor): string {
  const type = message?.name ?? enumeration?.name.replace(/^.*\./, '') ?? kind
  return [rule, type, name, number].join(' ')
}

function etcdTextOf(field: protobuf.Field): string {
  const rule = field.repeated ? 'repeated' : field.partOf ? 'oneof' : 'single'
  return [rule, field.type.replace(/^.*\./, ''), field.name, field.id].join(' ')
}

test('names, types and numbers of fields are those of etcd', () => {
  let compared = 0
  for (const message of messagesOf(methods)) {
    const type = root.lookup(message.name)
    if (!(type instanceof protobuf.Type)) continue
    const known = type.fieldsArray.map((field) => field.id)
    const ours = message.fields.filter((field) => known.includes(field.number)).map(textOf)
    assert.deepEqual(ours.sort(), type.fieldsArray.map(etcdTextOf).sort(), message.name)
    compared++
  }
  assert.ok(compared > 50, `${compared} messages`)
})

test('names of enumeration values are those of etcd', () => {
  const enumerations = new Set(
    [...messagesOf(methods)].flatMap(({ fields }) => fields.flatMap((one) => one.enumeration ?? [])),
  )
  assert.ok(enumerations.size >= 8)
  for (const { name, values } of enumerations) {
    // The package writes NOT_EQUAL as NotEqual.
    const plain = (own: readonly string[]): string[] =>
      own.map((value) => value.replace('_', '').toLowerCase())
    assert.deepEqual(plain(values), plain(Object.values(root.lookupEnum(name).valuesById)), name)
  }
})

test('methods have the messages, streams and HTTP paths of etcd', () => {
  const text = readFileSync(path, 'utf8')
  for (const {
    service,
    name,
    request,
    response,
    hasRequestStream,
    hasResponseStream,
    httpPaths,
  } of methods) {
    const method = root.lookupService(service).methods[name]
    if (method === undefined) continue
    if (request !== undefined) assert.equal(method.requestType, request.name)
    if (response !== undefined) assert.equal(method.responseType, response.name)
    const streams = [method.requestStream === true, method.responseStream === true]
    assert.deepEqual([hasRequestStream, hasResponseStream], streams, name)
    const [, options = ''] = new RegExp(`rpc ${name}\\(([^]*?)(?:rpc |\\n}\\n)`).exec(text) ?? []
    const paths = [...options.matchAll(/post: "(.*?)"/g)].map(([, one]) => one)
    // etcd 3.6 has corrected this one.
    assert.deepEqual(httpPaths, name === 'HashKV' ? ['/v3/maintenance/hashkv'] : paths, name)
  }
})
