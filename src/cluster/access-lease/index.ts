/**
 * access-lease: makes a change of users or permissions hold at every node by the time that it is acknowledged.
 *
 * Each node checks requests against its own catalog, which may be late. So a node may rely on its catalog only while it holds a
 * lease, and a change is acknowledged when every other node has applied it or has lost its lease.
 *
 * Terms
 * - *Change count*: `AccessControl.changeCount`. It says which of two nodes knows more.
 * - *Witness*: a member outside the core, so a data node or a data member, but no role process.
 * - *Lease*: the time in which a node may assume that it knows every acknowledged change. It counts from the moment at which the
 *   node asked for it. A read barrier of the core grants it, and so do two witnesses that know no later change. So data nodes can
 *   serve while the core is down.
 *
 * Invariants
 * 1. A node that has access control on and holds the lease has applied every acknowledged change that forbids something.
 * 2. At most one witness lacks such a change. So any two of them include one that has it, whichever nodes the asker knows of.
 * 3. While access control is off, a node needs no lease and sends nothing. So switching it on waits for every node to store that,
 *    fails if a silent one is seen serving clients, and warns of the others. The core tells such a node as soon as it connects,
 *    and it then needs the lease.
 *
 * Two clocks must agree on a duration within 15 %.
 *
 * Files in reading order: `lease` (the node that checks), `announcement` (the node that changes), `notices` (for nodes that
 * were away), `exchange` (the one message).
 */
export { effectOf } from './announcement.ts'
export { type AccessLease, NodeAccessLease } from './lease.ts'
