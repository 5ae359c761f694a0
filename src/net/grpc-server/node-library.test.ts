// Clients see the same behaviour with Node's HTTP/2 library: runs the same tests with it, in this process.
import { useHttp2Library } from '../../../test/support/grpc-server.ts'

useHttp2Library('node')
await import('./calls.test.ts')
await import('./connections.test.ts')
await import('./grpc-js.test.ts')
