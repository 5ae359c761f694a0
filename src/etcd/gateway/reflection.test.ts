import assert from 'node:assert/strict'
import test from 'node:test'
import protobuf from 'protobufjs'
import descriptor from 'protobufjs/ext/descriptor.js'
import { type GrpcStream, type GrpcStreamHandlers, wholeResponse } from '../../net/grpc/index.ts'
import { createReflectionServices } from './reflection.ts'

// The messages of reflection.proto, as far as the tests need them.
const { root } = protobuf.parse(`
syntax = "proto3";
message Request {
  oneof question {
    string file_by_filename = 3; string file_containing_symbol = 4; bytes extension = 5; string extensions = 6;
    string list_services = 7;
  }
}
message Response { Request original_request = 2; Files files = 4; Name extensions = 5; Services services = 6; Failure error = 7; }
message Files { repeated bytes file = 1; }
message Services { repeated Name service = 1; }
message Name { string name = 1; }
message Failure { int32 code = 1; string message = 2; }
`)
const [requestType, responseType] = [root.lookupType('Request'), root.lookupType('Response')]

interface Answer {
  readonly files?: { readonly file: readonly Uint8Array[] }
  readonly services?: { readonly service: readonly { readonly name: string }[] }
  readonly extensions?: { readonly name: string }
  readonly error?: { readonly code: number; readonly message: string }
}

function ask(question: object): Answer {
  const method = createReflectionServices().get('/grpc.reflection.v1.ServerReflection/ServerReflectionInfo')
  assert.ok(method?.kind === 'stream')
  let handlers: GrpcStreamHandlers | undefined
  let answer: Uint8Array | undefined
  const stream: Partial<GrpcStream> = {
    setHandlers(own) {
      handlers = own
    },
    send(message) {
      answer = wholeResponse(message)
      return true
    },
  }
  method.handle(stream as GrpcStream)
  handlers?.onMessage(new Uint8Array(requestType.encode(question).finish()))
  assert.ok(answer)
  const { originalRequest, ...rest } = responseType.toObject(responseType.decode(answer), { bytes: Array })
  assert.deepEqual(originalRequest, requestType.toObject(requestType.create(question), { bytes: Array }))
  return rest as Answer
}

test('the services are listed', () => {
  const names = ask({ listServices: '' }).services?.service.map(({ name }) => name) ?? []
  assert.ok(
    names.includes('etcdserverpb.KV') &&
      names.includes('grpc.health.v1.Health') &&
      names.includes('quorate.Records'),
  )
  assert.deepEqual(names, [...names].sort())
})

test("a file comes with all that it imports, and describes etcd's messages", () => {
  for (const question of [
    { fileContainingSymbol: 'etcdserverpb.KV' },
    { fileContainingSymbol: 'etcdserverpb.KV.Txn' },
    { fileContainingSymbol: 'etcdserverpb.RangeRequest.SortOrder' },
    { fileByFilename: 'etcd/api/etcdserverpb/rpc.proto' },
  ]) {
    const files = ask(question).files?.file ?? []
    const set = {
      file: files.map(
        (bytes) =>
          descriptor.FileDescriptorProto.decode(Uint8Array.from(bytes)) as descriptor.IFileDescriptorProto,
      ),
    }
    const described = protobuf.Root.fromDescriptor(set, { keepCase: true }).resolveAll()
    const etcd = new protobuf.Root()
      .loadSync('node_modules/etcd3/proto/rpc.proto', { keepCase: true })
      .resolveAll()
    for (const name of ['etcdserverpb.TxnRequest', 'etcdserverpb.Compare', 'mvccpb.KeyValue']) {
      const fields = (type: protobuf.Type): unknown[] =>
        type.fieldsArray.map((field) => [
          field.id,
          field.name,
          field.repeated,
          field.partOf?.name,
          field.resolvedType?.fullName,
        ])
      assert.deepEqual(fields(described.lookupType(name)), fields(etcd.lookupType(name)), name)
    }
    const { requestType: request, responseStream } =
      described.lookupService('etcdserverpb.Watch').methods.Watch ?? {}
    assert.deepEqual([request, responseStream], ['.etcdserverpb.WatchRequest', true])
  }
})

test('unknown names get an error, and there are no extensions', () => {
  for (const question of [
    { fileContainingSymbol: 'a.B' },
    { fileByFilename: 'a.proto' },
    { extension: [8, 1] },
    {},
  ]) {
    assert.equal(ask(question).error?.code, 5)
  }
  assert.equal(ask({ extensions: 'etcdserverpb.KV' }).extensions?.name, 'etcdserverpb.KV')
})
