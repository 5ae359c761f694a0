import type { Network } from '../../../base/io/index.ts'
import { isQuorateError, present, type SeededRandom } from '../../../base/util/index.ts'
import type { Reply } from '../../../redis/codec/index.ts'
import type {
  AgreedCall,
  AmountCall,
  ItemCall,
  SessionCall,
  SharedCall,
  TextCall,
} from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import { RedisConnection } from './redis-connection.ts'
import { redisPort } from './redis-servers.ts'

/** A server that Redis clients can reach. */
export interface RedisMember {
  readonly host: string
  /** The name of its replica, as in `SharedCall`. */
  readonly copy: string
}

/** The records of all Redis clients of a run. */
export interface RedisRecords {
  readonly texts: TextCall[]
  readonly amounts: AmountCall[]
  readonly items: ItemCall[]
  readonly sessions: SessionCall[]
  readonly agreed: AgreedCall[]
}

export interface RedisClientSetup {
  readonly name: string
  readonly scheduler: ClientTime
  readonly network: Network
  readonly random: SeededRandom
  readonly members: () => readonly RedisMember[]
  /** Finds the replica on which a request has run. Call it before the request, and call its result after the reply. */
  readonly traceCopy: (member: RedisMember) => () => string
  readonly records: RedisRecords
  readonly thinkMs: number
  /** The first request of each connection. It fails until the user exists. */
  readonly login?: readonly string[] | undefined
  /** If true, the client sends only requests that a majority decides. They can take long, so other clients send none. */
  readonly asksMajority: boolean
}

/** Longer than a server waits for a majority. */
const replyMsMax = 6_000
const retryAfterMs = 100
const switchChance = 0.05
const amountMax = 1_000_000
const sessionSecondsMax = 3
/** Few keys, so that members change the same ones at the same time. */
const textPlaces = ['text:1', 'text:2', 'hash field:1', 'hash field:2'] as const
const counters = ['count:1', 'count:2'] as const
const locks = ['lock:1', 'lock:2'] as const
/** Access control can begin, or the disk fill, while a transaction waits. Its commands are then refused one by one. */
const refusedInTransaction = /^NOAUTH|^MISCONF The disk is full. Changes are refused/
export const releaseScript =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"

/** A call and its reply. Without a reply, the outcome is unknown. */
interface Performed extends SharedCall {
  readonly reply: Reply | undefined
  /** True if the call certainly had no effect. */
  readonly isRefused: boolean
}

/** A client that writes to any member, whatever state the cluster is in, and notes what it did and saw. */
export class RedisClient {
  readonly #setup: RedisClientSetup
  #connected: { readonly connection: RedisConnection; readonly member: RedisMember } | undefined
  #count = 0
  #isStopped = false

  constructor(setup: RedisClientSetup) {
    this.#setup = setup
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the client was stopped and its last request has ended. */
  async run(): Promise<void> {
    const { scheduler, random, thinkMs, asksMajority } = this.#setup
    while (!this.#isStopped) {
      if (random.chance(switchChance)) this.close()
      const isConnected = await this.#connect()
      if (isConnected) await (asksMajority ? this.#agree() : this.#act())
      await scheduler.wait(isConnected ? 2 * thinkMs * random.unit() : retryAfterMs)
    }
    this.close()
  }

  close(): void {
    this.#connected?.connection.close('the client ends')
    this.#connected = undefined
  }

  async #connect(): Promise<boolean> {
    if (this.#connected?.connection.isClosed === false) return true
    const { members, random, scheduler, network, login } = this.#setup
    const all = members()
    if (all.length === 0) return false
    const member = random.pick(all)
    try {
      const address = { host: member.host, port: redisPort }
      const connection = await RedisConnection.open(scheduler, network, address)
      this.#connected = { connection, member }
      if (login !== undefined) await connection.call(login, replyMsMax)
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }

  /** Sends a random request that the member executes alone. */
  async #act(): Promise<void> {
    const { random } = this.#setup
    const action = random.between(0, 10)
    if (action < 5) await this.#text(random.pick(textPlaces))
    else if (action < 7) await this.#increment(random.pick(counters))
    else if (action < 9) await this.#item()
    else await this.#session()
  }

  async #text(register: string): Promise<void> {
    const { random, records } = this.#setup
    const [key = '', field] = register.split(' ')
    const kind = random.pick(['write', 'write', 'read', 'read', 'remove'] as const)
    const text = this.#newName()
    const args =
      field === undefined
        ? { write: ['SET', key, text], read: ['GET', key], remove: ['DEL', key] }
        : { write: ['HSET', key, field, text], read: ['HGET', key, field], remove: ['HDEL', key, field] }
    const { reply, ...call } = await this.#call(args[kind])
    if (kind === 'write') records.texts.push({ ...call, register, kind, text })
    else if (kind === 'remove') records.texts.push({ ...call, register, kind, text: undefined })
    else if (reply !== undefined) records.texts.push({ ...call, register, kind, text: textOf(reply) })
  }

  async #increment(counter: string): Promise<void> {
    const { random, records } = this.#setup
    const amount = random.between(1, amountMax)
    const { reply, ...call } = await this.#call(['INCRBY', counter, `${amount}`])
    records.amounts.push({ ...call, counter, amount, sum: typeof reply === 'number' ? reply : undefined })
  }

  async #item(): Promise<void> {
    const { random, records } = this.#setup
    if (random.chance(0.6)) {
      const item = this.#newName()
      const call = await this.#call(['SADD', 'set', item])
      records.items.push({ ...call, kind: 'add', item, hasRemoved: undefined })
      return
    }
    const { reply: item } = await this.#call(['SRANDMEMBER', 'set'])
    if (typeof item !== 'string') return
    const call = await this.#call(['SREM', 'set', item])
    const hasRemoved = call.reply === undefined ? undefined : call.reply === 1
    records.items.push({ ...call, kind: 'remove', item, hasRemoved })
  }

  async #session(): Promise<void> {
    const { random, records } = this.#setup
    const seconds = random.chance(0.5) ? random.between(1, sessionSecondsMax + 1) : undefined
    const key = `session:${this.#newName()}`
    const call = await this.#call(['SET', key, 'user', 'EX', `${seconds ?? 36_000}`])
    records.sessions.push({ ...call, key, lifeMs: seconds === undefined ? undefined : 1_000 * seconds })
  }

  /** Sends a random request that a majority decides. */
  async #agree(): Promise<void> {
    const { random } = this.#setup
    if (random.chance(0.3)) {
      const key = 'number'
      const { reply, ...call } = await this.#call(['MULTI'], ['SET', key, '0', 'NX'], ['INCR', key], ['EXEC'])
      if (Array.isArray(reply) && refusedInTransaction.test(errorOf(reply[1]) ?? '')) return
      const output = Array.isArray(reply) ? Number(reply[1]) : undefined
      this.#note({ ...call, key, request: { kind: 'next' }, output })
      return
    }
    const key = random.pick(locks)
    const owner = this.#newName()
    const { reply, ...call } = await this.#call(['SET', key, owner, 'NX', 'GET'])
    const before = typeof reply === 'string' || reply === null ? reply : undefined
    this.#note({ ...call, key, request: { kind: 'take', owner }, output: before })
    if (reply !== null || !(await this.#connect())) return
    const released = await this.#call(['EVAL', releaseScript, '1', key, owner])
    const output = released.reply === undefined ? undefined : released.reply === 1
    this.#note({ ...released, key, request: { kind: 'release', owner }, output })
  }

  #note({ isRefused, ...call }: AgreedCall & Pick<Performed, 'isRefused'>): void {
    if (!isRefused) this.#setup.records.agreed.push(call)
  }

  /** Sends requests together, and returns the last reply. */
  async #call(...requests: (readonly string[])[]): Promise<Performed> {
    const { scheduler } = this.#setup
    const { connection, member } = present(this.#connected, 'the client is connected')
    const copyOf = this.#setup.traceCopy(member)
    const call = { copy: copyOf(), calledAt: scheduler.now }
    const unknown = { ...call, reply: undefined, returnedAt: undefined, isRefused: false }
    try {
      const replies = await Promise.all(requests.map((args) => connection.call(args, replyMsMax)))
      const reply = replies.at(-1) ?? null
      const error = errorOf(reply)
      if (error?.startsWith('NOAUTH')) connection.close('access control was switched on')
      if (error !== undefined) return { ...unknown, isRefused: error.endsWith('Nothing was changed.') }
      return { ...call, copy: copyOf(), reply, returnedAt: scheduler.now, isRefused: false }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return unknown
    }
  }

  #newName(): string {
    return `${this.#setup.name}.${++this.#count}`
  }
}

function textOf(reply: Reply): string | undefined {
  return typeof reply === 'string' ? reply : undefined
}

export function errorOf(reply: Reply): string | undefined {
  return typeof reply === 'object' && reply !== null && 'error' in reply ? reply.error : undefined
}
