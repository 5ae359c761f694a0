import { type ErrorCode, formatId, type NodeId, noNode, QuorateError } from '../../../base/util/index.ts'

// Errors that several parts of a group return. Each code has one text.

export const stateLostText =
  'the state of this member was wrong and is discarded; the leader is asked for a new one'

export function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'this node is stopped')
}

/** `leader`: the leader that this node knows, or `noNode`. */
export function notLeaderError(leader: NodeId): QuorateError {
  const where = leader === noNode ? 'none is known' : `${formatId(leader)} leads`
  return new QuorateError('not-leader', `this node is not the leader: ${where}`)
}

/** The request waited for a leader until its deadline, and was not sent to any. */
export function leaderWaitError(): QuorateError {
  return new QuorateError('leader-wait-timeout', 'no leader accepted it in time: nothing was done')
}

/** The request was started, and `cause` ended the wait for its result. */
export function unknownOutcome(cause: QuorateError): QuorateError {
  return new QuorateError('outcome-unknown', `begun, and its end was not seen: ${cause.message}`, { cause })
}

/** This replica must stop, because its data is or may be wrong. */
export function corruptError(text: string): QuorateError {
  return new QuorateError('replica-corrupt', `CORRUPT: ${text}`)
}

export function refusalText(code: ErrorCode): string {
  if (code === 'no-leader') return 'there is no leader now, or it cannot be reached'
  if (code === 'overloaded') return 'the leader has as many commands under way as it may'
  return `refused: ${code}`
}
