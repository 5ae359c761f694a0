import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import type { GrpcMethod, GrpcUnaryCall } from '../../net/grpc/index.ts'
import { withSlowCallsLogged } from './slow-calls.ts'

test('only calls above the limit are logged, whether they succeed or fail', async () => {
  const time = new ManualTime()
  const logger = recordingLogger()
  const answer = Promise.withResolvers<Uint8Array>()
  const service = (handle: Extract<GrpcMethod, { kind: 'unary' }>['handle']): GrpcMethod => ({
    kind: 'unary',
    handle,
  })
  const services = new Map([
    ['/test/Fast', service((request) => request)],
    ['/test/Slow', service(() => answer.promise)],
  ])
  const logged = withSlowCallsLogged(services, 300, { time, logger })
  const call = { peer: '10.0.0.1:5' } as GrpcUnaryCall
  const run = (path: string): unknown => {
    const method = logged.get(path)
    return method?.kind === 'unary' ? method.handle(Uint8Array.of(1, 2), call) : undefined
  }
  assert.deepEqual(run('/test/Fast'), Uint8Array.of(1, 2))
  const [first, second] = [run('/test/Slow'), run('/test/Slow')]
  await time.advance(301)
  answer.reject(new Error('failed'))
  await assert.rejects(Promise.all([first, second]), /failed/)
  const fields = { path: '/test/Slow', peer: '10.0.0.1:5', tookMs: 301, limitMs: 300, requestBytes: 2 }
  assert.deepEqual(
    logger.lines.map(({ event, fields: found }) => [event, found]),
    [
      ['slow-call', fields],
      ['slow-call', fields],
    ],
  )
})
