import assert from 'node:assert/strict'
import test from 'node:test'
import { sha1, startScripts } from '../../../test/support/scripts.ts'
import { type Shortage, unlimitedBudget } from '../../base/io/index.ts'
import { finish } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { countFunctions, type ScriptsOptions, type SystemKeys } from './index.ts'

/** Two nodes that lead one after the other. */
function start(options: Partial<ScriptsOptions> = {}) {
  const shared = startScripts().caller
  const system: SystemKeys = (...args) => finish(shared.call(args))
  const node = () => {
    const { scripts, caller, run } = startScripts(options, { system })
    return {
      scripts,
      run,
      runSha: (source: string) =>
        finish(scripts.evaluateSha([sha1(source).toUpperCase(), '0'], false, caller)),
      load: (code: string, policy: 'APPEND' | 'REPLACE' = 'APPEND') =>
        scripts.loadLibraries([code], policy, true, system),
      call: (line: string, isReadOnly = false) =>
        finish(scripts.callFunction(line.split(' '), isReadOnly, caller)),
    }
  }
  return { system, one: node(), other: node() }
}

function errorOf(reply: Reply): string {
  return Object(reply).error ?? `no error: ${JSON.stringify(reply)}`
}

const library = (name: string, body: string): string => `#!lua name=${name}\n${body}`
const constant = (name: string, value: number): string =>
  `redis.register_function('${name}', function() return ${value} end)`

test('a script that one node has loaded or run exists for the next, until either flushes it', () => {
  const { system, one, other } = start()
  one.run('return 1')
  one.scripts.load('return 2', true, system)
  assert.deepEqual([other.runSha('return 1'), other.runSha('return 2')], [1, 2])
  one.scripts.flush(system)
  assert.match(errorOf(other.runSha('return 1')), /^NOSCRIPT/)
  assert.equal(other.scripts.has(sha1('return 2'), system), false)
})

test('only the 500 most recently used scripts of EVAL stay, and those of SCRIPT LOAD', () => {
  const { system, one } = start()
  one.run('return 0')
  one.scripts.load('return 0', true, system)
  for (let number = 1; number <= 502; number++) {
    one.run(`return ${number}`)
    one.runSha('return 1')
  }
  const exists = [0, 1, 2, 3, 4, 502].map((number) => one.scripts.has(sha1(`return ${number}`), system))
  assert.deepEqual(exists, [true, true, false, false, true, true])
})

test('the oldest scripts make room when the sources are too large together', () => {
  const { system, one } = start()
  const sources = [1, 2, 3].map((number) => `return ${number} --${'x'.repeat(12e6)}`)
  const hashes = sources.map((source) => one.scripts.load(source, true, system) as string)
  assert.equal(hashes.filter((sha) => one.scripts.has(sha, system)).length, 2)
  assert.equal(one.scripts.has(hashes[2] ?? '', system), true)
})

test('a function gets its keys and arguments, shares the variables of its library, and runs on the next node too', () => {
  const { one, other } = start()
  const code = `local calls = 0
    redis.register_function('put', function(keys, args) calls = calls + 1 redis.call('set', keys[1], args[1]) return calls end)
    redis.register_function{function_name = 'get', flags = {'no-writes'},
      callback = function(keys) return coroutine.wrap(function() coroutine.yield(redis.call('get', keys[1])) end)() end}
    redis.register_function{function_name = 'liar', flags = {'no-writes'}, callback = function() redis.call('del', 'a') end}`
  assert.deepEqual(one.load(library('store', code)), ['store'])
  assert.deepEqual([one.call('put 1 a x'), one.call('put 1 a y'), other.call('put 1 a z')], [1, 2, 1])
  assert.equal(one.call('get 1 a', true), 'y')
  assert.match(errorOf(one.call('put 1 a x', true)), /write flag using \*_ro/)
  assert.match(
    errorOf(one.call('liar 0')),
    /not allowed from read-only scripts\. script: liar, on @user_function:6/,
  )
  one.load(library('store', constant('put', 7)), 'REPLACE')
  assert.deepEqual([other.call('PUT 0'), errorOf(other.call('get 0'))], [7, 'ERR Function not found'])
})

test('an aborted function changes neither keys nor the variables of its library', () => {
  const { one } = start()
  const body = `calls = calls + 1 redis.call('incr', 'a') while args[1] do string.rep('x', 1e6) end`
  one.load(
    library(
      'l',
      `local calls = 0 redis.register_function('f', function(_, args) ${body} return {calls, redis.call('get', 'a')} end)`,
    ),
  )
  assert.match(errorOf(one.call('f 0 spin')), /ran too long/)
  assert.deepEqual(one.call('f 0'), [1, '1'])
})

test('a bad library gets the error of Redis, and changes nothing', () => {
  const { one, system } = start()
  one.load(library('first', constant('f', 1)))
  const named = (fields: string): string => library('a', `redis.register_function{${fields}}`)
  const cases: readonly (readonly [string, RegExp])[] = [
    [constant('g', 1), /Missing library metadata/],
    ['#!js name=a\n', /Engine 'js' not found/],
    ['#!lua\n', /name was not given/],
    [library('a-b', ''), /names can only contain/],
    [library('a', ''), /No functions registered/],
    [library('a', 'not lua'), /^ERR Error compiling function: user_function:2:/],
    [library('first', constant('g', 1)), /Library 'first' already exists/],
    [library('a', `${constant('g', 1)} ${constant('f', 2)}`), /Function f already exists/],
    [library('a', `${constant('g', 1)} ${constant('g', 2)}`), /already exists in the library/],
    [library('a', `redis.call('set', 'a', 1)`), /nonexistent global variable 'call'/],
    [library('a', 'math.random()'), /nonexistent global variable 'math'/],
    [library('a', 'x = 1'), /readonly table/],
    [library('a', `while true do local s = ('x'):rep(1e6) end`), /ran too long/],
    [library('a', `${constant('g', 1)} --${'x'.repeat(9e6)}`), /at most 8 MiB/],
    [named(`function_name = 'g'`), /must get a callback/],
    [named(`function_name = 'g', callback = function() end, flags = {'fast'}`), /unknown flag/],
  ]
  for (const [code, error] of cases) assert.match(errorOf(one.load(code)), error)
  assert.deepEqual(
    [countFunctions(system), one.call('f 0'), one.run('return math.abs(-1)')],
    [{ libraries: 1, functions: 1 }, 1, 1],
  )
})

test('a library loses its variables while memory is short, because they could be what fills it', () => {
  let shortage: Shortage | undefined
  const { one } = start({ budget: { ...unlimitedBudget, shortage: () => shortage } })
  one.load(library('a', "local n = 0 redis.register_function('count', function() n = n + 1 return n end)"))
  assert.deepEqual([one.call('count 0'), one.call('count 0')], [1, 2])
  shortage = { resource: 'memory', isRefused: true }
  assert.equal(one.call('count 0'), 1)
})

test('a function that exceeds the size of a string or the depth of calls is undone', () => {
  const { one, system } = start()
  one.load(`#!lua name=limits
    local function f(n) return n == 0 and 0 or 1 + f(n - 1) end
    redis.register_function('long', function() redis.call('set', 'w', 1) return ('x'):rep(4e7) end)
    redis.register_function('deep', function() redis.call('set', 'w', 1) return f(5000) end)`)
  for (const name of ['long', 'deep']) {
    assert.match(errorOf(one.call(`${name} 0`)), /Nothing was changed/)
    assert.equal(system('GET', 'w'), null)
  }
})
