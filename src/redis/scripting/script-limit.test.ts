import assert from 'node:assert/strict'
import test from 'node:test'
import { startMachine, startScripts } from '../../../test/support/scripts.ts'
import { unlimitedBudget } from '../../base/io/index.ts'
import type { Reply } from '../codec/index.ts'
import { compile } from '../lua/index.ts'
import type { MemoryUse } from './script-memory.ts'

const tooLong = { error: 'ERR The script was ended because it ran too long. Nothing was changed.' }
const debit = "redis.call('set', 'from', 'debited')"
/** Counts as all steps that a script has, and takes no time: V8 does not build a repeated string until it is read. */
const useSteps = "for i = 1, 60 do local s = ('x'):rep(3e7) end"

/** A clock that advances by `stepMs` with each reading. */
function ticking(stepMs: number): () => number {
  let nowMs = 0
  return () => {
    nowMs += stepMs
    return nowMs
  }
}

test('an aborted script has no effect, also if it catches errors', () => {
  const { run } = startScripts()
  for (const source of [`${debit} ${useSteps}`, `${debit} pcall(function() ${useSteps} end)`])
    assert.deepEqual(run(source), tooLong)
  const large = run(`${debit} redis.pcall('set', 'a', ('x'):rep(2 ^ 24))`)
  assert.match(JSON.stringify(large), /less than 16 MiB/)
  const reply = run(`${debit} local t = {('x'):rep(2 ^ 20)} for i = 1, 6 do t = {t, t} end return t`)
  assert.match(JSON.stringify(reply), /its reply has more than 32 MiB/)
  assert.equal(run("return redis.call('dbsize')"), 0)
})

const recursion = 'local function f(n) return n == 0 and 0 or 1 + f(n - 1) end'

test('a limit that Redis does not have undoes the script, also within pcall', () => {
  const nested = (count: number): string => `local t = {} for i = 1, ${count} do t = {t} end`
  for (const [source, reason] of [
    ["string.rep('x', 4e7)", 'a string is too long'],
    ["local s = ('x'):rep(2e7) s = s .. s", 'a string is too long'],
    ["local s = ('x'):rep(2e7) table.concat({s, s})", 'a string is too long'],
    [
      'local function f(n, ...) if n > 0 then return f(n - 1, 1, 1, 1, 1, 1, ...) end end f(500, unpack({}, 1, 7900))',
      'more than 10,000 arguments',
    ],
    ["string.find(('a'):rep(300), ('a?'):rep(300))", 'a pattern is too complex'],
    ["tonumber(('0'):rep(3000))", 'a numeral has'],
    ["loadstring('return 1' .. ('+1'):rep(2000))", 'in a row'],
    ["cmsgpack.unpack(('\\145'):rep(300) .. '\\1')", 'MessagePack is nested'],
    ["cjson.decode_max_depth(2000) cjson.decode(('['):rep(1500))", 'JSON is nested'],
    [`cjson.encode_max_depth(2000) ${nested(1_500)} cjson.encode(t)`, 'JSON is nested'],
  ] as const) {
    const { run } = startScripts()
    for (const body of [source, `pcall(function() ${source} end)`]) {
      assert.match(
        JSON.stringify(run(`${debit} ${body}`)),
        new RegExp(`${reason}.*Nothing was changed`),
        body,
      )
      assert.equal(run("return redis.call('dbsize')"), 0, body)
    }
  }
})

test('a script that fails after a stack overflow is undone', () => {
  const { run } = startScripts()
  for (const source of [
    'f(5000)',
    'assert(pcall(f, 5000))',
    'coroutine.wrap(f)(5000)',
    'local function g() coroutine.wrap(g)() end g()',
  ]) {
    assert.match(
      JSON.stringify(run(`${debit} ${recursion} ${source}`)),
      /calls are nested too deeply/,
      source,
    )
    assert.equal(run("return redis.call('dbsize')"), 0, source)
  }
})

test('a script that catches an endless recursion goes on, and the next script is not affected', () => {
  const { run } = startScripts()
  assert.equal(run(`${debit} ${recursion} return select(2, pcall(f, -1))`), 'user_script:1: stack overflow')
  assert.match(JSON.stringify(run("redis.call('set', 'to', 1) error('own')")), /own script/)
  assert.equal(run("return redis.call('dbsize')"), 2)
})

test('a deep reply undoes the script, unless it is endless and so has an error in Redis too', () => {
  const { run } = startScripts()
  const deep = run(`${debit} local t = {} for i = 1, 200 do t = {t} end return t`)
  assert.match(JSON.stringify(deep), /reply is nested too deeply/)
  assert.equal(run("return redis.call('dbsize')"), 0)
  for (const cycle of ['t[1] = {} t[2] = t', 't.map = {a = t}'])
    assert.match(JSON.stringify(run(`${debit} local t = {} ${cycle} return t`)), /reached lua stack limit/)
  assert.equal(run("return redis.call('dbsize')"), 1)
})

test('a busy machine does not end a short script', () => {
  const { run } = startScripts({ monotonicMs: ticking(5_000) })
  assert.equal(run(`${debit} local x = 0 for i = 1, 1e6 do x = x + 1 end return x`), 1e6)
  assert.deepEqual(run(useSteps), tooLong)
})

test('a quiet machine lets a script go on for its time, which in a cluster ends before an election', () => {
  for (const [isAlone, electionMs, takesMs, reply] of [
    [true, 100, 1_200, null],
    [true, undefined, 1_300, tooLong],
    [true, 5_000, 1_900, null],
    [true, 5_000, 2_100, tooLong],
    [false, undefined, 900, tooLong],
    [false, undefined, 700, null],
    [false, 2_000, 1_400, null],
  ] as const) {
    let isStarted = false
    const monotonicMs = (): number => {
      const nowMs = isStarted ? takesMs : 0
      isStarted = true
      return nowMs
    }
    assert.deepEqual(startScripts({ monotonicMs, electionMs }, { isAlone }).run(useSteps), reply)
  }
})

test('in a cluster, a script keeps steps for undoing its writes', () => {
  const source = "local s = ('x'):rep(1e7) for i = 1, 80 do redis.call('set', 'a', s) end"
  assert.equal(startScripts({}, { isAlone: true }).run(source), null)
  assert.deepEqual(startScripts({}, { isAlone: false }).run(source), tooLong)
})

test('a script may store a value of nearly 16 MiB', () => {
  const size = 2 ** 24 - 5_000
  const source = `redis.call('set', 'a', ('x'):rep(${size})) return redis.call('strlen', 'a')`
  assert.equal(startScripts().run(source), size)
})

test('work that no step has counted ends a script by its CPU time', () => {
  const { run } = startScripts({ monotonicMs: ticking(400), cpuMs: ticking(600) })
  assert.deepEqual(run("for i = 1, 99 do redis.call('keys', '*') end"), tooLong)
})

test('a script is aborted when it takes more memory than the budget has for it', () => {
  const used = ticking(100 * 1024 * 1024)
  const options = {
    monotonicMs: ticking(1),
    memoryUse: () => ({ usedBytes: used(), freeHeapBytes: 2 ** 40 }),
  }
  const source = "for i = 1, 80 do redis.call('set', 'a', i) end"
  assert.equal(startScripts(options).run(source), null)
  const garbage: number[] = []
  const collectGarbage = (bytes: number): void => void garbage.push(bytes / 1024 / 1024)
  const budget = { ...unlimitedBudget, bufferBytesMax: () => 200 * 1024 * 1024, collectGarbage }
  const { run } = startScripts({ ...options, budget })
  assert.match(JSON.stringify(run(source)), /too much memory/)
  assert.deepEqual(garbage, [300])
  assert.equal(run("return redis.call('exists', 'a')"), 0)
})

/** The reply of a script that sees these readings of the memory, in MB, on a node with a budget of 1,000 MB. */
function replyWithMemory(...readings: number[]): Reply {
  const memoryUse = (): MemoryUse => ({
    usedBytes: 1e6 * ((readings.length > 1 ? readings.shift() : readings[0]) ?? 0),
    freeHeapBytes: 2 ** 40,
  })
  const budget = { ...unlimitedBudget, memoryBytesMax: 1e9 }
  return startScripts({ monotonicMs: ticking(1), memoryUse, budget }).run(
    "for i = 1, 80 do redis.call('get', 'a') end",
  )
}

test('a script leaves room in the budget, and gains nothing from the garbage of earlier ones', () => {
  const tooMuch = { error: 'ERR The script was ended because it used too much memory. Nothing was changed.' }
  assert.equal(replyWithMemory(600, 840), null)
  assert.deepEqual(replyWithMemory(600, 860), tooMuch)
  // A full node must still run the scripts that empty it.
  assert.equal(replyWithMemory(850, 950), null)
  assert.deepEqual(replyWithMemory(850, 100, 950), tooMuch)
  assert.deepEqual(replyWithMemory(1_050, 1_100), tooMuch)
})

test('a command of a script has no more bytes than a request, because its strings are built at once', () => {
  const source = "local s = ('x'):rep(3e7) return redis.call('exists', s .. 1, s .. 2, s .. 3, s .. 4)"
  assert.match(JSON.stringify(startScripts().run(source)), /a command has more than 96 MiB/)
})

test('scripts with nothing between them share one limit', () => {
  const { scripts, run } = startScripts()
  const half = useSteps.replace('60', '30')
  assert.deepEqual([run(half), run(half)], [null, null])
  assert.deepEqual(
    scripts.together(() => [run(half), run(half), run('return 1')]),
    [null, tooLong, tooLong],
  )
  assert.equal(run('return 1'), 1)
})

/** The steps of `work`, after `prepare` has made `x`. */
function stepsOf(prepare: string, work: string): number {
  let steps = 0
  const check = (more: number): boolean => {
    steps += more
    return false
  }
  const machine = startMachine({ stringSizeMax: 2 ** 25, check })
  const prepared = machine.run(
    compile(machine, `local x = ${prepare} return function() ${work} end`, 'script'),
  )
  machine.reset()
  steps = 0
  machine.call(machine.first(prepared), '', [])
  return steps + machine.reset()
}

test('every function whose work grows with its input counts it', () => {
  const text = (part: string): string => `('${part}'):rep(N)`
  const filled = (key: string): string =>
    `(function() local t = {} for i = 1, N do t[${key}] = i end return t end)()`
  const [list, map] = [filled('i'), filled("'k' .. i")]
  const cases: readonly (readonly [string, readonly string[]])[] = [
    [
      text('a'),
      ["x:find('b')", "x:find('b', 1, true)", "x:match('a*')", "x:gsub('a', 'b')", "x:gmatch('b')()"],
    ],
    [
      text('a'),
      ["x:find('%bab')", "('a'):find(x)", "('a'):find('[' .. x .. ']')", "('a'):gsub('a', x)", 'x:rep(2)'],
    ],
    [text('a'), ['x:upper()', 'x:lower()', 'x:reverse()', 'x:byte(1, -1)', 'x:format()', "('%q'):format(x)"]],
    [
      text('a'),
      ['tonumber(x, 16)', 'redis.sha1hex(x)', 'cjson.encode(x)', 'cmsgpack.pack(x)', 'cmsgpack.unpack(x)'],
    ],
    [
      text('a'),
      ["redis.call('get', x)", "redis.acl_check_cmd('get', x)", 'redis.log(0, x)', 'redis.error_reply(x)'],
    ],
    [
      text('a'),
      ["pcall(struct.unpack, 's', x)", "loadstring('--' .. x)", "loadstring('return [[' .. x .. ']]')"],
    ],
    [text('x'), ['struct.pack(x)', 'struct.size(x)', 'struct.unpack(x, x)']],
    [text(' '), ["cjson.decode(x .. '1')", 'loadstring(x)']],
    [text('f() '), ['loadstring(x)']],
    [text('1,'), ["cjson.decode('[' .. x .. '1]')"]],
    [list, ['table.concat(x)', 'table.sort(x)', 'table.insert(x, 1, 0)', 'table.remove(x, 1)', 'unpack(x)']],
    [
      list,
      [
        'cjson.encode(x)',
        'cmsgpack.pack(x)',
        'table.foreachi(x, function() end)',
        'for _ in pairs(x) do end',
      ],
    ],
    [
      map,
      [
        'table.maxn(x)',
        'cjson.encode(x)',
        'cmsgpack.pack(x)',
        "next(x, 'k' .. N)",
        'table.foreach(x, function() end)',
      ],
    ],
    [`redis.call('rpush', 'l', unpack(${list}))`, ["redis.call('lrange', 'l', 0, -1)"]],
    [`loadstring('local y = 0 for i = 1, 9 do ' .. ${text('y = y + 1 ')} .. 'end')`, ['x()']],
  ]
  for (const [prepare, works] of cases) {
    for (const work of works) {
      const stepsWith = (size: number): number =>
        stepsOf(prepare.replaceAll('N', `${size}`), work.replaceAll('N', `${size}`))
      assert(stepsWith(500) - stepsWith(100) >= 100, work)
    }
  }
})
