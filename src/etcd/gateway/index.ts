/**
 * gateway: the etcd API for tools that do not speak gRPC or do not know the messages. The JSON gateway serves HTTP/1 requests
 * such as `POST /v3/kv/range`, and gRPC reflection describes the services.
 *
 * Terms
 * - The *descriptors* of etcd/codec list methods and messages in etcd's words. messages.txt is their only source, so a method of
 *   the gRPC server also works here as soon as its messages are in that file.
 * - A *local call* passes through the gRPC server of this process.
 * - A *route* is a path outside the etcd API, such as those for topics. It gets the gateway's limits and rules for browsers.
 *
 * Invariants
 * 1. There is no second way into the services: limits, deadlines, access control and metrics are those of gRPC.
 * 2. Every JSON value keeps its exact number, and an error names the place of the mistake.
 * 3. A web page of another site cannot read or change anything, unless `--cors` names it.
 * 4. Responses are converted and written in pieces, as fast as the client reads them.
 *
 * Files in reading order: http-handler, browser-rules, gateway, request-body, json-request, json-response,
 * http-response; reflection, file-descriptors.
 *
 * Sources: grpc-gateway 2.26 (runtime), protobuf-go (encoding/protojson), server/embed/serve.go of etcd 3.6.
 * Not implemented: websockets, which etcd accepts for streams.
 */
export { type BrowserRules, hostRefusalOf, refuseRebound } from './browser-rules.ts'
export { Gateway, type JsonCall, type JsonResult, type JsonRoute } from './gateway.ts'
export { createClientHandler } from './http-handler.ts'
export { grpcErrorOf, sendPieces } from './http-response.ts'
export { bytesFromBase64 } from './json-request.ts'
export { createReflectionServices } from './reflection.ts'
export { readBody } from './request-body.ts'
