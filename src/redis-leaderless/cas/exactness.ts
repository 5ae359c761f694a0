import type { Logger } from '../../base/io/index.ts'
import type { Request } from '../../redis/server/index.ts'

/**
 * How a write behaves when clients use several nodes.
 * - decided: a majority decides it.
 * - tried: a trial shows whether it needs a majority.
 * - merged: its effect is that of one Redis. A count in its reply is that of its node.
 */
type Exactness = 'decided' | 'tried' | 'merged' | 'inexact'

/** Every other write is inexact, and so is WATCH. docs/use/redis-always-writable.md shows this table. */
export const exactWrites: Readonly<Record<Exclude<Exactness, 'inexact'>, readonly string[]>> = {
  decided: ['SETNX', 'MSETNX'],
  tried: ['EVAL', 'EVALSHA', 'FCALL', 'INCRBYFLOAT', 'HINCRBYFLOAT'],
  merged:
    `SET SETEX PSETEX MSET GETEX DEL UNLINK EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST HSET HMSET HDEL SADD SREM ZADD ZREM
    ZREMRANGEBYSCORE ZREMRANGEBYLEX GEOADD FLUSHDB FLUSHALL VSET VDEL`.split(/\s+/),
}

const byName: ReadonlyMap<string, Exactness> = new Map(
  Object.entries(exactWrites).flatMap(([kind, names]) => names.map((name) => [name, kind as Exactness])),
)

/** Undefined for a request that writes nothing, or that a cluster refuses. */
export function exactnessOf(request: Request): Exactness | undefined {
  const { name, access, kind, data } = request.command
  const listed = byName.get(name)
  if (listed === 'merged' && request.args.length > 3) {
    if (request.isConditional) return 'decided'
    if (hasCondition(request)) return 'inexact'
  }
  if (listed !== undefined) return listed
  if (name.startsWith('GEORADIUS') && request.keys?.length === 1) return undefined
  if (kind === 'blocking' && data === undefined) return name.startsWith('BZ') ? 'inexact' : undefined
  const isRefused =
    data?.isConsistentOnly ||
    data?.type === 'list' ||
    data?.type === 'stream' ||
    name === 'SORT' ||
    name.startsWith('X')
  return access === 'write' && !isRefused ? 'inexact' : undefined
}

/** An option makes the effect or the reply depend on the old value. */
function hasCondition({ command: { name }, args }: Request): boolean {
  if (name === 'SET') return args.slice(3).some((option) => /^get$/i.test(option))
  if (name === 'ZADD' || name === 'GEOADD')
    return /^(nx|xx|gt|lt|incr)$/i.test(args[/^ch$/i.test(args[2] ?? '') ? 3 : 2] ?? '')
  return name.includes('EXPIRE')
}

/** Tells the operator which inexact commands the clients of this node have used in a cluster. */
export class InexactUses {
  readonly #logger: Logger
  readonly #names = new Set<string>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Logs the first use of each command. */
  note(name: string): void {
    if (this.#names.has(name)) return
    this.#names.add(name)
    this.#logger.log('warn', 'redis-command-inexact', { cause: describe([name]) })
  }

  get warnings(): readonly string[] {
    return this.#names.size === 0 ? [] : [describe([...this.#names])]
  }
}

function describe(names: readonly string[]): string {
  const remedy = 'use a database from 1 to 15, or --redis-mode consistent'
  const risk = 'clients of different members can get the same result or undo each other'
  return `Redis clients use ${names.join(', ')} in the always-writable database 0, where ${risk}: ${remedy}`
}
