/**
 * gRPC server reflection: tools such as grpcurl ask which services there are, and what their messages look like.
 *
 * Source: grpc/doc/server-reflection.md, reflection.proto. v1 and v1alpha have the same messages.
 */
import { isQuorateError } from '../../base/util/index.ts'
import {
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  grpcStatus,
} from '../../net/grpc/index.ts'
import { describeApi, MessageReader, type MethodDescriptor, readSchema } from '../codec/index.ts'
import { describeFiles, encodeParts, type Part, type ProtoFile } from './file-descriptors.ts'

const healthSchema = `
enumeration HealthCheckResponse.ServingStatus UNKNOWN SERVING NOT_SERVING SERVICE_UNKNOWN
message HealthCheckRequest
  string service 1
message HealthCheckResponse
  HealthCheckResponse.ServingStatus status 1
service grpc.health.v1.Health
  Check HealthCheckRequest HealthCheckResponse
  Watch HealthCheckRequest stream HealthCheckResponse
`

/** Field numbers of ServerReflectionRequest and ServerReflectionResponse. Each message has one of its fields. */
const requestFields = { fileName: 3, symbol: 4, extension: 5, extensionsOf: 6, services: 7 } as const
const responseFields = { files: 4, extensionsOf: 5, services: 6, error: 7 } as const

/** The services that describe the etcd API and the health checks. */
export function createReflectionServices(): GrpcServices {
  let catalog: Catalog | undefined
  const handle = (stream: GrpcStream): void => {
    catalog ??= new Catalog([...describeApi(), ...readSchema(healthSchema)])
    serveReflection(stream, catalog)
  }
  return new Map<string, GrpcMethod>(
    ['v1', 'v1alpha'].map((version) => [
      `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
      { kind: 'stream', handle },
    ]),
  )
}

function serveReflection(stream: GrpcStream, catalog: Catalog): void {
  stream.setHandlers({
    onMessage(request) {
      if (!stream.send(catalog.respond(request))) stream.pauseReading()
    },
    onHalfClose: () => stream.end(),
    onDrain: () => stream.resumeReading(),
    onClose: () => undefined,
  })
}

class Catalog {
  readonly #services: readonly string[]
  readonly #files = new Map<string, ProtoFile>()
  readonly #filesBySymbol = new Map<string, ProtoFile>()

  constructor(methods: readonly MethodDescriptor[]) {
    for (const file of describeFiles(methods)) {
      this.#files.set(file.name, file)
      for (const symbol of file.symbols) this.#filesBySymbol.set(symbol, file)
    }
    const services = new Set(methods.map(({ service }) => service))
    this.#services = [...services].filter((service) => this.#filesBySymbol.has(service)).sort()
  }

  respond(request: Uint8Array): Uint8Array {
    const { field, text } = readRequest(request)
    return encodeParts([[2, request], this.#responseTo(field, text)])
  }

  #responseTo(field: number, text: string): Part {
    switch (field) {
      case requestFields.services: {
        const services = this.#services.map((name): Part => [1, encodeParts([[1, name]])])
        return [responseFields.services, encodeParts(services)]
      }
      case requestFields.fileName:
        return this.#fileWithImports(this.#files.get(text), text)
      case requestFields.symbol:
        return this.#fileWithImports(this.#filesBySymbol.get(text), text)
      case requestFields.extensionsOf:
        if (!this.#filesBySymbol.has(text)) return notFound(text)
        return [responseFields.extensionsOf, encodeParts([[1, text]])]
      default:
        return notFound('this')
    }
  }

  /** Responds with the file, followed by all that it imports, so that tools need not ask again. */
  #fileWithImports(file: ProtoFile | undefined, wanted: string): Part {
    if (file === undefined) return notFound(wanted)
    const files = new Set([file])
    for (const { imports } of files) {
      for (const name of imports) files.add(this.#files.get(name) ?? file)
    }
    return [responseFields.files, encodeParts([...files].map(({ bytes }): Part => [1, bytes]))]
  }
}

function notFound(wanted: string): Part {
  const text = `${wanted} is not part of the API`
  return [
    responseFields.error,
    encodeParts([
      [1, grpcStatus.notFound],
      [2, text],
    ]),
  ]
}

/** Returns the number of the field that a request has, and its text. The message in the field `extension` is ignored. */
function readRequest(request: Uint8Array): { field: number; text: string } {
  let field = 0
  let text = ''
  try {
    const reader = new MessageReader(request)
    while (reader.position < reader.end) {
      const tag = reader.tag()
      const number = tag >>> 3
      if (number < requestFields.fileName || number > requestFields.services || (tag & 7) !== 2)
        reader.skip(tag, [])
      else {
        field = number
        if (number === requestFields.extension) reader.byteString()
        else text = reader.text()
      }
    }
  } catch (error) {
    if (!isQuorateError(error, 'frame-malformed')) throw error
    throw new GrpcError(grpcStatus.internal, `grpc: error unmarshalling request: ${error.message}`)
  }
  return { field, text }
}
