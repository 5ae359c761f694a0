// Tests the search for linearizability on published histories with known verdicts. They come with the Go module
// github.com/anishathalye/porcupine in test_data: runs of etcd under Jepsen with one register, and runs of a store with get, put
// and append. This repository contains no copy.
//   npm run suite -- published-histories [--directory FOLDER OF THE MODULE]
// Without a folder, Go downloads the module. Exit code 1: a verdict differs or is unknown. Exit code 2: there are no histories.
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import {
  partitionCalls,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  type SequentialModel,
  searchLinearization,
  type TimedCall,
} from '../src/testing/simulator/index.ts'

const moduleName = 'github.com/anishathalye/porcupine@v1.3.1'
/** Jepsen's notation for a register that was never written. */
const nothing = 'nil'
/** Limit for each key. The hardest of these histories needs fewer than 200,000 steps. */
const stepsMax = 1_000_000

interface Opened<Input> {
  readonly input: Input
  readonly calledAt: number
}

/** Collects the calls of all processes. The line number is the time. A call that never returns has no answer. */
class HistoryReader<Input, Output> {
  readonly #open = new Map<string, Opened<Input>>()
  readonly #calls: TimedCall<Input, Output>[] = []

  invoke(process: string, input: Input, calledAt: number): void {
    const left = this.#open.get(process)
    if (left !== undefined) this.#calls.push({ ...left, answer: undefined })
    this.#open.set(process, { input, calledAt })
  }

  answer(process: string, output: Output, returnedAt: number): void {
    const call = this.#open.get(process)
    this.#open.delete(process)
    if (call !== undefined) this.#calls.push({ ...call, answer: { output, returnedAt } })
  }

  calls(): TimedCall<Input, Output>[] {
    return [...this.#calls, ...[...this.#open.values()].map((call) => ({ ...call, answer: undefined }))]
  }
}

/** Parses lines such as `INFO  jepsen.util - 3 :invoke :cas [1 2]`. Reads that timed out are ignored. */
function readJepsen(text: string): TimedCall<RegisterInput, RegisterOutput>[] {
  const reader = new HistoryReader<RegisterInput, RegisterOutput>()
  for (const [time, line] of text.split('\n').entries()) {
    const [, process = '', type, action, value = ''] =
      /^INFO\s+jepsen\.util\s+-\s+(\d+)\s+:(\w+)\s+:(\w+)\s+(.*?)\s*$/.exec(line) ?? []
    if (type === 'invoke') {
      const [from = '', to = ''] = value.slice(1, -1).split(/\s+/)
      const swap: RegisterInput = { kind: 'swap', from, to }
      const input: RegisterInput = action === 'read' ? { kind: 'read' } : { kind: 'write', value }
      reader.invoke(process, action === 'cas' ? swap : input, time)
    } else if (type === 'ok' || (type === 'fail' && action === 'cas')) {
      reader.answer(process, action === 'read' ? value : action === 'cas' ? type === 'ok' : null, time)
    }
  }
  return reader.calls()
}

interface KeyInput {
  readonly kind: 'get' | 'put' | 'append'
  readonly key: string
  readonly value: string
}

/** Stands for all values that no get returned the beginning of. Only a put leads out of this state. */
const unseen = '\0'

/** A model of one key. Values that no get can distinguish are one state, because each order of appends would be a state else. */
function keyModelOf(
  calls: readonly TimedCall<KeyInput, string>[],
): SequentialModel<string, KeyInput, string> {
  const gets = calls.flatMap(({ input, answer }) => (input.kind === 'get' && answer ? [answer.output] : []))
  const seen = new Map<string, boolean>()
  const stateOf = (text: string): string => {
    const isSeen = seen.get(text) ?? gets.some((got) => got.startsWith(text))
    seen.set(text, isSeen)
    return isSeen ? text : unseen
  }
  return {
    initial: stateOf(''),
    key: (state) => state,
    isRead: ({ kind }) => kind === 'get',
    step: (state, { kind, value }, output) => {
      if (kind === 'get') return output === undefined || output === state ? state : undefined
      if (kind === 'append' && state === unseen) return unseen
      return stateOf(kind === 'put' ? value : state + value)
    },
  }
}

/** Parses lines such as `{:process 0, :type :invoke, :f :append, :key "0", :value "x 0 0 y"}`. */
function readKeyValue(text: string): TimedCall<KeyInput, string>[] {
  const reader = new HistoryReader<KeyInput, string>()
  for (const [time, line] of text.split('\n').entries()) {
    const [, process = '', type, kind = '', key = '', value = ''] =
      /^\{:process (\d+), :type :(\w+), :f :(get|put|append), :key "(.*)", :value (?:nil|"(.*)")\}$/.exec(
        line,
      ) ?? []
    const input = { kind: kind as KeyInput['kind'], key, value }
    if (type === 'invoke') reader.invoke(process, input, time)
    else if (type === 'ok') reader.answer(process, value, time)
  }
  return reader.calls()
}

interface Judged {
  readonly name: string
  readonly calls: number
  readonly steps: number
  readonly verdict: string
  readonly expected: string
}

function judge<State, Input, Output>(
  name: string,
  modelOf: (part: readonly TimedCall<Input, Output>[]) => SequentialModel<State, Input, Output>,
  parts: readonly (readonly TimedCall<Input, Output>[])[],
  isRight: boolean,
): Judged {
  const results = parts.map((part) => searchLinearization(modelOf(part), part, stepsMax))
  const verdicts = new Set(results.map(({ verdict }) => verdict))
  const verdict = verdicts.has('not linearizable')
    ? 'not linearizable'
    : verdicts.has('unknown')
      ? 'unknown'
      : 'linearizable'
  return {
    name,
    calls: parts.reduce((sum, part) => sum + part.length, 0),
    steps: results.reduce((sum, { steps }) => sum + steps, 0),
    verdict,
    expected: isRight ? 'linearizable' : 'not linearizable',
  }
}

function findDirectory(): string | undefined {
  const { stdout } = spawnSync('go', ['mod', 'download', '-json', moduleName], { encoding: 'utf8' })
  if (stdout === null || stdout === '') return undefined
  return (JSON.parse(stdout) as { Dir?: string }).Dir
}

function judgeAll(directory: string): Judged[] {
  const read = (...path: string[]): string => readFileSync(join(directory, ...path), 'utf8')
  const tests = read('porcupine_test.go')
  const judged: Judged[] = []
  for (const [, number = '', isRight] of tests.matchAll(/checkJepsen\(t, (\d+), (true|false)\)/g)) {
    const name = `etcd_${number.padStart(3, '0')}.log`
    const calls = readJepsen(read('test_data', 'jepsen', name))
    judged.push(judge(name, () => registerModel(nothing), [calls], isRight === 'true'))
  }
  for (const [, name = '', isRight] of tests.matchAll(/checkKv\(t, "(\S+)", (true|false), true\)/g)) {
    const calls = readKeyValue(read('test_data', 'kv', `${name}.txt`))
    const parts = partitionCalls(calls, ({ input }) => [input.key])
    judged.push(judge(`${name}.txt`, keyModelOf, parts, isRight === 'true'))
  }
  const files = ['jepsen', 'kv'].flatMap((folder) => readdirSync(join(directory, 'test_data', folder)))
  const left = files.filter((file) => !judged.some(({ name }) => name === file))
  if (left.length > 0) console.log(`without a published verdict: ${left.join(' ')}`)
  return judged
}

const { values } = parseArgs({ options: { directory: { type: 'string' } } })
const directory = values.directory ?? findDirectory()
if (directory === undefined) {
  console.error(
    `published histories: ${moduleName} is missing and Go cannot download it; pass its folder with --directory`,
  )
  process.exit(2)
}
const judged = judgeAll(directory)
const wrong = judged.filter(({ verdict, expected }) => verdict !== expected)
for (const { name, verdict, expected } of wrong) console.log(`${name}: ${verdict}, published as ${expected}`)
const right = judged.filter(({ expected }) => expected === 'linearizable').length
const calls = judged.reduce((sum, one) => sum + one.calls, 0)
const steps = judged.reduce((sum, one) => sum + one.steps, 0)
console.log(
  `histories ${judged.length}  linearizable ${right}  not ${judged.length - right}  calls ${calls}  steps ${steps}` +
    `  hardest ${Math.max(0, ...judged.map((one) => one.steps))} steps  verdicts that differ ${wrong.length}` +
    `  processor ${(process.cpuUsage().user / 1e6).toFixed(1)} s`,
)
if (judged.length === 0) process.exit(2)
if (wrong.length > 0) process.exitCode = 1
