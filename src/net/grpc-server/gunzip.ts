import { type Decompress, GrpcError, grpcStatus } from '../grpc/index.ts'

/** Runs on the event loop, because writes of the log use the thread pool. `bytesMax` keeps it at a few milliseconds. */
export const gunzip: Decompress = (bytes, bytesMax) => {
  // Load zlib with the first compressed message: few clients send any.
  const { gunzipSync } = process.getBuiltinModule('node:zlib')
  try {
    return new Uint8Array(gunzipSync(bytes, { maxOutputLength: bytesMax }))
  } catch (error) {
    if (error instanceof RangeError) {
      const text = `grpc: received message after decompression larger than max ${bytesMax}`
      throw new GrpcError(grpcStatus.resourceExhausted, text)
    }
    throw new GrpcError(grpcStatus.internal, 'grpc: failed to decompress the received message')
  }
}
