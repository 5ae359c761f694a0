import type { Logger, Time } from '../../base/io/index.ts'
import type { GrpcMethod, GrpcServices } from '../../net/grpc/index.ts'

/** The same services. Each call with one request and one response that takes longer than `limitMs` is logged. */
export function withSlowCallsLogged(
  services: GrpcServices,
  limitMs: number,
  { time, logger }: { readonly time: Time; readonly logger: Logger },
): GrpcServices {
  const logged = (path: string, method: GrpcMethod): GrpcMethod => {
    // An endless call waits for other clients, so its time says nothing.
    if (method.kind !== 'unary' || method.isEndless) return method
    return {
      ...method,
      handle(request, call) {
        const startMs = time.monotonicMs()
        const report = (): void => {
          const tookMs = Math.round(time.monotonicMs() - startMs)
          if (tookMs <= limitMs) return
          const fields = { path, peer: call.peer, tookMs, limitMs, requestBytes: request.length }
          logger.log('warn', 'slow-call', fields)
        }
        const response = method.handle(request, call)
        if (response instanceof Promise) response.then(report, report)
        else report()
        return response
      },
    }
  }
  return new Map([...services].map(([path, method]) => [path, logged(path, method)]))
}
