import { isDeepStrictEqual } from 'node:util'
import { bytesFromLatin1, finish, latin1FromBytes, SeededRandom } from '../../src/base/util/index.ts'
import {
  compile,
  LimitError,
  LuaError,
  type Machine,
  Table,
  Userdata,
  type Value,
} from '../../src/redis/lua/index.ts'
import { translate } from '../../src/redis/lua/translator.ts'
import { startMachine } from '../support/scripts.ts'
import { programFrom } from './lua-programs.ts'
import { noise } from './mutate.ts'
import type { FuzzTarget } from './target.ts'

const stepsMax = 3_000_000

const sources = [
  "if redis.call('get', 'a') == 'x' then return redis.call('del', 'a') else return 0 end",
  'local t = {1, a = 2, [3] = "\\65\\n"; ...} for k, v in pairs(t) do t[k] = nil end return #t, 0x1f, 1e-3',
  'local function f(a, ...) return a and f(nil, ...) or arg end function t.a:b() end -- comment',
  "local this, eval = [==[`$1*/\"]]]==], '\\'); throw 1; (\\'' --[[ \n ]] repeat local x = 1 until x",
  "local w = coroutine.wrap(function(a) while true do a = coroutine.yield(a .. 'x') end end) return w(1), w'2'",
  "return loadstring('return ...', '=a|\"\\\\')(('%5.1f'):format(-2 ^ 2), ('a,b'):gsub('(%w)', '%1%1'))",
  "return cjson.encode(cjson.decode('[1,{\"a\":\"\\\\u00e9\"}]')), cmsgpack.unpack('\\146\\1\\2'), struct.pack('>I2', 1)",
]

/** A string literal of JSON, and what else the translator may write: see invariant 1 of src/redis/lua. */
const quoted = /"(?:[^"\\\n]|\\.)*"|'(?:[kv]+|n|limit|step|initial value)'/g
const ownWords = [
  /\$(?:\.stack)?\.[A-Za-z]+|\$m\.(?:spend|isPauseDue)|\$va\.length/,
  /(?:[A-Za-z_]\w*)?\$[0-9]+|\$(?:g|m|t|va)\b/,
  /\b(?:break|const|else|false|for|function|if|Infinity|let|return|true|undefined|while|yield)\b/,
  /\b[0-9][0-9.]*(?:e[-+][0-9]+)?|\.\.\.|[-+*=<>!&|?:;,(){}[\]\s]/,
]
const allowed = new RegExp(ownWords.map(({ source }) => source).join('|'), 'g')

interface Outcome {
  /** The words of an error, or the values. */
  readonly result: unknown
  readonly problem: string | undefined
}

/** Scripts of clients become code of this process. */
export function luaTargets(): FuzzTarget[] {
  const random = new SeededRandom(1)
  const judge = ({ problem }: Outcome): string | undefined => problem
  return [
    {
      name: 'lua.source',
      seeds: sources.map(bytesFromLatin1),
      read: (input) => tryScript(latin1FromBytes(input)),
      refusals: [],
      judge,
    },
    {
      name: 'lua.program',
      seeds: Array.from({ length: 4 }, () => noise(random, 60)),
      read: (input) => tryScript(programFrom(input.subarray(0, 300))),
      refusals: [],
      judge,
    },
  ]
}

/** Runs a script as plain functions and as generators, which must agree. */
function tryScript(source: string): Outcome {
  const [plain, resumable] = [run(source, false), run(source, true)]
  const isCut = [plain, resumable].some(({ result }) => /ended/.test(JSON.stringify(result)))
  const isSame = isCut || isDeepStrictEqual(plain.result, resumable.result)
  const problem =
    plain.problem ?? resumable.problem ?? (isSame ? undefined : 'has another result as generators')
  return { result: plain.result, problem }
}

function run(source: string, isResumable: boolean): Outcome {
  let steps = 0
  const check = (more: number): boolean => {
    steps += more
    if (!(steps <= stepsMax)) throw new LimitError('ended')
    return true
  }
  const machine = startMachine({ stringSizeMax: 64 * 1024, check })
  machine.isResumable = isResumable
  let problem: string | undefined
  const describe = (values: readonly unknown[]): unknown[] =>
    values.slice(0, 10).map((value) => {
      problem ??= foreignIn(value, 3)
      return typeof value === 'object' || typeof value === 'function' ? typeof value : value
    })
  try {
    problem = foreignCode(machine, source)
    const result = describe(machine.all(finish(machine.runInSteps(compile(machine, source, 'script')))))
    return {
      result,
      problem: problem ?? (machine.stack.count === 0 ? undefined : 'leaves calls on the stack'),
    }
  } catch (error) {
    if (error instanceof LimitError) return { result: 'ended', problem }
    if (!(error instanceof LuaError)) throw error
    const [value] = describe([error.value])
    return { result: `${value}`.match(/[a-z]{4,}/g)?.slice(0, 5) ?? [], problem }
  }
}

/** What the translator has written besides its own words, numbered names and literals. */
function foreignCode({ meter, isResumable }: Machine, source: string): string | undefined {
  const code = translate(source, { chunk: 'script', meter, isResumable })
  const rest = code.replace(quoted, ' ').replace(allowed, '')
  return rest === '' ? undefined : `writes the code ${rest.slice(0, 40)}`
}

/** What is no value of Lua. */
function foreignIn(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string')
    return /[^\0-\xff]|\[object \w+\]|\[native code\]/.test(value) ? 'has a string of JavaScript' : undefined
  if (value instanceof Table) {
    const items: readonly Value[] = depth === 0 ? [] : [...value.list, ...[...(value.map ?? [])].flat()]
    return items
      .slice(0, 20)
      .map((item) => foreignIn(item, depth - 1))
      .find(Boolean)
  }
  const isOwn = value instanceof Userdata || /^(undefined|boolean|number|function)$/.test(typeof value)
  return isOwn ? undefined : 'has an object of JavaScript'
}
