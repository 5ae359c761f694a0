import { maybePlaces } from '../../base/io/index.ts'
import { strikes } from './faults/index.ts'

/** A rare state that the simulation should reach. A check proves nothing about a state that never occurs. */
export interface Mark {
  /** A log event of the servers, or a name that the simulation counts. */
  readonly name: string
  readonly meaning: string
}

const logMarks: readonly Mark[] = [
  {
    name: 'log-tail-cut',
    meaning: 'a start cut a torn tail; the node must not vote until it has seen enough logs',
  },
  { name: 'log-truncated', meaning: 'a log lost entries that were never committed' },
  { name: 'log-failed', meaning: 'a write or sync of the log failed' },
  { name: 'log-close-incomplete', meaning: 'the log was closed on a full disk' },
  { name: 'segment-spare-failed', meaning: 'the next segment could not be created ahead of time' },
  { name: 'segment-removal-failed', meaning: 'an obsolete segment could not be removed' },
  { name: 'disk-full', meaning: 'a full disk rejected writes' },
  { name: 'disk-has-space', meaning: 'a full disk accepted writes again' },
  {
    name: 'deleted-records-discarded',
    meaning: 'a follower freed records before it had applied their deletion',
  },
  { name: 'disk-hung', meaning: 'a disk did not finish a write that the other members had stored' },
  { name: 'disk-answers', meaning: 'a hung disk worked again' },
  { name: 'write-lost', meaning: 'an acknowledged write never reached the medium' },
  { name: 'write-misdirected', meaning: 'a write landed in another place' },
  { name: 'bits-rotted', meaning: 'a bit flipped in a file at rest' },
  { name: 'damage-noticed', meaning: 'a member refused to run with damaged files' },
  {
    name: 'log-repaired',
    meaning: 'a damaged log got its entries from a leader, or was replaced by snapshots',
  },
  { name: 'segment-repaired', meaning: 'damaged records of a topic came from another member' },
]

const stateMarks: readonly Mark[] = [
  { name: 'snapshot-receiving', meaning: 'a member that fell behind the log received a snapshot' },
  { name: 'snapshot-installed', meaning: 'a received snapshot replaced the state of a running member' },
  {
    name: 'snapshot-receive-failed',
    meaning: 'a received snapshot was damaged, or the disk had no space for it',
  },
  { name: 'snapshot-failed', meaning: 'a snapshot could not be written' },
  { name: 'snapshot-damaged', meaning: 'a snapshot at rest was damaged' },
  { name: 'snapshot-left-over', meaning: 'an unfinished snapshot was found' },
  { name: 'state-rebuild', meaning: 'a start built the state from snapshot and log' },
  { name: 'state-from-snapshot', meaning: 'a start loaded a snapshot' },
  { name: 'state-damaged', meaning: 'a partition group had no whole snapshot and asked its leader for one' },
  { name: 'state-incomplete', meaning: 'a start found a state that was only partly restored' },
  { name: 'store-not-marked', meaning: 'an orderly stop could not mark the state store as complete' },
  { name: 'log-released', meaning: 'the log before a snapshot was released' },
  { name: 'stopped-in-order', meaning: 'a server stopped in order' },
  { name: 'leadership-handed-over', meaning: 'a leader transferred its leadership before it stopped' },
  { name: 'leadership-not-handed-over', meaning: 'a leader stopped without a successor' },
]

const groupMarks: readonly Mark[] = [
  { name: 'candidate: was asked to take over', meaning: 'leadership was transferred' },
  {
    name: 'follower: heard no majority for an election timeout',
    meaning: 'a leader without a quorum stepped down',
  },
  { name: 'follower: lost the pre-vote', meaning: 'a pre-vote was lost' },
  {
    name: 'pre-candidate: found its leader down',
    meaning: 'a leader was replaced before an election timeout',
  },
  { name: 'follower: gave its pre-vote to another', meaning: 'one of two possible candidates withdrew' },
  // A campaign can also end between the pre-vote and its majority, with the cause 'may not vote after a cut tail'. Two voters
  // must then have shown their logs since the start, and one of them must have gained an entry within that round. Neither the
  // simulator nor the random schedules reach this state; a case file of module raft does.
  {
    name: 'follower: heard no leader for an election timeout and may not vote after a cut tail',
    meaning: 'a cut tail prevented a campaign',
  },
  { name: 'candidate: is the only voter', meaning: 'a single voter elected itself' },
  { name: 'new-cluster-forced', meaning: 'a member continued alone after a majority was lost' },
  { name: 'new-cluster-not-forced', meaning: 'a later start with the same flag removed no member' },
  { name: 'joint configuration', meaning: 'a membership change needed two majorities' },
  {
    name: 'joint configuration left by another leader',
    meaning: 'a later leader finished a membership change',
  },
  { name: 'learner-promoted', meaning: 'a learner became a voter' },
  { name: 'disk-wiped', meaning: 'a member lost its disk' },
  { name: 'wiped-refused', meaning: 'the others rejected a member that returned with an empty disk' },
  { name: 'removed-ended', meaning: 'a removed member stopped by itself' },
  { name: 'upgraded', meaning: 'a member restarted as a newer build' },
  { name: 'cluster version raised', meaning: 'all members understood a newer command version' },
  { name: 'catalog-written', meaning: 'a server changed the catalog' },
  { name: 'catalog-changed', meaning: 'a change of the catalog was refused because another one came first' },
  { name: 'old-copy-started', meaning: 'a member started from an old copy of its disk' },
  { name: 'left out: dead', meaning: 'a majority continued without a member that stayed down' },
  { name: 'left out: paused', meaning: 'a majority continued without a member that stayed paused' },
  { name: 'left out: cut off', meaning: 'a majority continued without a member that stayed isolated' },
  { name: 'left out: hung', meaning: 'a majority continued without a member whose disk stayed hung' },
]

const clusterMarks: readonly Mark[] = [
  { name: 'member-suspected', meaning: 'gossip suspected a node' },
  { name: 'member-failed', meaning: 'gossip declared a node dead' },
  { name: 'gossip converged', meaning: 'all nodes had the same, correct view after the faults' },
  { name: 'data member joined', meaning: 'a node joined to hold only Redis data' },
  { name: 'data member removed', meaning: 'a data member was drained and removed, and stopped by itself' },
  { name: 'document changed', meaning: 'a change of a JSON document was acknowledged' },
  { name: 'query checked', meaning: 'the result of a query of a search index was compared with a scan' },
  { name: 'redis converted', meaning: 'database 0 became consistent with its data, under load' },
  { name: 'redis key evicted', meaning: 'a client found that a key of its cache was evicted' },
  { name: 'access control on', meaning: 'access control was switched on under load' },
  { name: 'guest allowed', meaning: 'a user logged in and used a permission that was just granted' },
  { name: 'user dismissed', meaning: 'a user lost a permission, and tried to use it at once' },
  { name: 'cut off before a dismissal', meaning: 'a node could not hear that a user lost a permission' },
  { name: 'refused: permission-denied', meaning: 'a user without permission was refused' },
]

const clientMarks: readonly Mark[] = [
  { name: 'lease-checkpoint', meaning: 'a leader stored the remaining time of a lease' },
  { name: 'lease-expired', meaning: 'a leader ended a lease that was not renewed' },
  {
    name: 'all stalled',
    meaning: 'all servers stood still for more than an election timeout, while a TTL ran',
  },
  { name: 'lease has a deadline', meaning: 'a lease was checked against its deadline' },
  { name: 'session-asked-again', meaning: 'a session answered a repeated request with the stored answer' },
  {
    name: 'impatient client moved on',
    meaning: 'a client gave up at a hanging node, and wrote something newer at another',
  },
  { name: 'client wrote and closed', meaning: 'the pipeline of a client that closed at once was checked' },
  { name: 'lock-retried', meaning: 'a client got a lock after an earlier call with its lease had failed' },
  { name: 'job committed', meaning: 'a job ended in a transaction, after a step and a sleep' },
  { name: 'job lock lost', meaning: 'a run whose lock had expired was refused' },
  { name: 'watch-compacted', meaning: 'a watch was cancelled because its next revision was compacted' },
  { name: 'watch-progress', meaning: 'a watch without events received a progress message' },
  { name: 'watch-progress-of-all', meaning: 'one progress message covered all watches of a stream' },
  { name: 'watch-fragment', meaning: 'a watch received a revision in fragments' },
  { name: 'watch-from-the-past', meaning: 'a watch received events older than itself' },
  { name: 'watch-from-the-future', meaning: 'a watch waited for its first revision' },
  { name: 'refused: learner-unsupported', meaning: 'a learner rejected a call that it does not serve' },
  { name: 'refused: lease-not-found', meaning: 'a client used a lease that had ended' },
  { name: 'refused: key-not-found', meaning: 'a put was to keep the value or lease of a missing key' },
  { name: 'refused: revision-compacted', meaning: 'a read requested a compacted revision' },
  { name: 'refused: request-too-large', meaning: 'a write exceeded the size limit of the API' },
  { name: 'refused: overloaded', meaning: 'a full queue rejected a call' },
  { name: 'refused: disk-full', meaning: 'a full disk rejected a write' },
]

/**
 * All marks that long simulations must reach. The report names those that no seed reached. Those of locks, access control,
 * eviction and conversion need a seed that draws that load. placement-operator.ts counts more, which are not listed, because only
 * runs with the option `dataNodes` can reach them.
 */
export const marks: readonly Mark[] = [
  ...logMarks,
  ...stateMarks,
  ...groupMarks,
  ...clusterMarks,
  ...clientMarks,
  ...strikes.map((strike) => ({
    name: `ambush: ${strike}`,
    meaning: `an ambush struck at a critical moment: ${strike}`,
  })),
  ...maybePlaces.map((place) => ({
    name: `maybe ${place}`,
    meaning: `the product took the rare path: ${place}`,
  })),
]

/** The marks that are missing in `reached`. */
export function marksNotReached(reached: ReadonlyMap<string, number>): Mark[] {
  return marks.filter(({ name }) => !reached.has(name))
}
