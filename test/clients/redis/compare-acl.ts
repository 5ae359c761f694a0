// Compares ACL categories, and the verdicts of random rules on random requests, with the Redis 8.8 that REDIS_SERVER names.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { present, SeededRandom } from '../../../src/base/util/index.ts'
import { categories } from '../../../src/redis/admin-rules/index.ts'
import { Request } from '../../../src/redis/server/index.ts'
import { serveWithUsers } from '../../support/redis-users.ts'
import { drawCurrentRequest } from './draw-current-request.ts'
import { drawGeoRequest } from './draw-geo-request.ts'
import { drawGroupRequest } from './draw-group-request.ts'
import { drawOtherRequest } from './draw-other-request.ts'
import { drawRequest } from './draw-request.ts'
import { drawStreamRequest } from './draw-stream-request.ts'
import { RealRedis } from './real-redis.ts'

type Args = readonly string[]

const draws: readonly ((random: SeededRandom) => Args)[] = [
  drawRequest,
  drawRequest,
  drawOtherRequest,
  drawGeoRequest,
  drawGroupRequest,
  drawStreamRequest,
  (random) => drawCurrentRequest(random, random.pick(['strings', 'counters', 'hashes', 'streams'] as const)),
]

/** The Redis of this test has no modules, so it refuses a rule that names their categories. */
const plainCategories = categories.filter((category) => category !== 'json' && category !== 'search')

async function startReal(t: TestContext): Promise<RealRedis> {
  const real = await RealRedis.start(present(process.env.REDIS_SERVER, 'REDIS_SERVER is set'))
  t.after(() => real.stop())
  return real
}

test('each command that both have is in the same categories', async (t) => {
  const [real, { root }] = [await startReal(t), await serveWithUsers(t)]
  const namesIn = (reply = ''): readonly string[] => reply.split(/\s+/).filter((word) => /^[a-z]/.test(word))
  const askBoth = async (...args: Args) =>
    [namesIn(await root.run(lineOf(args))), namesIn((await real.ask([args]))[0])] as const
  const [own, theirs] = await askBoth('COMMAND', 'LIST')
  const runsItself = (name: string): boolean => !name.endsWith('|help') && !theirs.includes(`${name}|help`)
  const common = new Set(own.filter((name) => theirs.includes(name) && runsItself(name)))
  assert.ok(common.size > 300)
  for (const category of categories) {
    const [actual, expected] = (await askBoth('ACL', 'CAT', category)).map((names) =>
      names.filter((name) => common.has(name)).sort(),
    )
    assert.deepEqual(actual, expected, category)
  }
})

test('random rules allow the same requests with keys as in Redis', async (t) => {
  const [real, { root }] = [await startReal(t), await serveWithUsers(t)]
  const differences = new Map<string, string>()
  const counts = { allowed: 0, refused: 0 }
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 200); seed++) {
    const random = new SeededRandom(seed)
    const requests = await validOf(
      real,
      Array.from({ length: 100 }, () => new Request(random.pick(draws)(random))),
    )
    const rules = [...drawSelector(random, requests), `(${drawSelector(random, requests).join(' ')})`]
    const setUser = ['ACL', 'SETUSER', 'ann', 'reset', ...rules]
    assert.deepEqual([await root.run(lineOf(setUser)), ...(await real.ask([setUser]))], ['+OK', '+OK\r\n'])
    const questions = requests.map(({ args }) => ['ACL', 'DRYRUN', 'ann', ...args])
    for (const [at, expected] of (await real.ask(questions)).entries()) {
      const isAllowed = (await root.run(lineOf(questions[at] as Args))) === '+OK'
      counts[isAllowed ? 'allowed' : 'refused']++
      const { fullName, args } = requests[at] as Request
      if (isAllowed !== expected.startsWith('+OK'))
        differences.set(fullName, `${args.join(' ')}: ${isAllowed} with ${rules.join(' ')}`)
    }
  }
  assert.deepEqual([...differences.values()], [])
  assert.ok(Math.min(counts.allowed, counts.refused) > 0)
  t.diagnostic(JSON.stringify(counts))
})

/** The keys of a malformed request do not matter. For one without keys, Quorate demands more than Redis. */
async function validOf(real: RealRedis, requests: readonly Request[]): Promise<readonly Request[]> {
  const withKeys = requests.filter(
    ({ routingKeys, blockMs }) => routingKeys.length > 0 && blockMs === undefined,
  )
  const replies = await real.ask([...withKeys.map(({ args }) => args), ['FLUSHALL']])
  // WRONGTYPE can hide a syntax error, so such a request runs again without data.
  const valid: Request[] = []
  for (const [at, request] of withKeys.entries()) {
    const isHidden = replies[at]?.startsWith('-WRONGTYPE') === true
    const [reply] = isHidden ? await real.ask([request.args, ['FLUSHALL']]) : [replies[at]]
    if (!reply?.startsWith('-ERR')) valid.push(request)
  }
  return valid
}

function drawSelector(random: SeededRandom, requests: readonly Request[]): Args {
  const command = (): string =>
    random.pick(['+', '-']) +
    random.pick([`@${random.pick(plainCategories)}`, random.pick(requests).fullName])
  const key = (): string => {
    const [first = 'a'] = /^\w/.exec(random.pick(requests).routingKeys[0] ?? '') ?? []
    return random.pick(['~', '%R~', '%W~']) + random.pick([`${first}*`, `[^${first}]*`, '?*', '*[1a]'])
  }
  return [random.pick(['+@all', '-@all']), ...Array.from({ length: 6 }, command), key(), key()]
}

function lineOf(args: Args): string {
  return args
    .map((arg) => `"${Buffer.from(arg, 'latin1').toString('hex').replace(/../g, '\\x$&')}"`)
    .join(' ')
}
