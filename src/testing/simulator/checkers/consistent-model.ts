/** One Redis that executes one call after the other, for the commands of `consistent-client.ts`. It uses no server code. */
import type { SequentialModel } from './check-linearizable.ts'
import type { AtomicCall, AtomicCommand, AtomicValue } from './consistent-history.ts'

export type AtomicModel<State> = SequentialModel<State, AtomicCall, readonly AtomicValue[]>

type Data = Record<string, AtomicValue>

const reads = new Set(['GET', 'LRANGE', 'XRANGE', 'XPENDING', 'PUBLISH'])

/** Strings, counters, lists, and streams with one consumer group. */
export const dataModel: AtomicModel<Readonly<Data>> = {
  initial: {},
  key: (data) => JSON.stringify(Object.entries(data).sort(([one], [other]) => (one < other ? -1 : 1))),
  isRead: ({ commands, pipeline }, replies) =>
    pipeline === undefined && commands.every(([name = ''], i) => reads.has(name) || replies[i] === null),
  step: (before, { commands, watched, pipeline }, replies) => {
    if (watched !== undefined && (before[watched.key] ?? null) !== watched.value) return undefined
    const data = { ...before }
    // Only answered calls must keep the pipeline's order: after OUTCOMEUNKNOWN, the effect may come at any later time.
    if (pipeline !== undefined && replies !== undefined) {
      if (Number(data[pipeline.name] ?? -1) > pipeline.position) return undefined
      data[pipeline.name] = pipeline.position
    }
    const expected = commands.map((command) => execute(data, command))
    return replies === undefined || JSON.stringify(expected) === JSON.stringify(replies) ? data : undefined
  },
}

/** Executes a command on `data`. A blocking command counts as its last attempt, which succeeded or found nothing. */
function execute(data: Data, command: AtomicCommand): AtomicValue {
  const [name, key = '', argument = ''] = command
  const listAt = (at: string): readonly AtomicValue[] => (data[at] ?? []) as readonly AtomicValue[]
  const append = (to: string, value: string): number => {
    data[to] = [...listAt(to), value]
    return listAt(to).length
  }
  const take = (from: string): string | null => {
    const [first, ...rest] = listAt(from)
    if (first === undefined) return null
    data[from] = rest
    return String(first)
  }
  const add = (to: string, amount: number): number => {
    data[to] = String(Number(data[to] ?? 0) + amount)
    return Number(data[to])
  }
  switch (name) {
    case 'GET':
      return data[key] ?? null
    case 'SET':
      data[key] = argument
      return 'OK'
    case 'INCR':
      return add(key, 1)
    case 'RPUSH':
      return append(key, argument)
    case 'LRANGE':
    case 'XRANGE':
      return listAt(key)
    case 'LPOP':
    case 'BLPOP':
      return take(key)
    case 'LMOVE':
    case 'BLMOVE': {
      const moved = take(key)
      if (moved !== null) append(argument, moved)
      return moved
    }
    case 'XADD':
      append(key, command.at(-1) ?? '')
      append(`${key} undelivered`, command.at(-1) ?? '')
      return 'OK'
    case 'XREADGROUP': {
      const stream = command.at(-2)
      const delivered = take(`${stream} undelivered`)
      if (delivered !== null) add(`${stream} pending`, 1)
      return delivered
    }
    case 'XACK':
      add(`${key} pending`, -1)
      return 1
    case 'XPENDING':
      return Number(data[`${key} pending`] ?? 0)
    case 'PUBLISH':
    case 'XGROUP':
      return 'OK'
    default:
      throw new RangeError(`the model has no command ${name}`)
  }
}

/** A new leader cannot tell a late entry from a clock that is behind its own, so its time may lag by this much. */
const failoverLagMsMax = 500

interface Lock {
  readonly owner: string | null
  /** The lock lasts at least until `endsFrom`, and at most until `endsBy`. */
  readonly endsFrom: number
  readonly endsBy: number
  /** The time of the server when the lock was last taken. */
  readonly takenAtMs: number
}

/**
 * A lock with a TTL. Its calls are `SET key owner NX GET PX ttl` with `PEXPIRETIME key` and a command that returns the time of
 * the database, `GET key`, and `RELEASE key owner`, which stands for a script that deletes the key of this owner.
 */
export function lockModel(clockErrorMs: number): AtomicModel<Lock> {
  const free = { owner: null, endsFrom: 0, endsBy: Number.POSITIVE_INFINITY }
  return {
    initial: { ...free, takenAtMs: 0 },
    key: ({ owner, takenAtMs }) => `${owner} ${takenAtMs}`,
    // A call that finds no owner is not a read: it may be the first to see that the lock has expired.
    isRead: ({ commands }, [reply]) => commands[0]?.[0] !== 'RELEASE' && reply !== null,
    step: (lock, { commands, calledAt, outcome }, replies) => {
      const [name, , owner = '', , , , ttl] = commands[0] ?? []
      const returnedAt = outcome.kind === 'answered' ? outcome.returnedAt : Number.POSITIVE_INFINITY
      const mayLast = lock.owner !== null && calledAt <= lock.endsBy
      const mayBeFree = returnedAt >= lock.endsFrom
      const freed = { ...lock, ...free }
      const [reply, expiresAtMs, timeMs] = replies ?? []
      if (name === 'RELEASE') {
        if (lock.owner !== owner) return reply === 1 ? undefined : lock
        return (reply === 0 ? mayBeFree : mayLast) ? freed : undefined
      }
      if (typeof reply === 'string') return mayLast && reply === lock.owner ? lock : undefined
      if (!mayBeFree) return undefined
      if (name === 'GET') return freed
      const ttlMs = Number(ttl)
      const takenAtMs = replies === undefined ? lock.takenAtMs : Number(timeMs)
      if (takenAtMs < lock.takenAtMs) return undefined
      if (replies !== undefined && !isExpiryOf(ttlMs, takenAtMs, Number(expiresAtMs))) return undefined
      const endsFrom = calledAt + ttlMs - clockErrorMs
      const endsBy = returnedAt + ttlMs + clockErrorMs + failoverLagMsMax
      return { owner, endsFrom, endsBy, takenAtMs }
    },
  }
}

/** Whether the expiry fits the TTL. A database's time may run 0.5 % fast after a failover, and expiries allow for that. */
function isExpiryOf(ttlMs: number, takenAtMs: number, expiresAtMs: number): boolean {
  const gainMs = expiresAtMs - takenAtMs - ttlMs
  return gainMs >= 0 && gainMs <= Math.ceil(ttlMs / 200)
}
