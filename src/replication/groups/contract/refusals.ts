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

/** Returns the error for a request that waited for a leader until its deadline, and that no leader has accepted. */
export function leaderWaitError(): QuorateError {
  return new QuorateError('leader-wait-timeout', 'no leader accepted it in time: nothing was done')
}

/** Returns the error for a request that was started, and whose wait for the result `cause` has ended. */
export function unknownOutcome(cause: QuorateError): QuorateError {
  return new QuorateError('outcome-unknown', `begun, and its end was not seen: ${cause.message}`, { cause })
}

/** Returns the error with which a replica stops because its data is or may be wrong. */
export function corruptError(text: string): QuorateError {
  return new QuorateError('replica-corrupt', `CORRUPT: ${text}`)
}

export function refusalText(code: ErrorCode): string {
  if (code === 'no-leader') return 'there is no leader now, or it cannot be reached'
  if (code === 'overloaded') return 'the leader has as many commands under way as it may'
  return `refused: ${code}`
}
