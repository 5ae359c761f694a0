import { QuorateError } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { readDatabases, readRedisLevel, readRedisValue, readSlowLog, searchKeys } from './redis-reader.ts'
import { type RedisSource, RedisVisitor } from './redis-visitor.ts'

/** What a browser has sent to prove who its user is. */
export interface Proof {
  readonly token: string | undefined
  readonly certificateName: string | undefined
}

/** Limits the concurrent requests of all consoles that are open at this node. */
const runningCountMax = 16

/** The routes below /page/redis/. None changes anything. */
export class RedisRoutes {
  readonly #source: RedisSource
  #runningCount = 0

  constructor(source: RedisSource) {
    this.#source = source
  }

  /** Resolves with a type of redis-data. Errors: `overloaded`, and those of `RedisSource` and `RedisVisitor`. */
  async read(path: string, query: URLSearchParams, { token, certificateName }: Proof): Promise<unknown> {
    const visitor = new RedisVisitor(this.#source, this.#source.userOf(token, certificateName))
    if (this.#runningCount >= runningCountMax)
      throw new QuorateError('overloaded', 'Too many consoles read Redis data at this node. Try again.')
    this.#runningCount++
    try {
      return await route(visitor, path, query)
    } finally {
      this.#runningCount--
      visitor.end()
    }
  }
}

function route(visitor: RedisVisitor, path: string, query: URLSearchParams): Promise<unknown> {
  const bytes = (name: string): string => Buffer.from(query.get(name) ?? '', 'base64url').toString('latin1')
  const place = { database: query.get('database') ?? '0', cursor: query.get('cursor') ?? '0' }
  switch (path) {
    case '/page/redis/databases':
      return readDatabases(visitor)
    case '/page/redis/keys': {
      const filter = { prefix: bytes('prefix'), pattern: bytes('pattern'), type: query.get('type') ?? '' }
      return readRedisLevel(visitor, { ...place, ...filter, isFolded: !query.has('flat') })
    }
    case '/page/redis/value':
      return readRedisValue(visitor, { ...place, key: bytes('key') })
    case '/page/redis/search':
      return searchKeys(visitor, query.get('text') ?? '', query.get('from') ?? '')
    case '/page/redis/slow':
      return readSlowLog(visitor)
    default:
      throw new GrpcError(grpcStatus.notFound, 'not found')
  }
}
