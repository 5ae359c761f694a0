import { QuorateError } from '../../base/util/index.ts'
import { toGrpcError } from '../../etcd/server/index.ts'
import type { GrpcError, GrpcMethod, GrpcServices } from '../../net/grpc/index.ts'

/** The same services on a data member, which has no keys: each call fails with the status that learners have for it in etcd. */
export function refusedServices(services: GrpcServices): GrpcServices {
  return new Map([...services].map(([path, method]) => [path, refused(method)]))
}

function refused({ kind }: GrpcMethod): GrpcMethod {
  if (kind === 'unary') {
    return {
      kind,
      handle: () => {
        throw refusal()
      },
    }
  }
  return {
    kind,
    handle(stream) {
      stream.setHandlers({ onMessage() {}, onHalfClose() {}, onDrain() {}, onClose() {} })
      stream.fail(refusal())
    },
  }
}

function refusal(): GrpcError {
  const text =
    'this member serves only Redis clients: connect to one that "quorate members" shows with a vote'
  return toGrpcError(new QuorateError('learner-unsupported', text), 'write')
}
