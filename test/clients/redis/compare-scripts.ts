// Runs the same scripts in a real Redis and in src/redis/scripting, and compares the answers one by one.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { drawExpression } from './draw-expression.ts'
import { startOwn } from './own-server.ts'
import { RealRedis } from './real-redis.ts'

let real: RealRedis
let own: Awaited<ReturnType<typeof startOwn>>

before(async () => {
  real = await RealRedis.start()
  own = await startOwn()
})

after(async () => {
  real?.stop()
  await own?.stop()
})

const values = ['4', 'a', 'b', 'c', 'd', 'value', '{"x":5}']

/** Shows all values in a text, because replies have no fractions, and end at the first nil. */
const show = `
local function show(value)
  if type(value) == 'string' then return string.format('%q', value) end
  if type(value) == 'table' then
    local parts = {}
    for k, v in pairs(value) do parts[#parts + 1] = show(k) .. '=' .. show(v) end
    table.sort(parts)
    return '{' .. table.concat(parts, ',') .. '}'
  end
  return type(value) == 'function' and 'function' or tostring(value)
end
local function all(...)
  local parts = {}
  for i = 1, select('#', ...) do parts[i] = show((select(i, ...))) end
  return table.concat(parts, ' ')
end
return all(`

/** One in each line. */
function cases(name: string): readonly string[] {
  return readFileSync(new URL(`testdata/${name}.txt`, import.meta.url), 'latin1')
    .trim()
    .split('\n')
}

test('expressions have the same values as in Redis', async () => {
  await compare(cases('expressions').map((text) => `${show}${text})`))
})

test('random expressions have the same values as in Redis', async () => {
  const seed = Number(process.env.FIRST ?? Date.now() % 1_000_000)
  console.log(`FIRST=${seed}`)
  const random = new SeededRandom(seed)
  await compare(Array.from({ length: 300 }, () => `${show}${drawExpression(random)})`))
})

test('scripts have the same answers and errors as in Redis', async () => {
  await compare(cases('scripts'))
})

test('corners of the language and its libraries are as in Redis', async () => {
  await compare(cases('corners').map((text) => `${show}(function() ${text} end)())`))
})

async function compare(sources: readonly string[]): Promise<void> {
  const requests = sources.flatMap((source) => [['FLUSHALL'], ['EVAL', source, ...values], ['GET', 'a']])
  const [ours, theirs] = [await own.ask(requests), await real.ask(requests)]
  const differences = requests.flatMap((request, at) =>
    ours[at] === theirs[at]
      ? []
      : [
          `${request[1]?.replace(show, '')}\n  own:   ${JSON.stringify(ours[at])}\n  Redis: ${JSON.stringify(theirs[at])}`,
        ],
  )
  assert.equal(differences.length, 0, `${differences.length} differ:\n${differences.join('\n')}`)
}
