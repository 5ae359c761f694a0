// Records the calls, leases and watches of all clients of one history, and converts real responses to recorded outcomes. Watches
// on all keys see every change, so the complete log of revisions is known although old revisions are compacted.
import type {
  LeaseRecord,
  ModelRequest,
  RecordedCall,
  RecordedWatch,
} from '../../src/testing/simulator/index.ts'
import { LogCollector } from '../../src/testing/simulator/index.ts'
import { type Answer, GrpcClient } from '../support/grpc-client.ts'
import { revisionOf } from '../support/keys.ts'
import type { Node } from './cluster.ts'
import { callOf, resultOf } from './messages.ts'

/** Timeout of a client. It is shorter than an election, so that some outcomes are unknown. */
export const callDeadlineMs = 1_500

/**
 * Status codes for calls that had no effect: INVALID_ARGUMENT, NOT_FOUND, FAILED_PRECONDITION, OUT_OF_RANGE. With other codes the
 * outcome is unknown, unless the server states it.
 */
const certainCodes: ReadonlySet<number> = new Set([3, 5, 9, 11])

export class Recorder {
  readonly calls: RecordedCall[] = []
  readonly leases: LeaseRecord[] = []
  readonly watches: RecordedWatch[] = []
  readonly collector: LogCollector = new LogCollector()

  answeredCount = 0

  /** Records the response to a renewal: the new TTL, or 0 if the lease does not exist. */
  renewed(lease: LeaseRecord, calledAt: number, ttlSeconds: number): void {
    if (ttlSeconds === 0) {
      lease.goneAt.push(this.now)
      return
    }
    lease.extendedAt.push(calledAt)
    lease.told.push({ remainingMs: ttlSeconds * 1_000, grantedMs: ttlSeconds * 1_000 })
  }

  get now(): number {
    return performance.now()
  }

  /** Makes and records a call. */
  async call(
    client: { readonly name: string; readonly connection: Connection },
    request: ModelRequest,
    { atRevision = 0, isSerializable = false, deadlineMs = callDeadlineMs }: CallOptions = {},
  ): Promise<Answer> {
    const { connection } = client
    const call: RecordedCall = {
      id: this.calls.length + 1,
      client: client.name,
      server: connection.life,
      request,
      isSerializable,
      atRevision,
      calledAt: this.now,
      outcome: { kind: 'unknown' },
    }
    this.calls.push(call)
    const { method, message } = callOf(request, { atRevision, isSerializable })
    const answer = await connection.grpc.call(method, message, deadlineMs)
    if (answer.code === 0) {
      this.answeredCount++
      const revision = revisionOf(answer.message)
      call.outcome = {
        kind: 'answered',
        returnedAt: this.now,
        revision,
        result: resultOf(request, answer.message),
      }
    } else if (isCertainlyNothing(answer)) call.outcome = { kind: 'failed' }
    return answer
  }
}

export interface CallOptions {
  readonly atRevision?: number
  readonly isSerializable?: boolean
  readonly deadlineMs?: number
}

export function isCertainlyNothing({ code, text, lost, outcome }: Answer): boolean {
  // The port was closed, so the request was never sent.
  if (lost) return text.includes('ECONNREFUSED')
  return outcome === '' ? certainCodes.has(code) : outcome === 'none'
}

/** A connection to a node. It ends with the current process of that node. */
export class Connection {
  readonly node: Node
  readonly life: string
  readonly grpc: GrpcClient

  constructor(node: Node) {
    this.node = node
    this.life = node.life
    this.grpc = new GrpcClient(node.server.endpoint)
  }

  get isUsable(): boolean {
    return this.grpc.usable
  }

  close(): void {
    this.grpc.close()
  }
}
