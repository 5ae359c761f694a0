import type { Violation } from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ExtraSetup, keepActing } from './extra-load.ts'

const promise = 'consistent Redis: a renamed value stays whole, under one name'
const thinkMs = 30
const nameCount = 4
const verdictPrefix = 'verdict: '

/**
 * The script checks that one list exists under exactly one name, and holds the last numbers of a counter. With an argument, it
 * then adds a number, and gives the list that name. The elements are long, because a small value would be copied.
 */
const script = `local count, names = tonumber(redis.call('GET', 'moving:count') or '0'), {}
for number = 1, ${nameCount} do
  if redis.call('EXISTS', 'moving:' .. number) == 1 then names[#names + 1] = 'moving:' .. number end
end
if #names ~= math.min(count, 1) then return '${verdictPrefix}the list has ' .. #names .. ' names' end
local name = names[1] or 'moving:1'
local list = redis.call('LRANGE', name, 0, -1)
if #list ~= math.min(count, 8) then return '${verdictPrefix}the list has ' .. #list .. ' elements' end
for at, element in ipairs(list) do
  if element ~= string.rep('.', 2500) .. (count - #list + at) then return '${verdictPrefix}element ' .. at .. ' is wrong' end
end
if ARGV[1] then
  redis.call('RPUSH', name, string.rep('.', 2500) .. redis.call('INCR', 'moving:count'))
  redis.call('LTRIM', name, -8, -1)
  redis.call('RENAME', name, 'moving:' .. ARGV[1])
end
return 'OK'`

/** A client that renames a large key all the time, so also while snapshots are read and leaders are deposed. */
export class RenameUser {
  readonly violations: Violation[] = []
  readonly #setup: ExtraSetup

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  run(): Promise<void> {
    return keepActing(this.#setup, thinkMs, async (session) => {
      await this.#call(session, ['EVAL', script, '0', `${1 + this.#setup.random.between(0, nameCount)}`])
    })
  }

  /** Checks the replica of the session's server. Resolves with a problem, or with nothing. */
  async look(session: ConsistentSession): Promise<string | undefined> {
    if (!(await session.prepare(['READONLY']))) return 'it refuses READONLY'
    return (await this.#call(session, ['EVAL_RO', script, '0']))
      ? undefined
      : 'it does not show the renamed list'
  }

  /** Resolves with whether the script has run. */
  async #call(session: ConsistentSession, request: readonly string[]): Promise<boolean> {
    const reply = await session.read(request)
    const isVerdict = typeof reply === 'string' && reply.startsWith(verdictPrefix)
    if (isVerdict && this.violations.length === 0)
      this.violations.push({ promise, facts: `${session.host}: ${reply.slice(verdictPrefix.length)}` })
    return isVerdict || reply === 'OK'
  }
}
