/**
 * Fault injection points. Each one is a place in the product where a rare but legal event can happen: a batch is cut
 * short, a message is lost, a queue is full. The code asks `maybe?.(place)` there. In production there is no such
 * function. The simulator's function sometimes returns true, so the rest of the product meets in seconds what happens once
 * a year in production.
 *
 * The event must be legal at any moment. No guarantee may depend on the result.
 */
export type Maybe = (place: MaybePlace) => boolean

export const maybePlaces = [
  /** Log: the next durable write takes a single operation, although more are waiting. */
  'log-batch-cut',
  /** Log: a new segment begins although the current one has space. */
  'log-roll',
  /** Log: other work runs before the next durable write. */
  'log-yield',
  /** Log: the commit index is saved after a batch that did not require it. */
  'log-mark',
  /** Log: a read returns only the first entry. */
  'log-read-short',
  /** Store: applied changes are flushed at once. */
  'store-flush',
  /** Store: a due flush is delayed by a turn. */
  'store-flush-late',
  /** A snapshot starts although none is due. */
  'snapshot',
  /** A snapshot that a peer requests no longer exists. */
  'snapshot-gone',
  /** A part of a snapshot is shorter than it could be. */
  'snapshot-part-short',
  /** A follower frees the files that its leader has deleted, although its disk has room. */
  'discard-deleted',
  /** A batch of entries to apply ends after the first. */
  'apply-slice-short',
  /** Other work runs before the next turn of the group. */
  'turn-late',
  /** A message from a peer finds the inbox full. */
  'inbox-full',
  /** A raft message is delivered twice. */
  'message-twice',
  /** A message to a peer is lost. */
  'peer-message-lost',
  /** The connection to a peer breaks. */
  'peer-reconnect',
  /** The queue of commands is full. */
  'commands-full',
  /** The queue of reads is full. */
  'reads-full',
  /** A round of linearizable reads is abandoned and retried. */
  'read-round-lost',
] as const
export type MaybePlace = (typeof maybePlaces)[number]
