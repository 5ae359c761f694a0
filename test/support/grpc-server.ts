import { once } from 'node:events'
import http2, { type ClientHttp2Session } from 'node:http2'
import type { TestContext } from 'node:test'
import type { Listener, LogFields, Logger } from '../../src/base/io/index.ts'
import { createNodeTime } from '../../src/base/platform/index.ts'
import {
  createGrpcServer,
  type GrpcLimits,
  type GrpcServer,
  type GrpcServerOptions,
} from '../../src/net/grpc-server/index.ts'

export type LogLine = { event: string; fields: LogFields | undefined }
export type RecordingLogger = Logger & { lines: LogLine[] }

export function recordingLogger(): RecordingLogger {
  const lines: LogLine[] = []
  return { lines, log: (_level, event, fields) => lines.push({ event, fields }) }
}

export interface TestServer {
  server: GrpcServer
  listener: Listener
  logger: RecordingLogger
  url: string
  connect(): Promise<ClientHttp2Session>
}

let http2Library: 'own' | 'node' = 'own'

/** Selects the HTTP/2 implementation of all servers that this process starts from now on. */
export function useHttp2Library(library: 'own' | 'node'): void {
  http2Library = library
}

/** Starts a server on a free port. It is closed after the test. */
export async function startServer(
  t: TestContext,
  services: GrpcServerOptions['services'],
  limits: Partial<GrpcLimits> = {},
  onHttp1Request?: GrpcServerOptions['onHttp1Request'],
): Promise<TestServer> {
  const logger = recordingLogger()
  const server = createGrpcServer({
    services,
    http2Library,
    time: createNodeTime(),
    logger,
    limits: { closeGraceMs: 50, ...limits },
    ...(onHttp1Request === undefined ? {} : { onHttp1Request }),
  })
  const listener = await server.listen({ host: '127.0.0.1', port: 0 })
  t.after(() => listener.close())
  const url = `http://127.0.0.1:${listener.address.port}`
  return {
    server,
    listener,
    logger,
    url,
    async connect() {
      const session = http2.connect(url)
      session.on('error', () => undefined)
      t.after(() => session.destroy())
      await once(session, 'connect')
      return session
    },
  }
}
