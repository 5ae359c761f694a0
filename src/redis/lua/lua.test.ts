import assert from 'node:assert/strict'
import test from 'node:test'
import {
  compile,
  LimitError,
  LuaError,
  Machine,
  makeBaseLibrary,
  makeStringLibrary,
  makeTableLibrary,
} from './index.ts'

/** The values that a script returns, or its error message. Its resumable translation must agree. */
function run(source: string, stepsMax = 2_000_000): unknown {
  const [plain, resumable] = [false, true].map((isResumable) => runAs(isResumable, source, stepsMax).result)
  assert.deepEqual(resumable, plain, source)
  return plain
}

function runAs(
  isResumable: boolean,
  source: string,
  stepsMax: number,
): { result: unknown; pauseCount: number } {
  let [steps, pauseCount] = [0, 0]
  const check = (more: number): boolean => {
    steps += more
    if (steps > stepsMax) throw new LimitError('too long')
    return true
  }
  const machine = new Machine({ stringSizeMax: 1_000_000, check })
  for (const [name, value] of makeBaseLibrary(machine).map ?? []) machine.globals.set(name, value)
  machine.globals.set('string', makeStringLibrary(machine))
  machine.globals.set('table', makeTableLibrary(machine))
  try {
    const run = machine.runInSteps(compile(machine, source, 'script', isResumable))
    for (let step = run.next(); ; step = run.next(), pauseCount++) {
      if (step.done === true) return { result: machine.all(step.value), pauseCount }
    }
  } catch (error) {
    if (error instanceof LuaError) return { result: error.value, pauseCount }
    if (error instanceof LimitError) return { result: error, pauseCount }
    throw error
  }
}

test('numbers, strings and tables behave as in Lua, not as in JavaScript', () => {
  const cases: readonly (readonly [string, readonly unknown[]])[] = [
    ['return 10 / 2 .. "", 7 % -3, "5" + 1, 0.1 .. "", 1e15 .. ""', ['5', -2, 6, '0.1', '1e+15']],
    ['return 0 and "zero", "" and "empty", nil or false, not nil', ['zero', 'empty', false, true]],
    ['return #{1, 2, 3}, ({10, 20})[2], ("\\200\\0"):len()', [3, 20, 2]],
    ['local t = {n = 1} t.n = nil t[1] = 5 return next(t)', [1, 5]],
    ['local a, b = 1, 2 a, b = b, a return a, b', [2, 1]],
    [
      'local constructor, __proto__ = 1 return constructor, __proto__, ({}).constructor',
      [1, undefined, undefined],
    ],
    ['local r = {} for i = 3, 1, -1 do r[#r + 1] = i end return table.concat(r, " ")', ['3 2 1']],
    ['return ("a=1, b=2"):gsub("(%w)=(%w)", "%2=%1")', ['1=a, 2=b', 2]],
    ['return string.format("%05.1f|%-3d|%x", 2.25, 7, 255)', ['002.2|7  |ff']],
    ['return select("#", pcall(error)), (select(2, pcall(error, "x")))', [2, 'x']],
    ['return xpcall(error, function() error("again") end)', [false, 'error in error handling']],
    ['return (""):rep(1e999), tonumber(("x"):rep(3000))', ['', undefined]],
  ]
  for (const [source, values] of cases) assert.deepEqual(run(source), values, source)
})

test('errors name the line and the variable', () => {
  const many = Array.from({ length: 201 }, () => 'x').join()
  const cases = {
    'local x\nreturn x.y': "script:2: attempt to index local 'x' (a nil value)",
    'local t = {}\n\nt.go()': "script:3: attempt to call field 'go' (a nil value)",
    'return 1 + {}': 'script:1: attempt to perform arithmetic on a table value',
    'return (("x"):rep({}))': "script:1: bad argument #1 to 'rep' (number expected, got table)",
    'if true then\nreturn 1': "script:2: 'end' expected (to close 'if' at line 1) near '<eof>'",
    'return "abc': "script:1: unfinished string near '<eof>'",
    [`local ${many}`]: 'script:1: main function has more than 200 local variables',
    [`\nreturn function(${many}) end`]: 'script:2: function at line 2 has more than 200 local variables',
  }
  for (const [source, text] of Object.entries(cases)) assert.equal(run(source), text, source)
})

test('an endless script is aborted, also within pcall', () => {
  for (const source of [
    'while true do end',
    'pcall(function() while true do end end) return 1',
    'local function f() return pcall(f) end while true do f() end',
    'return (("a"):rep(10000)):find(("a-"):rep(20) .. "b")',
    'local s = ("x"):rep(500000) while true do local t = s .. "y" end',
    'local function f() return f() end return f()',
    'coroutine.resume(coroutine.create(function() while true do end end)) return 1',
  ])
    assert.ok(run(source) instanceof LimitError, source)
})

test('a script that uses coroutines or tail calls behaves as in Lua', () => {
  const cases: readonly (readonly [string, readonly unknown[]])[] = [
    [
      'local f = coroutine.wrap(function(a) return 2 * coroutine.yield(a + 1) end) return f(1), f(5)',
      [2, 10],
    ],
    [
      'return coroutine.resume(coroutine.create(function() return pcall(coroutine.yield) end))',
      [true, false, 'attempt to yield across metamethod/C-call boundary'],
    ],
    ['local function f() return coroutine.wrap(f)() end return (pcall(f))', [false]],
    ['local function f(n) if n == 0 then return "end" end return f(n - 1) end return f(5000)', ['end']],
  ]
  for (const [source, values] of cases) assert.deepEqual(run(source, 1e8), values, source)
})

test('tables are built and walked as in Lua', () => {
  const clear = 'local k, n = next(t), 0 while k do t[k] = nil n = n + 1 next(t) k = next(t, k) end return n'
  const cases: readonly (readonly [string, readonly unknown[]])[] = [
    ['return ({a = 1, a = 2}).a, ({[1] = "key", "place"})[1], #{1, nil, 3, nil}', [2, 'place', 1]],
    [`local t = {1, 2, 3, a = 1, b = 2, c = 3} ${clear}`, [6]],
    ['for _ in ipairs(setmetatable({}, {__index = {1}})) do return 1 end return 0', [0]],
    ['return tostring({}) == tostring({}), (function(...) return arg.n end)(1, nil)', [false, 2]],
    ['local function f() error("x", 2) end return pcall(function()\nf() end)', [false, 'script:2: x']],
  ]
  for (const [source, values] of cases) assert.deepEqual(run(source), values, source)
})

test('a script can catch the limit of recursion, but not that of strings', () => {
  assert.equal(run('local function f() return 1 + f() end return f()'), 'script:1: stack overflow')
  assert.deepEqual(run('local function f() return 1 + f() end return (pcall(f))', 1e8), [false])
  assert.match(
    `${run('local s = "x" pcall(function() while true do s = s .. s end end)')}`,
    /string is too long/,
  )
  assert.match(`${run(`return ${'('.repeat(100_000)}`)}`, /too many syntax levels/)
  // Nested expressions need much of the stack of JavaScript, which must never be full.
  const nested = `${'{'.repeat(150)}f()${'}'.repeat(150)}`
  assert.equal(run(`local function f() return ${nested} end return f()`, 1e8), 'script:1: stack overflow')
})

test('a resumable script pauses in loops, recursion, tail calls, pcall, coroutines, loaded code and a sort', () => {
  const loop = 'while true do end'
  for (const source of [
    loop,
    'repeat until false',
    'for _ in function() return 1 end do end',
    'local function f(n) return n == 0 and 0 or f(n - 1) + f(n - 1) end f(99)',
    'local function f() return f() end f()',
    `pcall(function() xpcall(function() ${loop} end, type) end)`,
    `coroutine.wrap(function() ${loop} end)()`,
    `loadstring('${loop}')()`,
    'local t = {} for i = 1, 9000 do t[i] = i * 7919 % 9001 end table.sort(t, function(a, b) return a < b end)',
    'local t = setmetatable({}, {__index = function() for i = 1, 1e5 do end end}) while true do local x = t.x end',
  ])
    assert.ok(runAs(true, source, 4_000_000).pauseCount > 7, source)
})

test('both translations allow the same depth of calls', () => {
  const depthOf = (recursion: string): string =>
    `local n = 0 local function f() n = n + 1 ${recursion} end pcall(f) return n`
  for (const recursion of [
    'f()',
    'assert(pcall(f))',
    'local x = setmetatable({}, {__index = f}).x',
    "string.gsub('a', 'a', f)",
    'table.sort({1, 2}, f)',
    'for _ in f do end',
    'coroutine.wrap(f)()',
    'if n % 3 > 0 then return f() end f()',
  ])
    assert.ok(Number(run(depthOf(recursion), 1e9)) > 40, recursion)
})
