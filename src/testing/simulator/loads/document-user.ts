import { checkDocument, commandsFor, documentKey, type Violation } from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ExtraSetup, keepActing } from './extra-load.ts'

const thinkMs = 30

/**
 * Runs the commands in its arguments, each of which follows its length, if the document has the version `ARGV[1]`. So a change
 * whose reply was lost may be sent again, or take effect late. With `ARGV[2]`, it then exceeds the limit of a reply, and so must
 * be undone.
 */
const script = `if (redis.call('JSON.GET', KEYS[1], '.version') or '0') ~= ARGV[1] then return 'late' end
local at = 3
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
if ARGV[2] == 'abort' then return {('x'):rep(2e7), ('x'):rep(2e7)} end
return 'changed'`

/** A client that changes parts of a JSON document all the time, so also while snapshots are read and leaders are deposed. */
export class DocumentUser {
  readonly violations: Violation[] = []
  readonly #setup: ExtraSetup
  /** The latest version that a reply has shown or acknowledged, and the latest that was sent. */
  #known = 0
  #sent = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  run(): Promise<void> {
    return keepActing(this.#setup, thinkMs, async (session) => {
      if ((await this.#read(session, this.#known)) === undefined) return
      const [version, isAborted] = [this.#known + 1, this.#setup.random.chance(0.05)]
      const commands = commandsFor(version).flatMap((args) => [`${args.length}`, ...args])
      if (!isAborted) this.#sent = version
      const request = [
        'EVAL',
        script,
        '1',
        documentKey,
        `${version - 1}`,
        isAborted ? 'abort' : 'end',
        ...commands,
      ]
      if ((await session.read(request)) !== 'changed') return
      this.#known = version
      this.#setup.cluster.mark('document changed')
    })
  }

  /** Checks the replica of the session's server, which may lag for a while. Resolves with a problem, or with nothing. */
  async look(session: ConsistentSession): Promise<string | undefined> {
    if (!(await session.prepare(['READONLY']))) return 'it refuses READONLY'
    const version = await this.#read(session, 0)
    const isDone = this.violations.length > 0 || version === this.#known
    return isDone ? undefined : `it has version ${version} of the document, not ${this.#known}`
  }

  /** Resolves with the version that the server shows, which must be at least `known`. Undefined if it shows none. */
  async #read(session: ConsistentSession, known: number): Promise<number | undefined> {
    const reply = await session.read(['JSON.GET', documentKey])
    if (reply !== null && (typeof reply !== 'string' || reply.startsWith('-'))) return undefined
    const verdict = checkDocument(reply, { known, sent: this.#sent })
    if (typeof verdict === 'number') this.#known = Math.max(this.#known, verdict)
    else if (this.violations.length === 0)
      this.violations.push({ ...verdict, facts: `${session.host}: ${verdict.facts}` })
    return typeof verdict === 'number' ? verdict : undefined
  }
}
