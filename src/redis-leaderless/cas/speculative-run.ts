import { ByteWriter, latin1FromBytes, type Steps } from '../../base/util/index.ts'
import { HybridClock, hasExpired, type TimeBounds } from '../../redis/clocks/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { CrdtKeyspace, type KeyspaceOwner } from '../../redis/commands/index.ts'
import {
  type CrdtKey,
  CrdtMap,
  casActor,
  hasValue,
  isLinearizable,
  ordinaryCasActor,
  type Update,
  writeUpdate,
} from '../../redis/crdt/index.ts'
import { type Updates, writeUpdates } from '../paxos/index.ts'
import type { CasRequest } from './contract.ts'

export interface SpeculativeRunOptions {
  readonly time: TimeBounds
  readonly stringSizeMax: number
  readonly random: () => number
}

export interface SpeculativeRun {
  readonly replies: readonly Reply[]
  readonly updates: Updates
  /** True if a key has become linearizable. */
  readonly hasNewKey: boolean
  /** True if the run does not count, because a request must wait until one of its keys has expired on every clock. */
  readonly isEarly: boolean
}

/** Runs requests one after the other on a scratch merge of several replicas. All keys are in one slot. */
export function* speculate(
  requests: readonly CasRequest[],
  found: readonly Updates[],
  { time, stringSizeMax, random }: SpeculativeRunOptions,
): Steps<SpeculativeRun> {
  const data = new CrdtMap()
  const clock = new HybridClock(0)
  for (const update of found.flat()) {
    data.merge(update)
    for (const { through } of update.register.seen) clock.accept(through, Number.POSITIVE_INFINITY)
  }
  const keys = [...new Set(requests.flatMap((request) => request.keys))]
  const before = keys.filter((key) => isLinearizable(data.key(key)))
  const isEarly = requests.some(
    ({ waitsForExpiry, keys: own }) => waitsForExpiry && own.some((key) => isExpiring(data.key(key), time)),
  )
  /** The last update of each register, which contains the earlier ones. */
  const updates = new Map<string, Update>()
  let actor = casActor
  const owner: KeyspaceOwner & { isOnlyWriter: boolean } = {
    nowMs: time.latestMs,
    earliestMs: time.earliestMs,
    stringSizeMax,
    isOnlyWriter: true,
    random,
    nextWrite: () => ({ actor, timestamp: clock.next(time.latestMs) }),
    keep: (update) => updates.set(registerName(update), update),
  }
  const keyspace = new CrdtKeyspace(data, owner)
  const replies: Reply[] = []
  for (const request of requests) {
    const isOrdinary = request.isOptional && !request.keys.some((key) => isLinearizable(data.key(key)))
    actor = isOrdinary ? ordinaryCasActor : casActor
    owner.isOnlyWriter = !isOrdinary
    replies.push(request.run(keyspace, data))
    yield
  }
  // Each changed key's expiry goes with its updates. They can be proposed again after all nodes have collected the key, which
  // would then stay for ever without its expiry.
  for (const { key } of [...updates.values()]) {
    const register = data.key(key)?.register('expiry', '')
    if (register !== undefined && hasValue(register)) owner.keep({ key, part: 'expiry', field: '', register })
  }
  const hasNewKey = keys.some((key) => isLinearizable(data.key(key)) && !before.includes(key))
  return { replies, updates: [...updates.values()], hasNewKey, isEarly }
}

/** Whether the key has expired, but the clock-skew margin has not passed. */
function isExpiring(known: CrdtKey | undefined, time: TimeBounds): boolean {
  if (known?.type === undefined) return false
  const { expiresAt } = known
  return hasExpired(expiresAt, time, 'owner') && !hasExpired(expiresAt, time, 'others')
}

/** Returns the encoded size of the updates, in bytes. */
export function sizeOf(updates: Updates): number {
  const writer = new ByteWriter()
  writeUpdates(writer, updates)
  return writer.size
}

/**
 * Returns the updates of both lists. For a register in both, that of `later` wins, which was made with knowledge of `earlier`.
 */
export function joinUpdates(earlier: Updates, later: Updates): Updates {
  return [...new Map([...earlier, ...later].map((update) => [registerName(update), update])).values()]
}

/** Whether all replicas have the same values. */
export function areEqual(replicas: readonly Updates[]): boolean {
  return new Set(replicas.map(contentOf)).size <= 1
}

function contentOf(updates: Updates): string {
  const registers = updates.filter(({ register }) => hasValue(register))
  return registers
    .map((update) => {
      const writer = new ByteWriter()
      writeUpdate(writer, update)
      return latin1FromBytes(writer.view())
    })
    .sort()
    .join()
}

function registerName({ key, part, field }: Update): string {
  return `${key.length} ${key} ${part} ${field}`
}
