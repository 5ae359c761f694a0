import {
  checkShopQuery,
  type ShopQuery,
  searchPromises,
  shopCommandsFor,
  shopQueries,
  shopVersionKey,
  type Violation,
} from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ExtraSetup, keepActing } from './extra-load.ts'

const thinkMs = 30
const readerCount = 2
/** A protocol error is expected: a client that has not logged in may send only short requests. */
const unexpectedError = /^-ERR (?!Protocol error|.*Nothing was changed)/

/**
 * Runs the commands in its arguments, each of which follows its length, if the shop has the version `ARGV[1]`. With `ARGV[2]`, a
 * query then takes the changes into the index, and the script exceeds the limit of a reply, and so must be undone.
 */
const script = `if (redis.call('GET', KEYS[1]) or '0') ~= ARGV[1] then return 'late' end
local at = 3
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
if ARGV[2] ~= 'abort' then return 'changed' end
redis.pcall('FT.SEARCH', 'shop-hash', '*', 'NOCONTENT')
return {('x'):rep(2e7), ('x'):rep(2e7)}`

/** One client changes the hashes and documents of two search indexes, while others query them at all servers. */
export class SearchUser {
  readonly violations: Violation[] = []
  readonly #setup: ExtraSetup
  /** The latest version that a reply has shown or acknowledged, and the latest that was sent. */
  #known = 0
  #sent = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  async run(): Promise<void> {
    const setup = this.#setup
    const query = async (session: ConsistentSession): Promise<void> => {
      if (this.#known > 0)
        await this.#query(session, setup.random.pick(shopQueries(this.#known)), this.#known)
    }
    const readers = Array.from({ length: readerCount }, () => keepActing(setup, thinkMs, query))
    await Promise.all([keepActing(setup, thinkMs, (session) => this.#change(session)), ...readers])
  }

  /** Checks the indexes of the session's server, whose replica may lag for a while. Resolves with a problem, or with nothing. */
  async look(session: ConsistentSession): Promise<string | undefined> {
    if (!(await this.#readVersion(session))) return 'it does not show the version of the shop'
    if (!(await session.prepare(['READONLY']))) return 'it refuses READONLY'
    const known = this.#known
    if (known === 0 || this.violations.length > 0) return undefined
    if (Number(await session.read(['GET', shopVersionKey])) < known)
      return 'its replica lacks changes of the shop'
    for (const query of shopQueries(known))
      if (!(await this.#query(session, query, known))) return `it does not answer ${query.command.join(' ')}`
    return undefined
  }

  async #change(session: ConsistentSession): Promise<void> {
    if (!(await this.#readVersion(session))) return
    const [version, isAborted] = [this.#known + 1, this.#setup.random.chance(0.1)]
    const commands = shopCommandsFor(version).flatMap((args) => [`${args.length}`, ...args])
    if (!isAborted) this.#sent = version
    const request = [
      'EVAL',
      script,
      '1',
      shopVersionKey,
      `${version - 1}`,
      isAborted ? 'abort' : 'end',
      ...commands,
    ]
    if ((await session.read(request)) === 'changed') this.#known = Math.max(this.#known, version)
  }

  /** Resolves with false if the server does not tell the version. */
  async #readVersion(session: ConsistentSession): Promise<boolean> {
    const known = this.#known
    const version = Number(
      (await session.read(['GET', shopVersionKey])) ?? (session.connection.isClosed ? Number.NaN : 0),
    )
    if (Number.isNaN(version)) return false
    if (version < known)
      this.#report(session, { promise: searchPromises.kept, facts: `version ${version} follows ${known}` })
    this.#known = Math.max(this.#known, version)
    return true
  }

  /** Resolves with false if the query has no result. */
  async #query(session: ConsistentSession, query: ShopQuery, known: number): Promise<boolean> {
    const reply = await session.read(query.command)
    if (typeof reply === 'string' && unexpectedError.test(reply))
      this.#report(session, { promise: searchPromises.scan, facts: `${query.command.join(' ')}: ${reply}` })
    if (!Array.isArray(reply)) return false
    const verdict = checkShopQuery(query, reply, { known, sent: this.#sent })
    if (typeof verdict === 'number') this.#known = Math.max(this.#known, verdict)
    else this.#report(session, verdict)
    this.#setup.cluster.mark('query checked')
    return true
  }

  #report({ host }: ConsistentSession, { promise, facts }: Violation): void {
    if (this.violations.length === 0) this.violations.push({ promise, facts: `${host}: ${facts}` })
  }
}
