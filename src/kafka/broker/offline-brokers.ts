import type { NodeId } from '../../base/util/index.ts'

/** A connection that is only opened again, as after a quick restart, does not take a broker offline. */
const graceMs = 3_000

interface NodeView {
  readonly lastingVoters: readonly NodeId[] | undefined
  unreachableMs(member: NodeId): number
}

/**
 * The ids of the brokers that this node has not reached for a while. A node without a majority names none: it is probably the
 * one that is cut off, and its clients would forget the brokers that work.
 */
export function offlineBrokers(
  node: NodeView,
  brokers: readonly { readonly id: number; readonly member: NodeId }[],
): ReadonlySet<number> {
  const voters = node.lastingVoters ?? brokers.map(({ member }) => member)
  const reached = voters.filter((voter) => node.unreachableMs(voter) === 0)
  if (2 * reached.length <= voters.length) return new Set()
  return new Set(brokers.filter(({ member }) => node.unreachableMs(member) >= graceMs).map(({ id }) => id))
}
