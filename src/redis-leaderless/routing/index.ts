/**
 * redis-routing: a client can ask any member, also when each member keeps only a part of the data.
 *
 * A member runs a request itself if it serves the slot of its keys. Otherwise it sends the request to a member that does, and
 * passes on the reply. Requests about all keys go to all members, and so do those about subscribers.
 *
 * Terms
 * - errand: requests that one member runs for the client of another one.
 * - silent: a member that has not answered when it was asked last. It gets no errands until it answers again.
 *
 * Invariants
 * 1. A write runs once at most. If its answer is lost, the client hears that the outcome is unknown.
 * 2. What Redis runs without anything between it does so here, or is refused with `CROSSSLOT`. Only `MGET`, `MSET`, `DEL`,
 *    `UNLINK`, `EXISTS` and `TOUCH` are split.
 * 3. While no keeper answers, a member takes the writes that do not depend on what is there, and gives them to the keepers later.
 *    It never says that a key is missing because it does not have it.
 *
 * Files in reading order: `plan`, `forwarded`, `presence`, `forwarder`, `all-keys`, `all-subscribers`, `client-routing`.
 */
export { Forwarder } from './forwarder.ts'
export { Router } from './router.ts'
